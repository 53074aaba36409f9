using Kv.Engine;
using Kv.Engine.Files;
using Kv.Protocol;
using Kv.Store.Regions;

namespace Kv.Store.Tests.Snapshots;

/// <summary>A disk that fails a snapshot on its way costs that snapshot: no store stops, nothing is left.</summary>
public sealed class SnapshotFaultTests
{
    public static TheoryData<string, ulong> Faults => new()
    {
        { SyncSites.SnapshotWrite, 1 },
        { SyncSites.FileCreate, 1 },
        { SyncSites.FileRead, 1 },
        { SyncSites.SnapshotWrite, 2 },
        { SyncSites.SnapshotSync, 2 },
        { SyncSites.SnapshotFolderSync, 2 },
        { SyncSites.FileCreate, 2 },
        { SyncSites.FileRead, 2 },
    };

    [Fact]
    public void EverySite_HasACase() =>
        Assert.Empty(SyncSites.Snapshots.Except(Faults.Select(row => row.Data.Item1)));

    [Theory]
    [MemberData(nameof(Faults))]
    public void DiskFailsOnce_SnapshotIsGivenUpAndTheNextArrives(string site, ulong store)
    {
        using var rig = new SnapshotRig();
        RegionDescriptor region = rig.Region(2, "d", "m");
        RegionHandle source = rig[1].Add(region, index: 900, keys: 300);
        rig[store].Files.Faults.Arm(new SiteFault(site, "EIO", After: 0, Times: 1));
        rig[1].Send(source, to: 2);
        rig.PassUntil(() => rig[1].Sent.Count > 0);
        Assert.False(rig[1].Sent[0].Ok);
        Assert.Equal((0, 0), (rig[1].CountFiles(), rig[2].CountFiles()));
        rig[1].Send(source, to: 2);
        rig.PassUntil(() => rig[1].Sent.Count > 1);

        Assert.True(rig[1].Sent[1].Ok);
        Assert.Equal(rig[1].Hash(region), rig[2].Hash(region));
    }

    [Fact]
    public void NoRoomAtTheReceiver_IsRefusedBeforeItComes()
    {
        using var rig = new SnapshotRig(configure: options => options with { SnapshotGiveUpMs = 5_000 });
        RegionHandle source = rig[1].Add(rig.Region(2, "d", "m"), index: 900, keys: 300);
        long used = long.MaxValue - 1;
        rig[2].Files.CapacityBytes = used;
        used -= rig[2].Files.FreeBytes("/");
        rig[2].Files.CapacityBytes = used + 15_000;
        rig[1].Send(source, to: 2);
        rig.PassUntil(() => rig[1].Sent.Count > 0);

        Assert.False(rig[1].Sent[0].Ok);
        Assert.Equal(0, rig[2].CountFiles());
        Assert.Equal(0, rig[2].Loop.Numbers.ReceivedBytes);
        Assert.InRange(rig.Chunks.Max(chunk => (int)chunk.Offset + chunk.Data.Length), 1, 64);
    }

    [Fact]
    public void Level0OfTheReceiverIsFull_ItComesAfterTheCompaction()
    {
        using var rig = new SnapshotRig();
        RegionHandle source = rig[1].Add(rig.Region(2, "d", "m"), index: 900, keys: 300);
        rig[2].EngineDisk.Backlog = new EngineBacklog(EngineBacklog.PressureMax, BacklogCause.Level0);
        rig[1].Send(source, to: 2);
        rig.Pass(10_000);
        Assert.Equal(0, rig[2].Loop.Numbers.ReceivedBytes);

        rig[2].EngineDisk.Backlog = EngineBacklog.None;
        rig.PassUntil(() => rig[1].Sent.Count > 0);

        Assert.True(rig[1].Sent[0].Ok);
    }

    [Fact]
    public void DiskIsFullWhenItIsInstalled_ItIsOnceThereIsRoom()
    {
        using var rig = new SnapshotRig();
        RegionDescriptor region = rig.Region(2, "d", "m");
        rig[2].Decide = snapshot =>
        {
            rig[2].Files.CapacityBytes = 0;
            rig[2].Install(snapshot);
        };
        rig[1].Send(rig[1].Add(region, index: 900, keys: 300), to: 2);
        rig.PassUntil(() => rig[2].Received.Count > 0);
        rig.Pass(5_000);
        Assert.Empty(rig[2].Installed);

        rig[2].Files.CapacityBytes = long.MaxValue - 1;
        rig[2].Loop.IngestAgain(Assert.Single(rig[2].NotIngested));
        rig.PassUntil(() => rig[2].Installed.Count > 0, msMax: 1_000);
        Assert.Equal(rig[1].Hash(region), rig[2].Hash(region));
    }
}
