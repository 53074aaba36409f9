using Google.Protobuf;
using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Client.Tests;

/// <summary>What the client sends for a transaction that checks ranges. The rig's regions meet at "m".</summary>
public sealed class RangeCommitTests
{
    private readonly Rig _rig = new();

    [Fact]
    public void Commit_HoldsInEveryRegion_ThenScans_ThenDecidesWithoutMutations()
    {
        CommitOperation commit = _rig.Submit(new CommitOperation([Range("b", "t"), Row("c", 5), Put("p")]));
        (Request left, Request right) = (_rig.Expect(storeId: 1), _rig.Expect(storeId: 2));
        Assert.Equal(("CheckRange b..m", "CheckRange m..t, Put p.."), (TextOf(left), TextOf(right)));
        _rig.ReplyWrite(1, left);
        Assert.Equal(0, _rig.WaitingCount);
        _rig.ReplyWrite(2, right);

        Request scan = _rig.Expect(storeId: 1);
        Assert.Equal((left.Step.Transaction, true, 0u), (scan.Scan.Transaction, scan.Scan.KeysOnly, scan.Wait.MaxMs));
        ReplyRows(1, scan, Stored("c", 5));
        ReplyRows(2, _rig.Expect(storeId: 2));

        Request decide = _rig.Expect(storeId: 2);
        Assert.Equal((StepKind.Decide, "", left.Step.Key), (decide.Step.Kind, TextOf(decide), decide.Step.Key));
        KeySpan span = Assert.Single(decide.Step.Spans);
        Assert.Equal((Text("p"), Text("b"), Text("t")), (decide.Step.Key, span.StartKey, span.EndKey));
        _rig.ReplyWrite(2, decide);
        Assert.True(commit.Committed);
    }

    [Fact]
    public void Commit_InOneRegion_IsOneDecideWithItsRangesLast()
    {
        CommitOperation commit = _rig.Submit(new CommitOperation([Range("b", "m"), Row("c", 5), Put("d")]));

        Request decide = _rig.Expect(storeId: 1);
        _rig.ReplyWrite(1, decide);

        Assert.Equal((StepKind.Decide, "Check c.., Put d.., CheckRange b..m"), (decide.Step.Kind, TextOf(decide)));
        Assert.True(commit.Committed);
        _rig.ExpectNothing();
    }

    [Theory]
    [InlineData("b", "n", "d")]
    [InlineData("l", "t", "p")]
    [InlineData("n", "t", "d")]
    public void Commit_WithAKeyOrRangeInAnotherRegion_TakesIntents(string start, string end, string key)
    {
        _rig.Submit(new CommitOperation([Range(start, end), Put(key)]));

        Assert.Equal((StepKind.Hold, StepKind.Hold), (_rig.Expect(1).Step.Kind, _rig.Expect(2).Step.Kind));
    }

    [Fact]
    public void Commit_WithAnIdempotencyKey_WhoseLastKeyStartsARange_TakesIntents()
    {
        _rig.Submit(new CommitOperation([Put("a"), Range("b", "f")]) { Once = new TransactionId() });

        Assert.Equal(StepKind.Hold, _rig.Expect(storeId: 1).Step.Kind);
    }

    [Fact]
    public void RangesThatTheLeaderDoesNotCheck_GetIntents_InThatCommitOnly()
    {
        _rig.Submit(new CommitOperation([Range("b", "f"), Put("d")]));

        _rig.ReplyError(1, _rig.Expect(storeId: 1), NeedsIntents());

        Request hold = _rig.Expect(storeId: 1);
        Assert.Equal((StepKind.Hold, "CheckRange b..f, Put d.."), (hold.Step.Kind, TextOf(hold)));
        _rig.Submit(new CommitOperation([Range("g", "k"), Put("h")]));
        Assert.Equal(StepKind.Decide, _rig.Expect(storeId: 1).Step.Kind);
    }

    [Fact]
    public void InvalidCommit_InOneRegion_FailsAtOnce_AndTheNextOneTakesOnePhase()
    {
        CommitOperation invalid = _rig.Submit(new CommitOperation([Range("b", "f"), Put("d")]));

        _rig.ReplyError(1, _rig.Expect(storeId: 1), new() { InvalidRequest = new() { Field = "value" } });

        Assert.Equal("value", Assert.IsType<KvInvalidRequestException>(invalid.Error).Argument);
        _rig.Submit(new CommitOperation([Range("g", "k"), Put("h")]));
        Assert.Equal(StepKind.Decide, _rig.Expect(storeId: 1).Step.Kind);
    }

    [Fact]
    public void DecideInDoubt_WhoseRangesHaveChanged_IsAskedFor_SinceItMayHaveChangedThemItself()
    {
        CommitOperation commit = _rig.Submit(new CommitOperation([Range("b", "f"), Put("d")]));
        _rig.ReplyError(1, _rig.Expect(storeId: 1), new() { MaybeApplied = true, DeadlineExceeded = new() });

        _rig.ReplyError(1, _rig.ExpectSoon(storeId: 1), NeedsIntents());

        Request ask = _rig.Expect(storeId: 1);
        _rig.ReplyWrite(1, ask);
        Assert.Equal((StepKind.Ask, Text("d"), true), (ask.Step.Kind, ask.Step.Key, commit.Committed));
    }

    [Fact]
    public void FirstRun_WhoseRangesAreContended_EndsUncommitted()
    {
        var turn = new CommitTurn(WaitedMs: 0, Reservation: 0, Yields: true);
        CommitOperation commit = _rig.Submit(new CommitOperation([Range("b", "f"), Put("d")]) { Turn = turn });

        _rig.ReplyError(1, _rig.Expect(storeId: 1), NeedsIntents());

        Assert.Equal((true, false), (commit.IsCompleted, commit.Committed));
        _rig.ExpectNothing();
    }

    [Fact]
    public void PrimaryKey_IsTheLastKeyBeforeCutting()
    {
        _rig.Submit(new CommitOperation([Range("b", "t")]));

        (Request left, Request right) = (_rig.Expect(storeId: 1), _rig.Expect(storeId: 2));
        _rig.ReplyWrite(1, left);
        _rig.ReplyWrite(2, right);
        ReplyRows(1, _rig.Expect(storeId: 1));
        ReplyRows(2, _rig.Expect(storeId: 2));
        Request decide = _rig.Expect(storeId: 1);

        Assert.Equal((Text("b"), Text("b")), (left.Step.Key, right.Step.Key));
        Assert.Equal((StepKind.Decide, Text("b")), (decide.Step.Kind, decide.Step.Key));
    }

    [Theory]
    [InlineData("c", 6UL, "c")]
    [InlineData("d", 5UL, "b")]
    [InlineData(null, 0UL, "c")]
    public void Rescan_ThatDiffers_IsAConflict(string? key, ulong revision, string conflict)
    {
        CommitOperation commit = SubmitAndHold(Range("b", "f"), Row("c", 5));

        ReplyRows(1, _rig.Expect(storeId: 1), key is null ? [] : [Stored(key, revision)]);

        Assert.Equal((true, false), (commit.IsCompleted, commit.Committed));
        Assert.Equal(Text(conflict).ToByteArray(), Assert.Single(commit.Conflicts).ToArray());
        Assert.Equal((StepKind.Settle, false), _rig.Expect(1).Step is var step ? (step.Kind, step.Committed) : default);
    }

    [Fact]
    public void Rescan_ThatFindsATtl_HoldsTheRowInAnotherAttempt()
    {
        SubmitAndHold(Range("b", "f"), Row("c", 5));

        ReplyRows(1, _rig.Expect(storeId: 1), new KeyValue(Stored("c", 5)) { TtlMs = 9 });

        Assert.Equal("CheckRange b..f, Check c..", TextOf(NextAfterSettling()));
    }

    [Fact]
    public void Rescan_ThatMeetsAnIntent_LetsGoAndBeginsAgain()
    {
        SubmitAndHold(Range("b", "f"));

        _rig.ReplyError(1, _rig.Expect(storeId: 1), new RegionError { KeyHeld = new KeyHeld { Key = Text("b") } });

        Assert.Equal("CheckRange b..f", TextOf(NextAfterSettling()));
    }

    [Fact]
    public void ReadOnlyCommit_WhoseIntentsWereRemoved_BeginsAgain()
    {
        CommitOperation commit = SubmitAndHold(Range("b", "f"));
        ReplyRows(1, _rig.Expect(storeId: 1));

        Request decide = _rig.Expect(storeId: 1);
        _rig.Reply(1, new Response { Id = decide.Id, Write = new() { Outcome = WriteOutcome.TransactionAborted } });

        Assert.False(commit.IsCompleted);
        Assert.Equal("CheckRange b..f", TextOf(NextAfterSettling()));
    }

    [Fact]
    public void LateResponse_ToACutCallOfAnEarlierAttempt_IsIgnored()
    {
        CommitOperation commit = _rig.Submit(new CommitOperation([Range("b", "t"), Put("p")]));
        (Request left, Request right) = (_rig.Expect(storeId: 1), _rig.Expect(storeId: 2));
        _rig.ReplyError(1, left, new RegionError { KeyHeld = new KeyHeld { Key = Text("b") } });

        _rig.ReplyError(2, right, new RegionError { EpochNotMatch = new EpochNotMatch() });

        Assert.False(commit.IsCompleted);
        Assert.Equal("CheckRange b..m", TextOf(NextAfterSettling()));
    }

    [Fact]
    public void Ranges_AreCountedAfterTheyAreJoined()
    {
        _rig.Submit(new CommitOperation([.. Enumerable.Repeat(Range("b", "f"), 101)]));
        Mutation[] apart = [.. Enumerable.Range(100, 101).Select(static i => Range($"{i}a", $"{i}b"))];

        Assert.Equal("CheckRange b..f", TextOf(_rig.Expect(storeId: 1)));
        Assert.Contains("100 ranges", _rig.Submit(new CommitOperation(apart)).Error?.Message);
    }

    [Fact]
    public void OpenBounds_AreClosed_SoThatNoStoreTakesThemForItsRegion()
    {
        _rig.Submit(new CommitOperation([Range("", "")]));

        Assert.Equal("CheckRange \0..m", TextOf(_rig.Expect(storeId: 1)));
        Assert.Equal(Protocol.Limits.KeyBytesCeiling + 1, _rig.Expect(storeId: 2).Step.Mutations[0].EndKey.Length);
    }

    [Fact]
    public void Reader_OfOneRangeAndAKey_ScansAgain_AndChecksTheKeyAfterwards()
    {
        TransactionDraft draft = DraftOf("f");
        draft.NoteRead("z"u8, revision: 3);

        ClientOperation rescan = _rig.Submit(draft.Commit(out _)!);
        ReplyRows(1, _rig.Expect(storeId: 1), Stored("c", 5));

        Assert.IsType<MultiGetOperation>(draft.Continue(rescan, turn: default, out _));
    }

    [Fact]
    public void Reader_WhoseRescanTakesSeveralPages_WritesIntents()
    {
        TransactionDraft draft = DraftOf("t");

        ClientOperation rescan = _rig.Submit(draft.Commit(out _)!);
        ReplyRows(1, _rig.Expect(storeId: 1), Stored("c", 5));

        Assert.IsType<CommitOperation>(draft.Continue(rescan, turn: default, out _));
    }

    [Fact]
    public void Reader_OfOnePage_NeedsNoValidation()
    {
        Assert.Null(DraftOf("f").Commit(out bool committed));
        Assert.True(committed);
    }

    [Fact]
    public void Rerun_ReservesTheRequestedRangeInTheRegionsThatWereRead()
    {
        TransactionDraft draft = DraftOf("t", limit: 1);
        Assert.Equal([new ReservedKey(Text("b"), IsShared: true, Text("m"))], draft.KeysToReserve());

        draft.Write(Put("d"));
        Assert.Equal([new ReservedKey(Text("b"), IsShared: false, Text("m"))], draft.KeysToReserve());
    }

    private static ByteString Text(string text) => ByteString.CopyFromUtf8(text);

    private static Mutation Range(string start, string end) =>
        new() { Kind = MutationKind.CheckRange, Key = Text(start), EndKey = Text(end) };

    private static Mutation Row(string key, ulong revision) =>
        new() { Kind = MutationKind.Check, Key = Text(key), Expected = new Expectation { Revision = revision } };

    private static RegionError NeedsIntents() => new() { NeedsIntents = new() { IsContended = true } };

    private static Mutation Put(string key) => new() { Key = Text(key) };

    private static KeyValue Stored(string key, ulong revision) => new() { Key = Text(key), Revision = revision };

    private static string TextOf(Request request) => string.Join(", ", request.Step.Mutations.Select(
        static one => $"{one.Kind} {one.Key.ToStringUtf8()}..{one.EndKey.ToStringUtf8()}"));

    private void ReplyRows(ulong store, Request scan, params KeyValue[] rows) =>
        _rig.Reply(store, new Response { Id = scan.Id, Scan = new ScanResponse { Rows = { rows } } });

    private CommitOperation SubmitAndHold(params Mutation[] mutations)
    {
        CommitOperation commit = _rig.Submit(new CommitOperation(mutations));
        _rig.ReplyWrite(1, _rig.Expect(storeId: 1));
        return commit;
    }

    private Request NextAfterSettling()
    {
        Request[] both = [_rig.ExpectSoon(storeId: 1), _rig.ExpectSoon(storeId: 1)];
        Assert.False(Assert.Single(both, static one => one.Step?.Kind == StepKind.Settle).Step.Committed);
        return Assert.Single(both, static one => one.Step.Kind == StepKind.Hold);
    }

    /// <summary>A transaction that has scanned from "b", and found the row "c".</summary>
    private TransactionDraft DraftOf(string end, int? limit = null)
    {
        var draft = new TransactionDraft();
        TransactionScan scan = draft.BeginScan(new ScanShape(new KvRange("b", end), limit));
        for (ulong store = 1; !scan.IsDone; store++)
        {
            ScanPageOperation page = _rig.Submit(scan.NextPage());
            ReplyRows(store, _rig.Expect(store), store == 1 ? [Stored("c", 5)] : []);
            scan.Add(page);
        }

        draft.NoteScan(scan);
        return draft;
    }
}
