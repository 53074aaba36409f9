using Kv.Protocol.V1;

namespace Kv.Client.Tests;

/// <summary>
/// Stamps for regions whose times are hours apart. A region rejects a stamp that is over an hour ahead, and a rejected
/// retry of a write in doubt is undetermined (Once law), so the first attempt has to carry a stamp that it accepts.
/// </summary>
public sealed class RegionStampTests
{
    private const ulong Minute = 60_000_000;
    private const ulong Hour = 60 * Minute;
    private const ulong Lagging = 100 * Hour;
    private const ulong Ahead = Lagging + (2 * Hour);

    private readonly Rig _rig = new() { RegionTime = Lagging };

    [Fact]
    public void Write_AfterAnotherRegionJumpedAhead_HasAStampThatItsRegionAccepts()
    {
        Write("a", storeId: 1, Lagging);
        Write("z", storeId: 2, Ahead);

        Assert.InRange(Write("a", storeId: 1, Lagging), Lagging, Lagging + Hour);
        Assert.Equal(Ahead, Write("z", storeId: 2, Ahead));
    }

    [Fact]
    public void Transaction_AfterAnotherRegionJumpedAhead_HasAStampNearItsRegionsTime()
    {
        Write("a", storeId: 1, Lagging);
        Write("z", storeId: 2, Ahead);

        _rig.Submit(new Core.CommitOperation([new Mutation { Key = Google.Protobuf.ByteString.CopyFromUtf8("a") }]));

        Assert.InRange(_rig.Expect(storeId: 1).Step.Identity.Stamp, Lagging, Lagging + Hour);
    }

    [Fact]
    public void Write_AfterARejectedStamp_IsNotRejectedAgain()
    {
        Write("z", storeId: 2, Ahead);
        _rig.Put("a");
        _rig.ReplyError(
            1, _rig.Expect(storeId: 1), new RegionError { StampTooOld = new StampTooOld { RegionTime = Lagging } });
        _rig.Expect(storeId: 1);

        Assert.InRange(Write("b", storeId: 1, Lagging), Lagging, Lagging + Hour);
    }

    [Fact]
    public void Write_ToARegionThatWasOnlyIdle_HasTheNewestStamp()
    {
        Write("a", storeId: 1, Lagging);
        _rig.AdvanceMs(2 * 3_600_000);
        Write("z", storeId: 2, Ahead);

        // A read reports the time of the region's last entry.
        Read("a", storeId: 1, Lagging);

        Assert.Equal(Ahead, Write("a", storeId: 1, Ahead));
    }

    [Fact]
    public void Write_AfterAReadShowedThatItsRegionCaughtUp_HasTheNewestStamp()
    {
        Write("a", storeId: 1, Lagging);
        Write("z", storeId: 2, Ahead);

        Read("a", storeId: 1, Ahead);

        Assert.Equal(Ahead, Write("a", storeId: 1, Ahead));
    }

    [Fact]
    public void Write_ToEitherPartOfASplitRegion_HasAStampThatThePartAccepts()
    {
        _rig.RegionTime = Ahead;
        _rig.Routes = [Messages.Route(10, "", "", leader: 1)];
        Write("a", storeId: 1, Lagging);
        _rig.Get("a");
        var split = new RegionError { EpochNotMatch = new EpochNotMatch() };
        split.EpochNotMatch.CurrentRegions.Add(Messages.Route(10, "", "g", leader: 1, version: 2));
        split.EpochNotMatch.CurrentRegions.Add(Messages.Route(11, "g", "", leader: 1, version: 2));
        _rig.ReplyError(1, _rig.Expect(storeId: 1), split);
        _rig.ReplyGet(1, _rig.Expect(storeId: 1), "v");

        Assert.InRange(Write("z", storeId: 1, Lagging), Lagging, Lagging + Hour);
        Assert.InRange(Write("a", storeId: 1, Lagging), Lagging, Lagging + Hour);
    }

    /// <summary>Returns the stamp that the write carried.</summary>
    private ulong Write(string key, ulong storeId, ulong regionTime)
    {
        _rig.Put(key);
        Request request = _rig.Expect(storeId);
        _rig.RegionTime = regionTime;
        _rig.ReplyWrite(storeId, request);
        return request.Write.Identity.Stamp;
    }

    private void Read(string key, ulong storeId, ulong regionTime)
    {
        _rig.Get(key);
        _rig.RegionTime = regionTime;
        _rig.ReplyGet(storeId, _rig.Expect(storeId), "v");
    }
}
