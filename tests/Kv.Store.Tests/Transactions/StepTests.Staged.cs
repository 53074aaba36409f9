using Kv.Protocol.Commands;
using Kv.Protocol.V1;
using Kv.Store.Tests.Requests;

namespace Kv.Store.Tests.Transactions;

// The steps of a parallel commit of "a" and "x", which is its primary key (Stage law).
public sealed partial class StepTests
{
    [Fact]
    public void StagedTransaction_IsNotAbortedByAnAsk_WhichLearnsOfItsHolds()
    {
        (TransactionStep other, TransactionStep primary) = NewParallelCommit();
        Do(primary);

        RegionError error = _rig.Refused(new Request { Step = StepOf(StepKind.Ask, primary) });

        Assert.Equal(primary.Staged, error.ServerIsBusy.Staged);
        Assert.Equal(WriteOutcome.Applied, Do(other).Outcome);
    }

    [Theory]
    [InlineData(true, WriteOutcome.Applied, "2")]
    [InlineData(false, WriteOutcome.TransactionAborted, null)]
    public void FirstConclusion_Decides_AndResolvesThePrimaryRegion(bool commits, WriteOutcome outcome, string? value)
    {
        (TransactionStep other, TransactionStep primary) = NewParallelCommit();
        Do(other);
        Do(primary);

        WriteResult first = Do(StepOf(StepKind.Conclude, primary, commits));
        WriteResult second = Do(StepOf(StepKind.Conclude, primary, !commits));

        Assert.Equal([outcome, outcome, outcome], [first.Outcome, second.Outcome, Ask(primary.Transaction).Outcome]);
        Assert.Equal(Span("a", "a\0"), Assert.Single(first.Spans));
        Assert.Equal(value, _rig.Get("x"));
        Assert.NotNull(_rig.Refused(Get("a")).KeyHeld);
    }

    [Fact]
    public void Conclusion_AfterTheOwnerHasAcknowledgedAllItsWrites_StillCommits()
    {
        (TransactionStep other, TransactionStep primary) = NewParallelCommit();
        Do(other);
        Do(primary);
        Request later = StoreRig.WriteRequest(Put("y", "1"));
        later.Write.Identity = NewIdentity();
        later.Write.Identity.LowestUnacknowledged = later.Write.Identity.Sequence;
        _rig.Ask(later);

        Assert.Equal(WriteOutcome.Applied, Probe(primary).Outcome);
        Do(StepOf(StepKind.Conclude, primary, committed: true));

        Assert.Equal(WriteOutcome.Applied, Ask(primary.Transaction).Outcome);
        Assert.Equal("2", _rig.Get("x"));
    }

    [Fact]
    public void Probe_FindsAHold_OrPreventsIt()
    {
        (TransactionStep other, TransactionStep primary) = NewParallelCommit();
        Do(primary);

        Assert.Equal(WriteOutcome.Applied, Probe(primary).Outcome);
        Assert.Equal(WriteOutcome.TransactionAborted, Probe(other).Outcome);

        Assert.Equal(WriteOutcome.TransactionAborted, Do(other).Outcome);
        Assert.Null(_rig.Get("a"));
    }

    [Fact]
    public void StagedTransaction_IsEndedByTheStore_SoonAfterItsPatience()
    {
        (_, TransactionStep primary) = NewParallelCommit();
        Do(primary);

        _rig.Pass(primary.PatienceMs - 100);
        Assert.Empty(_rig.Abandoned);
        _rig.Pass(700);

        Assert.Equal(primary.Transaction, Assert.Single(_rig.Abandoned).Transaction);
    }

    [Fact]
    public void Staging_AfterAnAsk_ComesTooLate()
    {
        (_, TransactionStep primary) = NewParallelCommit();
        Ask(primary.Transaction);

        Assert.Equal(WriteOutcome.TransactionAborted, Do(primary).Outcome);
        Assert.Equal(0, _rig.Status().MarkedKeyCount);
    }

    [Theory]
    [InlineData(ViewStepKind.Prepare)]
    [InlineData(ViewStepKind.Open)]
    public void View_WaitsForAStagedTransaction_AndKeepsOthersFromStaging(ViewStepKind kind)
    {
        (_, TransactionStep primary) = NewParallelCommit();
        Assert.True(_rig.Ask(new Request { Step = primary }).AllowsStaging);
        var view = new Request { RegionId = StoreRig.Right, View = new ViewStep { Kind = kind, ViewId = 1 } };

        Assert.NotNull(_rig.Refused(view).ServerIsBusy);
        Do(StepOf(StepKind.Conclude, primary, committed: true));

        (TransactionStep other, TransactionStep next) = NewParallelCommit();
        Assert.NotNull(_rig.Refused(new Request { Step = next }).ServerIsBusy);
        Assert.False(_rig.Ask(new Request { Step = other }).AllowsStaging);
        Assert.Equal(primary.Transaction, Assert.Single(OpenRight().Verdicts));
        _rig.Pass(StoreOptions.Default.StagingAfterViewMs);
        Assert.True(_rig.Ask(new Request { Step = next }).AllowsStaging);

        ViewStepResult OpenRight() => _rig.Ask(new Request(view) { View = { Kind = ViewStepKind.Open } }).View;
    }

    [Theory]
    [InlineData("no sequence")]
    [InlineData("no key")]
    [InlineData("far stamp")]
    [InlineData("too many")]
    [InlineData("other primary key")]
    public void Staging_ThatNoStoreCouldConclude_IsRejected(string fault)
    {
        (_, TransactionStep primary) = NewParallelCommit();
        StagedHold listed = primary.Staged[0];
        listed.Sequence = fault == "no sequence" ? 0 : listed.Sequence;
        listed.StartKey = StoreRig.Text(fault == "no key" ? "" : "a");
        listed.Stamp = fault == "far stamp" ? ulong.MaxValue : listed.Stamp;
        primary.Staged.Add(Enumerable.Repeat(listed, fault == "too many" ? StagedHolds.CountMax - 1 : 0));
        primary.Key = StoreRig.Text(fault == "other primary key" ? "y" : "x");

        Assert.Equal("staged", _rig.Refused(new Request { Step = primary }).InvalidRequest.Field);
    }

    [Fact]
    public void Settle_WithNobodyWaiting_IsAdmittedWithoutATurnOfTheQueue()
    {
        TransactionId first = NewTransaction();
        Hold(first, Put("a", "first"));
        var settle = new TransactionStep { Kind = StepKind.Settle, Transaction = first, Key = StoreRig.Text("a") };

        _rig.Store.Door.Submit(new Request { Id = 1, RegionId = StoreRig.Left, Step = settle }, _responses);
        _rig.Store.Door.Submit(new Request(StoreRig.WriteRequest(Put("a", "next"))) { Id = 2 }, _responses);

        Assert.False(_rig.Store.Pumps.Single(static pump => pump.Name == "keys").RunOnce());
        _rig.Pass(10);
        Assert.All(_responses, static response => Assert.Null(response.Error));
        Assert.Equal("next", _rig.Get("a"));
    }

    private static TransactionStep StepOf(StepKind kind, TransactionStep primary, bool committed = false) =>
        new() { Kind = kind, Transaction = primary.Transaction, Key = primary.Key, Committed = committed };

    private (TransactionStep Other, TransactionStep Primary) NewParallelCommit()
    {
        TransactionId transaction = NewTransaction();
        TransactionStep other = NewHold(transaction, Put("a", "1"));
        TransactionStep primary = NewHold(transaction, Put("x", "2"));
        primary.Staged.Add(new[] { other, primary }.Select(static hold => new StagedHold
        {
            Sequence = hold.Identity.Sequence,
            Stamp = hold.Identity.Stamp,
            StartKey = hold.Mutations[0].Key,
            EndKey = StoreRig.Text(hold.Mutations[0].Key.ToStringUtf8() + "\0"),
        }));
        return (other, primary);
    }

    private WriteResult Probe(TransactionStep hold) => Do(new TransactionStep
    {
        Kind = StepKind.Probe,
        Identity = hold.Identity,
        Transaction = hold.Transaction,
        Key = hold.Mutations[0].Key,
    });
}
