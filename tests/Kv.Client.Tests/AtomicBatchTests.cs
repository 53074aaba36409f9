using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Client.Tests;

/// <summary>Batches that go as a whole or not at all, whatever regions do meanwhile.</summary>
public sealed class AtomicBatchTests
{
    [Fact]
    public void KeysOfOneRegion_GoTogether()
    {
        var rig = new Rig();
        WriteOperation write = rig.Submit(Batch("a", "b"));

        Request whole = rig.Expect(storeId: 1);
        Assert.Equal(2, whole.Write.Mutations.Count);
        rig.ReplyWrite(1, whole);

        Assert.Null(write.Error);
        Assert.True(write.ToResult().AllApplied);
    }

    [Fact]
    public void KeysOfTwoRegions_AreRefused_AndNothingIsSent()
    {
        var rig = new Rig();
        WriteOperation write = rig.Submit(Batch("a", "z"));

        rig.Run();

        var error = Assert.IsType<KvSeveralRegionsException>(write.Error);
        Assert.False(error.MaybeApplied);
        Assert.Contains("key \"z\" is after region 10", error.Message);
        Assert.Equal(BatchPartOutcome.NotApplied, Assert.Single(write.ToResult().Parts).Outcome);
        rig.ExpectNothing();
    }

    [Fact]
    public void RegionThatWasSplitBeforeItTookTheBatch_IsNoticed()
    {
        var rig = new Rig();
        WriteOperation write = rig.Submit(Batch("a", "h"));

        rig.ReplyError(1, rig.Expect(storeId: 1), SplitAtG());

        Assert.IsType<KvSeveralRegionsException>(write.Error);
        rig.ExpectNothing();
    }

    /// <summary>
    /// The first attempt may have been executed. Sent again in two parts, one of them might be executed and the other
    /// not.
    /// </summary>
    [Fact]
    public void RegionThatWasSplitAfterAnAttemptInDoubt_LeavesItUndetermined()
    {
        var rig = new Rig();
        WriteOperation write = rig.Submit(Batch("a", "h"));
        rig.Expect(storeId: 1);
        rig.Disconnect(1);

        rig.ReplyError(2, rig.ExpectSoon(storeId: 2), SplitAtG());

        Assert.IsType<KvUndeterminedException>(write.Error);
        rig.ExpectNothing();
    }

    private static WriteOperation Batch(string first, string second) =>
        WriteOperation.Batch(new WriteBatch { MustBeAtomic = true }.Put(first, "v").Put(second, "v"));

    private static RegionError SplitAtG()
    {
        var error = new RegionError { EpochNotMatch = new EpochNotMatch() };
        error.EpochNotMatch.CurrentRegions.Add(Messages.Route(10, "", "g", leader: 1, version: 2));
        error.EpochNotMatch.CurrentRegions.Add(Messages.Route(11, "g", "m", leader: 1, version: 2));
        return error;
    }
}
