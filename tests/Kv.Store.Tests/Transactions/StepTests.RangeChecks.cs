using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Store.Tests.Requests;

namespace Kv.Store.Tests.Transactions;

// A Decide whose ranges the leader checks (Range law).
public sealed partial class StepTests
{
    [Fact]
    public void DecideWithRanges_ThatChecksEveryRow_CommitsWithoutIntents()
    {
        _rig.Write(Put("a", "outside"), Put("c", "old"), Put("f", "outside"));

        WriteResult decided = Do(NewCheckedDecide(Check("c"), Put("d", "new"), Range("b", "f"), Range("g", "m")));

        Assert.Equal((WriteOutcome.Applied, "new", 0), (decided.Outcome, _rig.Get("d"), _rig.Status().MarkedKeyCount));
    }

    [Theory]
    [InlineData("b")]
    [InlineData("d")]
    [InlineData("h")]
    public void DecideWithRanges_ThatHaveARowWithoutACheck_IsNotExecuted(string inserted)
    {
        _rig.Write(Put("c", "old"), Put(inserted, "other"));
        TransactionStep decide = NewCheckedDecide(Check("c"), Put("d", "new"), Range("b", "f"), Range("g", "m"));

        Assert.True(_rig.Refused(new Request { Step = decide }).NeedsIntents.IsContended);
        Assert.NotEqual("new", _rig.Get("d"));
    }

    [Fact]
    public void DecideWithRanges_WhoseRowWasDeleted_FailsAtThatCheck()
    {
        WriteResult decided = Do(NewCheckedDecide(Put("b", "new"), Check("c"), Range("b", "f")));

        Assert.Equal((WriteOutcome.ConditionFailed, 1u), (decided.Outcome, Assert.Single(decided.Results).Index));
        Assert.Null(_rig.Get("b"));
    }

    [Theory]
    [InlineData("b", false)]
    [InlineData("e", false)]
    [InlineData("f", true)]
    public void DecideWithRanges_IsOvertakenOnlyByWritesOutsideThem(string key, bool commits)
    {
        Response[] both = AskTogether(
            new Request { Id = 1, Step = NewCheckedDecide(Put("a", "new"), Range("b", "f")) },
            StoreRig.WriteRequest(Put(key, "other")));

        Assert.Equal(commits, Assert.Single(both, static one => one.Id == 1).Error?.NeedsIntents is null);
        Assert.Equal((commits ? "new" : null, "other"), (_rig.Get("a"), _rig.Get(key)));
    }

    [Fact]
    public void TwoDecides_ThatInsertIntoOneEmptyRange_DoNotBothCommit()
    {
        Response[] both = AskTogether(
            new Request { Step = NewCheckedDecide(Put("c", "one"), Range("b", "f")) },
            new Request { Step = NewCheckedDecide(Put("d", "other"), Range("b", "f")) });

        Assert.Single(both, static one => one.Write is { Outcome: WriteOutcome.Applied });
        Assert.Single(_rig.Ask(new Request { Scan = new ScanRequest() }).Scan.Rows);
    }

    [Theory]
    [InlineData("b")]
    [InlineData("e")]
    public void DecideWithRanges_DoesNotPassAWriteIntent(string held)
    {
        Hold(NewTransaction(), Put(held, "other"));

        Assert.NotNull(RefusedByApply(NewCheckedDecide(Put("a", "new"), Range("b", "f"))).NeedsIntents);
    }

    [Fact]
    public void DecideWithRanges_OutOfOrderOrBeyondItsLimits_IsRejected()
    {
        RegionError Step(params Mutation[] mutations) =>
            _rig.Refused(new Request { Step = NewCheckedDecide(mutations) });
        Mutation put = Put("a", "1");
        Mutation[] most = [.. Enumerable.Repeat(put, RangeCheckLimits.MutationsMax)];

        Assert.Contains("HOLD", Step(Range("b", "f"), put).Message);
        Assert.Contains("HOLD", Step([put, .. Ranges("b", RangeCheckLimits.RangesMax + 1)]).Message);
        Assert.Contains("HOLD", Step([.. most, Range("b", "f")]).Message);
        Assert.Contains("end key", Step(put, Range("b", "")).Message);
        Assert.NotNull(Step(put, Range("b", "n")).KeyNotInRegion);
    }

    private TransactionStep NewCheckedDecide(params Mutation[] mutations) =>
        new() { Kind = StepKind.Decide, Identity = NewIdentity(), Mutations = { mutations } };
}
