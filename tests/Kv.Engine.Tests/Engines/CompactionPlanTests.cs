using Kv.Engine.RocksDb;

namespace Kv.Engine.Tests.Engines;

public sealed class CompactionPlanTests
{
    private const long Mebi = 1 << 20;

    /// <summary>All rules ask for work: 1 MiB of aux, 96 of level 0, 200 for skips, and blob files of 32.</summary>
    private static readonly CompactionFacts Busy = new()
    {
        FreeBytes = long.MaxValue,
        ReclaimBytesMin = 16 * Mebi,
        Shape = new LevelShape(8 * Mebi, Level0Files: 8, Level0SlowdownFiles: 34, BaseLevelBytes: 64 * Mebi),
        DataBytes = 1_000 * Mebi,
        Level0Files = 4,
        Level0Looks = 1_000_000,
        AuxBytes = Mebi,
        Skips = (Count: 10_000_000, RangeBytes: 64 * Mebi),
        Blobs = (Count: 10, Bytes: 320 * Mebi, GarbageBytes: 160 * Mebi),
    };

    [Theory]
    [InlineData(0, false, false, false, 0)]
    [InlineData(5, true, false, false, 0)]
    [InlineData(200, true, false, false, 0.15)]
    [InlineData(400, true, false, false, 0.35)]
    [InlineData(1_280, false, false, false, 1)]
    [InlineData(1_700, true, true, false, 1)]
    [InlineData(2_500, true, true, true, 1)]
    public void AllWork_SharesAQuarterOfTheFreeSpace(long freeMebi, bool aux, bool level0, bool skips, double blobs) =>
        Assert.Equal(
            new CompactionPlan(level0, aux, skips, blobs),
            CompactionPlan.Next(Busy with { FreeBytes = freeMebi * Mebi }));

    [Fact]
    public void WorkThatIsNotEarned_DoesNotStart() => Assert.Equal(default, CompactionPlan.Next(Busy with
    {
        Level0Looks = 100_000,
        AuxBytes = 3 * Mebi,
        Skips = (1_000_000, 64 * Mebi),
        Blobs = (10, 320 * Mebi, 100 * Mebi),
    }));

    [Theory]
    [InlineData(true, true, 4, true)]
    [InlineData(true, true, 3, false)]
    [InlineData(true, false, 4, false)]
    [InlineData(false, true, 4, false)]
    public void Level0WithoutReaders_IsCompactedInALargeStoreAtRest(bool rests, bool isLarge, int files, bool compacts)
    {
        CompactionFacts facts =
            Busy with { Level0Looks = 0, IsResting = rests, ExceedsMemory = isLarge, Level0Files = files };

        Assert.Equal(compacts, CompactionPlan.Next(facts).Level0);
    }

    [Theory]
    [InlineData(10, 11, true)]
    [InlineData(10, 10, false)]
    [InlineData(9_000, 513, true)]
    public void Range_NeedsRoomForWhatStaysOfOnePart(long live, long free, bool hasRoom) => Assert.Equal(
        hasRoom, CompactionPlan.HasRoomForRange([Table(6, 1, 9, live + 5)], new([4], [5], 5), [], 512, free));

    [Theory]
    [InlineData(600, false)]
    [InlineData(900, true)]
    public void Range_BelowAWideTable_NeedsRoomForAllThatItOverlaps(long free, bool hasRoom)
    {
        LiveTable[] tables =
            [Table(0, 1, 6, 1), Table(6, 1, 2, 300), Table(6, 3, 4, 300), Table(6, 5, 6, 300), Table(6, 7, 8, 300)];

        Assert.Equal(hasRoom, CompactionPlan.HasRoomForRange(tables, new([3], [4], 100), [], 512, free));
    }

    [Fact]
    public void Range_BelowSeveralLevels_NeedsRoomForOneLevelAtATime()
    {
        LiveTable[] tables =
        [
            Table(0, 1, 8, 1), Table(5, 1, 4, 50), Table(5, 5, 8, 50),
            Table(6, 1, 2, 300), Table(6, 3, 4, 300), Table(6, 5, 6, 300), Table(6, 7, 8, 300),
        ];

        Assert.True(CompactionPlan.HasRoomForRange(tables, new([3], [4], 100), [], 512, freeBytes: 700));
    }

    [Theory]
    [InlineData(300, false)]
    [InlineData(302, true)]
    public void Range_BesideOtherDeletedOnes_NeedsNoRoomForThose(long free, bool hasRoom)
    {
        LiveTable[] tables = [Table(0, 1, 6, 1), Table(6, 1, 2, 300), Table(6, 3, 4, 300), Table(6, 5, 6, 300)];
        DeadRange[] others = [new([1], [3], 300), new([1], [3], 300), new([7], [9], 300)];

        Assert.Equal(hasRoom, CompactionPlan.HasRoomForRange(tables, new([3], [5], 300), others, 512, free));
    }

    private static LiveTable Table(int level, byte first, byte last, long bytes) =>
        new("data", "file", level, bytes, [first], [last], RowCount: 1);
}
