using Kv.Protocol.V1;
using Kv.Store.Requests;
using Kv.Store.Tests.Requests;

namespace Kv.Store.Tests.Transactions;

// Range intents (Range law). The rig's regions meet at "m".
public sealed partial class StepTests
{
    [Fact]
    public void RangeIntent_KeepsWritersOut_AndLetsReadersPass()
    {
        _rig.Write(Put("c", "old"));
        TransactionId transaction = NewTransaction();
        Hold(transaction, Range("b", "f"));

        Mutation touch = new(Check("c")) { Kind = MutationKind.Touch, TtlMs = 5 };
        Mutation delete = new(Range("a", "c")) { Kind = MutationKind.DeleteRange };
        Assert.All([Put("b", "1"), Put("e", "1"), touch, delete], write =>
        {
            // Without a place in a queue, apply alone keeps it out.
            Assert.Equal(write.Key, RefusedByApply(write).KeyHeld.Key);
            Assert.Equal(write.Key, _rig.Refused(write).KeyHeld.Key);
        });
        Assert.Equal("old", _rig.Get("c"));
        Assert.Single(_rig.Ask(new Request { Scan = new ScanRequest() }).Scan.Rows);
        Assert.Equal(WriteOutcome.Applied, _rig.Write(Put("a", "1"), Check("c"), Put("f", "1")).Outcome);

        Settle(transaction, committed: false);
        _rig.Write(Put("e", "1"));
        Assert.Equal(0, _rig.Status().MarkedKeyCount);
    }

    [Fact]
    public void RangeIntent_WaitsForAWriteIntent_AndNotForAReader()
    {
        _rig.Write(Put("c", "old"));
        Hold(NewTransaction(), Check("c"), Put("h", "new"));

        Assert.Equal(WriteOutcome.Applied, Hold(NewTransaction(), Range("b", "f")).Outcome);
        Assert.Equal(StoreRig.Text("h"), RefusedByApply(NewHold(NewTransaction(), Range("g", "k"))).KeyHeld.Key);
    }

    [Fact]
    public void RangeIntent_IsJoinedOnlyWhileItIsNew()
    {
        Hold(NewTransaction(), Range("b", "f"));
        Response[] both = AskTogether(
            new Request { Step = NewHold(NewTransaction(), Range("g", "k")) },
            new Request { Step = NewHold(NewTransaction(), Range("h", "l")) });
        _rig.Pass(100);

        Assert.All(both, static response => Assert.Null(response.Error));
        RegionError late = _rig.Refused(new Request { Step = NewHold(NewTransaction(), Range("a", "c")) });
        Assert.Equal(StoreRig.Text("a"), late.KeyHeld.Key);
    }

    [Fact]
    public void Rescan_PassesOnlyItsOwnIntents()
    {
        _rig.Write(Put("d", "old"));
        TransactionId own = NewTransaction();
        Hold(own, Range("b", "f"), Put("b", "new"));
        var scan = new ScanRequest { StartKey = StoreRig.Text("b"), EndKey = StoreRig.Text("f"), Transaction = own };

        Assert.Equal("d", Assert.Single(_rig.Ask(new Request { Scan = scan }).Scan.Rows).Key.ToStringUtf8());
        scan.Transaction = NewTransaction();
        Assert.NotNull(_rig.Refused(new Request { Scan = scan }).KeyHeld);

        Settle(own, committed: true);
        Assert.Equal(("new", 0), (_rig.Get("b"), _rig.Status().MarkedKeyCount));
    }

    [Fact]
    public void RangeIntent_BeyondItsRegionOrOutsideAHold_IsRejected()
    {
        RegionError Step(TransactionStep step) => _rig.Refused(new Request { Step = step });
        TransactionStep decide = new(NewHold(NewTransaction(), Range("b", "f"))) { Kind = StepKind.Decide };

        Assert.NotNull(Step(NewHold(NewTransaction(), Range("b", "n"))).KeyNotInRegion);
        Assert.Contains("end key", Step(NewHold(NewTransaction(), Range("b", ""))).Message);
        Assert.Contains("HOLD", Step(decide).Message);
        Assert.Contains("Transact", _rig.Refused(Range("b", "f")).Message);
        Assert.Contains("100 ranges", Step(NewHold(NewTransaction(), Ranges("a", 101))).Message);
        Assert.Equal(WriteOutcome.Applied, Hold(NewTransaction(), Range("b", "m")).Outcome);
    }

    [Fact]
    public void RangeIntents_OfARegion_AreBounded()
    {
        Hold(NewTransaction(), Ranges("a", 100));
        Hold(NewTransaction(), Ranges("b", 100));
        Hold(NewTransaction(), Ranges("c", 56));

        Assert.NotNull(_rig.Refused(new Request { Step = NewHold(NewTransaction(), Ranges("d", 1)) }).ServerIsBusy);
    }

    [Fact]
    public void DecideWithoutMutations_CommitsAtItsKey_UnlessSomebodyHasAsked()
    {
        (TransactionId first, TransactionId second) = (NewTransaction(), NewTransaction());
        Ask(second);

        Assert.Equal((WriteOutcome.Applied, WriteOutcome.TransactionAborted), (OnlyDecide(first), OnlyDecide(second)));
        Assert.Single(Ask(first).Spans);

        WriteOutcome OnlyDecide(TransactionId id) => Do(new TransactionStep
        {
            Kind = StepKind.Decide,
            Identity = new WriteIdentity { Session = id.Session, Sequence = id.Sequence, Stamp = id.Stamp },
            Key = StoreRig.Text("x"),
            Spans = { Span("a", "c") },
        }).Outcome;
    }

    [Fact]
    public void TwoHoldsOfOneTransactionAtOneKey_AreSettledTogether()
    {
        _rig.Write(Put("a", "old"));
        TransactionId transaction = NewTransaction();
        AskTogether(
            new Request { Step = NewHold(transaction, Check("a")) },
            new Request { Step = NewHold(transaction, Check("a")) });

        Settle(transaction, committed: true);

        Assert.Equal(0, _rig.Status().MarkedKeyCount);
    }

    [Fact]
    public void ReservedRange_KeepsInsertsWaiting_UntilItIsReleased()
    {
        var reserve = new Request
        {
            MultiGet = new MultiGetRequest { Keys = { StoreRig.Text("b") } },
            Wait = new KeyWait { Reservation = 7, Action = ReservationAction.Reserve, Shared = { 0 } },
        };
        reserve.Wait.Ranges.Add(new ReservedRange { EndKey = StoreRig.Text("f") });
        _rig.Ask(reserve);

        Send(1, StoreRig.WriteRequest(Put("e", "inside")));
        Send(2, StoreRig.WriteRequest(Put("f", "outside")));
        Assert.Equal([2UL], _responses.Select(static response => response.Id));

        _rig.Ask(new Request(reserve) { Wait = new KeyWait { Reservation = 7, Action = ReservationAction.Release } });
        _rig.Pass(100);
        Assert.Equal("inside", _rig.Get("e"));
    }

    private static Mutation Range(string start, string end) =>
        new() { Kind = MutationKind.CheckRange, Key = StoreRig.Text(start), EndKey = StoreRig.Text(end) };

    private static Mutation[] Ranges(string prefix, int count) =>
        [.. Enumerable.Range(0, count).Select(i => Range($"{prefix}{i:000}", $"{prefix}{i:000}z"))];

    private RegionError RefusedByApply(Mutation write) => RefusedByApply(StoreRig.WriteRequest(write));

    private RegionError RefusedByApply(TransactionStep step) => RefusedByApply(new Request { Step = step });

    private RegionError RefusedByApply(Request request)
    {
        Responses responses = [];
        WriteDoor door = ((Door)_rig.Store.Door).Writes;
        Assert.Null(request.Step is null ? door.Write(request, responses) : door.Step(request, responses));
        _rig.Pass(100);
        return Assert.Single(responses).Error;
    }

    private Response[] AskTogether(params Request[] requests)
    {
        Responses responses = [];
        Array.ForEach(requests, request => _rig.Store.Door.Submit(request, responses));
        _rig.Pass(100);
        return [.. responses];
    }
}
