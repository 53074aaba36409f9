using Google.Protobuf;
using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Client.Tests;

/// <summary>A commit of "a" on store 1 and "x" on store 2, after they have offered staging (Stage law).</summary>
public sealed class ParallelCommitTests
{
    private readonly Rig _rig = new();

    public ParallelCommitTests()
    {
        Submit();
        Reply(1, _rig.Expect(storeId: 1));
        Reply(2, Expect(2, StepKind.Decide));
        Reply(1, Expect(1, StepKind.Settle));
        Reply(2, Expect(2, StepKind.Forget));
    }

    [Fact]
    public void Commit_ReturnsWhenAllHoldsHaveSucceeded_AndWritesItsRecordBeforeItResolves()
    {
        (CommitOperation commit, Request other, Request primary) = Stage();
        Assert.Equal(
            [(other.Step.Identity.Sequence, "a"), (primary.Step.Identity.Sequence, "x")],
            primary.Step.Staged.Select(static hold => (hold.Sequence, hold.StartKey.ToStringUtf8())));

        Reply(2, primary);
        Assert.False(commit.IsCompleted);
        Reply(1, other);

        Assert.Equal((true, null), (commit.Committed, commit.Error));
        Request conclude = Expect(2, StepKind.Conclude);
        Assert.True(conclude.Step.Committed);
        Assert.Equal(1, _rig.Pump.Abandoned.SettlingCount);
        _rig.ExpectNothing();
        Reply(2, conclude, new WriteResult { Spans = { new KeySpan { StartKey = Key("a"), EndKey = Key("b") } } });
        Reply(1, Expect(1, StepKind.Settle));
        Reply(2, Expect(2, StepKind.Forget));
        Assert.Equal(0, _rig.Pump.OutstandingCount);
    }

    [Theory]
    [InlineData("condition")]
    [InlineData("held")]
    [InlineData("stamp")]
    public void HoldThatFails_DiscardsAllIntents_AndATwoPhaseCommitFollows(string why)
    {
        (CommitOperation commit, Request other, Request primary) = Stage();

        _rig.Reply(1, why switch
        {
            "condition" => new Response { Id = other.Id, Write = new() { Outcome = WriteOutcome.ConditionFailed } },
            "held" => new Response { Id = other.Id, Error = new() { KeyHeld = new() { Key = Key("a") } } },
            _ => new Response { Id = other.Id, Error = new() { StampTooOld = new() { RegionTime = 9_000 } } },
        });

        Assert.False(Expect(1, StepKind.Settle).Step.Committed);
        Assert.NotEqual(primary.Step.Transaction, Expect(1, StepKind.Hold).Step.Transaction);
        Assert.Equal(primary.Step.Identity.Sequence, Expect(2, StepKind.Settle).Step.Identity.Sequence);
        Assert.False(commit.IsCompleted);
    }

    [Theory]
    [InlineData(WriteOutcome.Applied)]
    [InlineData(WriteOutcome.TransactionAborted)]
    public void HoldInDoubt_DiscardsNothing_UntilThePrimaryRegionHasDecided(WriteOutcome decided)
    {
        (CommitOperation commit, Request abort) = StageInDoubt();
        _rig.ExpectNothing();

        Reply(2, abort, new WriteResult { Outcome = decided });

        Assert.Equal(decided == WriteOutcome.Applied, commit.Committed);
        Assert.Equal(commit.Committed, commit.IsCompleted);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Owner_ThatGetsNoResponseToAHold_AbortsWithoutThatRegion(bool cancels)
    {
        (CommitOperation commit, _, Request primary) = Stage();
        Reply(2, primary);

        if (cancels)
        {
            commit.Cancel();
        }

        _rig.AdvanceMs(cancels ? 1 : 1_000);
        Assert.False(Expect(2, StepKind.Conclude).Step.Committed);
    }

    [Theory]
    [InlineData(2, false)]
    [InlineData(160, true)]
    public void ManyCallers_CommitInParallel_OnlyIfTheyWaitForTheNetwork(int writeMs, bool isParallel)
    {
        for (int i = 0; i < 10; i++)
        {
            (_, Request other, Request primary) = Stage();
            _rig.AdvanceMs(writeMs);
            Reply(1, other);
            Reply(2, primary);
            Reply(2, Expect(2, StepKind.Conclude));
        }

        CommitOperation[] commits = [.. Enumerable.Range(0, 64).Select(_ => Submit())];

        Assert.Equal(isParallel ? 64 : 8, commits.Count(static one => one.Path == CommitPath.Parallel));
    }

    [Fact]
    public void AttemptInDoubt_WhoseOutcomeIsForgotten_IsUndetermined()
    {
        (CommitOperation commit, Request abort) = StageInDoubt();

        _rig.ReplyError(2, abort, new RegionError { StampTooOld = new() });

        Assert.IsType<KvUndeterminedException>(commit.Error);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Caller_ThatStopsWaiting_IsToldThatItMayHaveCommitted(bool cancels)
    {
        (CommitOperation commit, _, _) = Stage();

        if (cancels)
        {
            commit.Cancel();
        }

        _rig.AdvanceMs(cancels ? 1 : (long)new KvClientOptions { Seeds = [] }.OperationTimeout.TotalMilliseconds);
        Assert.IsType<KvUndeterminedException>(commit.Error);
    }

    [Fact]
    public void Caller_ThatStopsWaiting_DuringAnAbort_IsToldThatItMayHaveCommitted()
    {
        (CommitOperation commit, Request other, Request primary) = Stage();
        _rig.ReplyError(1, other, new RegionError { DeadlineExceeded = new(), MaybeApplied = true });
        Reply(2, primary);

        commit.Cancel();
        _rig.Run();

        Assert.IsType<KvUndeterminedException>(commit.Error);
    }

    [Fact]
    public void Caller_ThatStopsWaiting_WhileAHoldIsRejected_IsToldThatNothingWasWritten()
    {
        (CommitOperation commit, Request other, Request primary) = Stage();
        Reply(1, other);
        _rig.ReplyError(2, primary, new RegionError { NotReady = new() });

        commit.Cancel();
        _rig.Run();

        Assert.IsType<OperationCanceledException>(commit.Error);
        Assert.False(Expect(1, StepKind.Settle).Step.Committed);
    }

    [Theory]
    [InlineData(WriteOutcome.Applied)]
    [InlineData(WriteOutcome.TransactionAborted)]
    public void AbandonedTransaction_IsConcludedByWhatItsProbesFind(WriteOutcome found)
    {
        var transaction = new TransactionId { Session = ByteString.CopyFrom(new byte[16]), Sequence = 3 };
        _rig.Pump.EndTransaction(
            new KeyHeld { Key = Key("a"), Anchor = Key("x"), Transaction = transaction, IsLate = true });
        StagedHold[] staged =
            [new() { Sequence = 1, StartKey = Key("a") }, new() { Sequence = 2, StartKey = Key("x") }];

        _rig.ReplyError(2, Expect(2, StepKind.Ask), new RegionError { ServerIsBusy = new() { Staged = { staged } } });
        (Request other, Request primary) = (Expect(1, StepKind.Probe), Expect(2, StepKind.Probe));
        Reply(2, primary);
        _rig.ExpectNothing();
        Reply(1, other, new WriteResult { Outcome = found });

        Assert.Equal(1UL, other.Step.Identity.Sequence);
        Assert.Equal(found == WriteOutcome.Applied, Expect(2, StepKind.Conclude).Step.Committed);
    }

    [Fact]
    public void Client_ThatHasWaitedForAKey_CommitsInTwoPhases_AndCanCancelTheFirst()
    {
        _rig.Get("b");
        _rig.Reply(1, new Response { Id = _rig.Expect(storeId: 1).Id, Get = new(), WaitedMs = 3 });

        CommitOperation commit = Submit();

        Expect(1, StepKind.Hold);
        _rig.ExpectNothing();
        commit.Cancel();
        _rig.Run();
        Assert.IsType<OperationCanceledException>(commit.Error);
    }

    [Fact]
    public void TwoPhaseCommit_WhoseHoldReachesNoStore_NamesTheCauseOfItsTimeout()
    {
        _rig.Pump.Parallel.IsOffered = false;
        _rig.RefusesAllButLookups = true;

        CommitOperation commit = Submit();
        _rig.AdvanceMs((long)_rig.Pump.Options.OperationTimeout.TotalMilliseconds);

        Assert.Contains("refused", Assert.IsType<KvTimeoutException>(commit.Error).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Timeout_NamesTheRegionThatIsStuck_AndNotOneThatHasRecovered(bool isParallel)
    {
        // With a range, both regions hold their keys before the Decide.
        var range = new Mutation { Kind = MutationKind.CheckRange, Key = Key("a"), EndKey = Key("x") };
        CommitOperation commit = isParallel ? Submit() : _rig.Submit(new CommitOperation([range]));
        (Request other, Request last) = (Expect(1, StepKind.Hold), Expect(2, StepKind.Hold));
        _rig.ReplyError(1, other, new RegionError { EpochNotMatch = new(), Message = "recovered" });
        Reply(1, _rig.ExpectSoon(storeId: 1));
        var stuck = new RegionError { NotReady = new(), Message = "stuck", MaybeApplied = true };
        _rig.ReplyError(2, last, stuck);

        ReplyUntilCompleted(commit, request => request.RegionId == 20 ? stuck : null);

        KvException error = Assert.IsAssignableFrom<KvException>(commit.Error);
        Assert.Equal(isParallel, error.MaybeApplied);
        Assert.Matches("region 20 .*: stuck$", error.Message);
        Assert.DoesNotContain("sent 0 times", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Timeout_AfterManyAttempts_CountsThem()
    {
        var range = new Mutation { Kind = MutationKind.CheckRange, Key = Key("a"), EndKey = Key("x") };
        CommitOperation commit = _rig.Submit(new CommitOperation([range]));

        ReplyUntilCompleted(commit, static request => request.Step?.Kind == StepKind.Hold
            ? new RegionError { Undetermined = new(), Message = "forgotten" }
            : null);

        string message = Assert.IsType<KvTimeoutException>(commit.Error).Message;
        Assert.Matches(@"ms: waited for .*; tried \d\d+ times; last error: .*: forgotten$", message);
    }

    private static ByteString Key(string key) => ByteString.CopyFromUtf8(key);

    private CommitOperation Submit() =>
        _rig.Submit(new CommitOperation([new() { Key = Key("a") }, new() { Key = Key("x") }]));

    private (CommitOperation Commit, Request Other, Request Primary) Stage() =>
        (Submit(), Expect(1, StepKind.Hold), Expect(2, StepKind.Hold));

    private (CommitOperation Commit, Request Abort) StageInDoubt()
    {
        (CommitOperation commit, Request other, Request primary) = Stage();
        Reply(2, primary);
        _rig.ReplyError(1, other, new RegionError { DeadlineExceeded = new(), MaybeApplied = true });
        Request abort = Expect(2, StepKind.Conclude);
        Assert.False(abort.Step.Committed);
        return (commit, abort);
    }

    /// <summary>A request without an error succeeds.</summary>
    private void ReplyUntilCompleted(CommitOperation commit, Func<Request, RegionError?> errorOf)
    {
        while (!commit.IsCompleted)
        {
            if (_rig.WaitingCount > 0)
            {
                (string address, Request request) = _rig.ExpectAnySoon();
                Response response = errorOf(request) is { } error ? new() { Error = error } : new() { Write = new() };
                response.Id = request.Id;
                _rig.Reply(address, response);
            }

            _rig.AdvanceMs(1);
        }
    }

    private Request Expect(ulong storeId, StepKind kind)
    {
        Request request = _rig.Expect(storeId);
        Assert.Equal(kind, request.Step.Kind);
        return request;
    }

    private void Reply(ulong storeId, Request request, WriteResult? result = null) =>
        _rig.Reply(storeId, new Response { Id = request.Id, Write = result ?? new(), AllowsStaging = true });
}
