using Google.Protobuf;
using Kv.Protocol.V1;
using Kv.Store.Tests.Requests;

namespace Kv.Store.Tests.Transactions;

/// <summary>What a transaction does in one region, and what others see of it meanwhile (Verdict law).</summary>
public sealed partial class StepTests : IDisposable
{
    private readonly StoreRig _rig = new();
    private ulong _lastSequence;

    public void Dispose() => _rig.Dispose();

    [Fact]
    public void HeldKeys_KeepOthersOut_UntilTheyAreSettled()
    {
        _rig.Write(Put("b", "old"));
        TransactionId transaction = NewTransaction();
        Assert.Equal(WriteOutcome.Applied, Hold(transaction, Put("a", "new"), Check("b"), Put("c", "new")).Outcome);

        Assert.Equal(StoreRig.Text("a"), _rig.Refused(Get("a")).KeyHeld.Key);
        Assert.Equal("old", _rig.Get("b"));
        Assert.NotNull(_rig.Refused(Put("a", "other")).KeyHeld);
        Assert.NotNull(_rig.Refused(Put("b", "other")).KeyHeld);
        var range = new Mutation { Kind = MutationKind.DeleteRange, Key = StoreRig.Text("c") };
        Assert.NotNull(_rig.Refused(range).KeyHeld);
        var many = new Request { MultiGet = new MultiGetRequest { Keys = { StoreRig.Text("b"), StoreRig.Text("c") } } };
        Assert.NotNull(_rig.Refused(many).KeyHeld);
        _rig.Write(new Mutation { Kind = MutationKind.Sequence, Key = StoreRig.Text("a"), Number = 5 });

        Settle(transaction, committed: true);

        Assert.Equal("new", _rig.Get("a"));
        Assert.Equal("new", _rig.Get("c"));
        _rig.Write(Put("b", "other"));
        Assert.Equal(0, _rig.Status().MarkedKeyCount);
    }

    [Fact]
    public void Scan_EndsBeforeAHeldKey_WhetherOrNotItHasAValue()
    {
        _rig.Write(Put("a", "1"), Put("e", "2"));
        TransactionId transaction = NewTransaction();
        Hold(transaction, Put("c", "new"));

        ScanResponse page = _rig.Ask(new Request { Scan = new ScanRequest() }).Scan;
        Assert.Equal("a", Assert.Single(page.Rows).Key.ToStringUtf8());
        Assert.True(page.More);
        Assert.Equal(StoreRig.Text("c"), page.NextKey);
        Assert.NotNull(_rig.Refused(new Request { Scan = new ScanRequest { StartKey = page.NextKey } }).KeyHeld);

        var reverse = new ScanRequest { EndKey = StoreRig.Text("m"), Reverse = true };
        page = _rig.Ask(new Request { Scan = reverse }).Scan;
        Assert.Equal("e", Assert.Single(page.Rows).Key.ToStringUtf8());
        reverse.EndKey = page.NextKey;
        Assert.NotNull(_rig.Refused(new Request { Scan = reverse }).KeyHeld);

        Settle(transaction, committed: false);
        var whole = new ScanRequest { EndKey = StoreRig.Text("m") };
        Assert.Equal(2, _rig.Ask(new Request { Scan = whole }).Scan.Rows.Count);
    }

    [Fact]
    public void Verdict_IsToldToWhoeverAsks_UntilItIsForgotten()
    {
        TransactionId transaction = NewTransaction();
        Hold(transaction, Put("a", "1"));
        WriteResult decided = Decide(transaction, Put("x", "1"));

        WriteResult asked = Ask(transaction);

        Assert.Equal(WriteOutcome.Applied, decided.Outcome);
        Assert.Equal(WriteOutcome.Applied, asked.Outcome);
        Assert.Equal("a", Assert.Single(asked.Spans).StartKey.ToStringUtf8());
        Settle(transaction, committed: true);
        Do(new TransactionStep { Kind = StepKind.Forget, Transaction = transaction, Key = StoreRig.Text("x") });
        Assert.Empty(Ask(transaction).Spans);
        Assert.Equal(0, _rig.Status().MarkedKeyCount);
    }

    [Fact]
    public void Decide_AfterSomebodyHasAsked_ComesTooLate()
    {
        TransactionId transaction = NewTransaction();
        Hold(transaction, Put("a", "1"));

        Assert.Equal(WriteOutcome.TransactionAborted, Ask(transaction).Outcome);
        Assert.Equal(WriteOutcome.TransactionAborted, Decide(transaction, Put("x", "1")).Outcome);

        Assert.Null(_rig.Get("x"));
    }

    [Fact]
    public void Hold_ThatWasLetGoBeforeItCame_HoldsNothing()
    {
        TransactionId transaction = NewTransaction();
        TransactionStep hold = NewHold(transaction, Put("a", "1"));
        var release = new TransactionStep
        {
            Kind = StepKind.Settle,
            Identity = hold.Identity,
            Transaction = transaction,
            Key = StoreRig.Text("a"),
            Spans = { Span("a", "b") },
        };

        Do(release);

        Assert.Equal(WriteOutcome.TransactionAborted, Do(hold).Outcome);
        Assert.Null(_rig.Get("a"));
    }

    [Fact]
    public void Condition_ThatDoesNotHold_HoldsNothing()
    {
        _rig.Write(Put("b", "1"));

        WriteResult held = Hold(NewTransaction(), Put("a", "1"), Check("b", 1_000));

        Assert.Equal(WriteOutcome.ConditionFailed, held.Outcome);
        Assert.Equal(1u, Assert.Single(held.Results).Index);
        Assert.Null(_rig.Get("a"));
    }

    [Fact]
    public void Copies_WithOneId_CommitOnce_WhicheverKeysTheyDecide()
    {
        (TransactionId once, TransactionId first, TransactionId second) =
            (NewTransaction(), NewTransaction(), NewTransaction());

        Assert.Equal(WriteOutcome.Applied, Decide(first, once, Put("x", "1")).Outcome);
        Assert.Equal(WriteOutcome.ConditionFailed, Decide(second, once, Put("w", "2"), Put("x", "2")).Outcome);

        Assert.Single(Ask(first).Spans);
        Assert.Equal((WriteOutcome.Applied, WriteOutcome.ConditionFailed), (Ask(once).Outcome, Ask(second).Outcome));
        Assert.Equal((null, "1"), (_rig.Get("w"), _rig.Get("x")));
    }

    [Fact]
    public void Copy_AfterItsFailureWasReported_OrBelowTheFloor_DoesNotCommit()
    {
        TransactionId asked = NewTransaction(), old = new(NewTransaction()) { Stamp = 1 };
        Assert.Equal(WriteOutcome.TransactionAborted, Ask(asked).Outcome);

        Assert.Equal(WriteOutcome.ConditionFailed, Decide(NewTransaction(), asked, Put("x", "1")).Outcome);
        Assert.Equal(WriteOutcome.ConditionFailed, Decide(NewTransaction(), old, Put("x", "1")).Outcome);
    }

    [Fact]
    public void SessionOfIdempotencyKeys_CannotBeAcknowledged()
    {
        TransactionStep step = NewHold(NewTransaction(), Put("a", "1"));
        (step.Identity.Session, step.Identity.LowestUnacknowledged) = (Protocol.Commands.IdempotencyKeys.Session, 1);

        Assert.Equal("identity", _rig.Refused(new Request { Step = step }).InvalidRequest.Field);
    }

    private static Mutation Put(string key, string value) =>
        new() { Key = StoreRig.Text(key), Value = StoreRig.Text(value) };

    /// <summary>Revision 0 = whatever the first write has made.</summary>
    private static Mutation Check(string key, ulong revision = 1) => new()
    {
        Kind = MutationKind.Check,
        Key = StoreRig.Text(key),
        Expected = new Expectation { Revision = revision },
    };

    private static KeySpan Span(string start, string end) =>
        new() { StartKey = StoreRig.Text(start), EndKey = StoreRig.Text(end) };

    private static Request Get(string key) => new() { Get = new GetCommand { Key = StoreRig.Text(key) } };

    private WriteIdentity NewIdentity() => new()
    {
        Session = ByteString.CopyFrom(new byte[16]),
        Sequence = ++_lastSequence,
        Stamp = 20_000UL * 86_400 * 1_000_000,
    };

    private TransactionId NewTransaction()
    {
        WriteIdentity identity = NewIdentity();
        return new TransactionId { Session = identity.Session, Sequence = identity.Sequence, Stamp = identity.Stamp };
    }

    private TransactionStep NewHold(TransactionId transaction, params Mutation[] mutations) => new()
    {
        Identity = NewIdentity(),
        Transaction = transaction,
        Key = StoreRig.Text("x"),
        PatienceMs = 1_000,
        Mutations = { mutations },
    };

    private WriteResult Hold(TransactionId transaction, params Mutation[] mutations) =>
        Do(NewHold(transaction, mutations));

    private WriteResult Decide(TransactionId transaction, params Mutation[] mutations) =>
        Decide(transaction, once: null, mutations);

    private WriteResult Decide(TransactionId transaction, TransactionId? once, params Mutation[] mutations) => Do(new()
    {
        Kind = StepKind.Decide,
        Once = once,
        Identity = new WriteIdentity
        {
            Session = transaction.Session,
            Sequence = transaction.Sequence,
            Stamp = transaction.Stamp,
        },
        Mutations = { mutations },
        Spans = { Span("a", "c") },
    });

    private WriteResult Ask(TransactionId transaction) =>
        Do(new TransactionStep { Kind = StepKind.Ask, Transaction = transaction, Key = StoreRig.Text("x") });

    private void Settle(TransactionId transaction, bool committed) => Do(new TransactionStep
    {
        Kind = StepKind.Settle,
        Transaction = transaction,
        Key = StoreRig.Text("a"),
        Committed = committed,
    });

    private WriteResult Do(TransactionStep step)
    {
        Response response = _rig.Ask(new Request { Step = step });
        Assert.True(response.Write is not null, $"{response.Error}");
        return response.Write;
    }
}
