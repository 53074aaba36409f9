using Kv.Base;
using Kv.Protocol.Raft.V1;
using Kv.Store.Disk;

namespace Kv.Store.Tests.Disks;

/// <summary>When a store calls its disk crowded, paused, tight or full.</summary>
public sealed class DiskRoomTests
{
    private const long Mebi = 1 << 20;

    private static readonly StoreOptions Marks = StoreOptions.Default with
    {
        DiskTightBytes = 16 * Mebi,
        DiskCompactionBytesMax = 64 * Mebi,
        DiskCrowdedBytes = 100 * Mebi,
        DiskFullAfterMs = 3_000,
    };

    private readonly DiskRoom _room = new();
    private Instant _now = Instant.FromMs(1_000);

    /// <summary>The mark is nine eighths of 100, or of nine eighths of 16 and one and a half compactions.</summary>
    [Theory]
    [InlineData(1_000, 0, 858)]
    [InlineData(120, 10, 7)]
    [InlineData(150, 40, 18)]
    [InlineData(130, 50, 5)]
    [InlineData(60, 0, -52)]
    [InlineData(100, 500, -41)]
    public void SpareBytes_AreTheDataWithWhichItWouldNotStayCrowded(int free, int data, int spare)
    {
        Look(free, data);
        Assert.Equal(spare, _room.Picture.SpareBytes / Mebi);
    }

    [Theory]
    [InlineData(1_000, 0)]
    [InlineData(105, 10)]
    [InlineData(150, 40)]
    public void MarginBytes_EndAtTheLowMark(int free, int data)
    {
        Look(free, data);
        int most = (int)((_room.Picture.SpareBytes + _room.Picture.MarginBytes) / Mebi);

        Look(free - most, data + most);
        Assert.Equal(DiskState.Roomy, _room.Picture.State);
        Look(free - most - 1, data + most + 1);
        Assert.Equal(DiskState.Crowded, _room.Picture.State);
    }

    [Theory]
    [InlineData(200, 32, DiskState.Roomy)]
    [InlineData(99, 32, DiskState.Crowded)]
    [InlineData(65, 32, DiskState.Crowded)]
    [InlineData(63, 32, DiskState.Full)] // 16 to go on, 32 for a compaction of everything, 16 for what others send
    [InlineData(113, 500, DiskState.Crowded)]
    [InlineData(111, 500, DiskState.Full)] // no compaction takes more than 64
    [InlineData(15, 0, DiskState.Full)]
    public void State_FollowsFreeSpaceAndWhatACompactionNeeds(int free, int data, DiskState expected)
    {
        Look(free, data);
        Look(free, data, afterMs: 3_000);
        Assert.Equal(expected, _room.Picture.State);
    }

    [Theory]
    [InlineData(10, 80)]
    [InlineData(100, 116)]
    public void Level0Compaction_LargerThanUsual_GetsItsSpace(int compaction, int needed)
    {
        _room.Look(_now, Marks, 200 * Mebi, 500 * Mebi, new StoreId(1), [], [], compaction * Mebi);

        Assert.Equal(needed * Mebi, _room.Picture.NeededBytes);
    }

    /// <summary>A compaction takes space and gives it back: nobody is told that the disk is full.</summary>
    [Fact]
    public void ShortOfRoomForAMoment_WritesWait_AndNothingIsFull()
    {
        Look(70, data: 32);
        Look(20, data: 32);
        Assert.Equal((DiskState.Crowded, true), (_room.Picture.State, _room.Picture.IsPaused));
        Look(20, data: 32, afterMs: 2_900);
        Assert.True(_room.Picture.IsPaused);
        Look(70, data: 32);
        Assert.Equal((DiskState.Crowded, false), (_room.Picture.State, _room.Picture.IsPaused));

        // The time begins anew.
        Look(20, data: 32, afterMs: 2_000);
        Assert.NotEqual(DiskState.Full, _room.Picture.State);
    }

    /// <summary>Else writes would wait for ever, and nobody would hear why.</summary>
    [Fact]
    public void ShortOfRoomMostOfTheTime_IsFull()
    {
        Look(70, data: 32);
        for (int i = 0; i < 5; i++)
        {
            Look(60, data: 32, afterMs: 100);
            Look(65, data: 32, afterMs: 900);
        }

        Look(60, data: 32, afterMs: 100);
        Assert.Equal(DiskState.Full, _room.Picture.State);
    }

    [Fact]
    public void LessThanLogAndEngineNeed_TakesNoMoreFromOthersAtOnce()
    {
        Look(60, data: 32);
        Assert.True(_room.Picture.FreeBytes >= _room.Picture.NeededBytes);
        Look(47, data: 32);
        Assert.True(_room.Picture.FreeBytes < _room.Picture.NeededBytes);
        Assert.True(_room.Picture.IsPaused);
    }

    [Fact]
    public void FullStore_GoesOnOnlyWithSomeMoreRoomThanItWasFullAt()
    {
        Look(15, data: 32);
        Look(15, data: 32, afterMs: 3_000);
        Look(71, data: 32);
        Assert.Equal(DiskState.Full, _room.Picture.State);
        Look(73, data: 32);
        Assert.Equal(DiskState.Crowded, _room.Picture.State);
        Assert.True(_room.Picture.IsClear);
    }

    private void Look(int free, int data, int afterMs = 100)
    {
        _now = _now.PlusMs(afterMs);
        _room.Look(_now, Marks, free * Mebi, data * Mebi, new StoreId(1), [], []);
    }
}
