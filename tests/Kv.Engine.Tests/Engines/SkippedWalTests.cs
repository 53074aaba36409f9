using Kv.Base;

namespace Kv.Engine.Tests.Engines;

public sealed class SkippedWalTests : IDisposable
{
    private const long Heavy = 1L << 40;

    private readonly RocksDbHarness _harness = new();

    private IEngine Engine => _harness.Engine;

    public void Dispose() => _harness.Dispose();

    [Fact]
    public void LightWrites_KeepTheWal()
    {
        Assert.Null(Engine.TrySkipWal(1_000));
        Write(1);

        Assert.Equal(1, BatchesAfterAKill());
    }

    [Fact]
    public void Kill_LosesOnlyWhatIsBeyondTheFlushedPosition()
    {
        Write(1);
        Assert.NotNull(Engine.TrySkipWal(Heavy));
        Write(2);

        Assert.True(Engine.FlushedPosition < Engine.TrySkipWal(Heavy));
        Assert.Equal(1, BatchesAfterAKill());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Sync_CoversEarlierWrites_AndTurnsTheWalOn(bool byWrite)
    {
        Assert.NotNull(Engine.TrySkipWal(Heavy));
        Write(1);
        Write(2, sync: byWrite);
        if (!byWrite)
        {
            Engine.SyncWal();
        }

        Write(3);

        Assert.Equal(3, BatchesAfterAKill());
    }

    [Theory]
    [InlineData(ColumnFamily.Data)]
    [InlineData(ColumnFamily.Aux)]
    [InlineData(ColumnFamily.Meta)]
    public void FullMemtableOfAnyFamily_FlushesAllFamiliesAtOneBatch(ColumnFamily filled)
    {
        Assert.NotNull(Engine.TrySkipWal(Heavy));
        var positions = new List<ulong>();
        while (positions.Count == 0 || Engine.FlushedPosition < positions[0])
        {
            Write(positions.Count + 1, filled: filled);
            positions.Add(Engine.TrySkipWal(Heavy)!.Value);
        }

        ulong flushed = Engine.FlushedPosition;

        Assert.InRange(BatchesAfterAKill(), positions.Count(position => position <= flushed), positions.Count);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void BatchWrittenAhead_SurvivesAKill_AndTheOthersStayAPrefix(bool flushes)
    {
        Write(1);
        Assert.NotNull(Engine.TrySkipWal(Heavy));
        for (int number = 2; number <= 4; number++)
        {
            Write(number);
            using IEngineBatch batch = Engine.NewBatch();
            batch.Put(ColumnFamily.Meta, "tick"u8, [(byte)number]);
            Engine.WriteAhead(batch);
            if (flushes && number == 2)
            {
                Engine.Flush();
            }
        }

        Assert.Equal(flushes ? 2 : 1, BatchesAfterAKill());
        Assert.Equal([4], Engine.Get(ColumnFamily.Meta, "tick"u8));
    }

    [Fact]
    public void MakeDurable_CoversEarlierWrites_AndTheWalStaysSkipped()
    {
        Assert.NotNull(Engine.TrySkipWal(Heavy));
        Write(1);

        Engine.MakeDurable();
        Write(2);

        Assert.True(Engine.SkipsWal);
        Assert.Equal(1, BatchesAfterAKill());
    }

    [Theory]
    [InlineData("x", 1)]
    [InlineData("k2", 2)]
    public void Ingest_SurvivesAKill_AndFlushesOnlyIfItOverlapsAMemtable(string key, int keptBatches)
    {
        string path = _harness.NewPath("table");
        using (IEngineTableWriter table = Engine.NewTableWriter(path))
        {
            table.Put(Bytes.Of(key), "ingested"u8);
            table.Finish();
        }

        Write(1);
        Assert.NotNull(Engine.TrySkipWal(Heavy));
        Write(2);
        Engine.IngestTable(ColumnFamily.Data, path);
        Write(3);
        using (IEngineBatch batch = Engine.NewBatch())
        {
            batch.Put(ColumnFamily.Meta, "installed"u8, [1]);
            Engine.WriteAhead(batch);
        }

        Assert.True(Engine.SkipsWal);
        Assert.Equal(keptBatches, BatchesAfterAKill());
        Assert.Equal(Bytes.Of("ingested"), Engine.Get(ColumnFamily.Data, Bytes.Of(key)));
        Assert.Equal([1], Engine.Get(ColumnFamily.Meta, "installed"u8));
    }

    [Fact]
    public void Close_KeepsEverything()
    {
        Assert.NotNull(Engine.TrySkipWal(Heavy));
        Write(1);

        _harness.Restart();

        Assert.Equal(1, BatchesAfterAKill());
    }

    private void Write(int number, bool sync = false, ColumnFamily? filled = null)
    {
        using IEngineBatch batch = Engine.NewBatch();
        foreach (ColumnFamily family in Enum.GetValues<ColumnFamily>())
        {
            batch.Put(family, Bytes.Of($"k{number}"), new byte[family == filled ? 1 << 20 : 1]);
        }

        Engine.Write(batch, sync);
    }

    /// <summary>The same in every family, without a gap.</summary>
    private int BatchesAfterAKill()
    {
        _harness.Kill(new DeterministicRandom(1));
        return Assert.Single(Enum.GetValues<ColumnFamily>().Select(CountOf).Distinct());

        int CountOf(ColumnFamily family) => Enumerable.Range(1, int.MaxValue)
            .TakeWhile(number => Engine.Get(family, Bytes.Of($"k{number}")) is not null).Count();
    }
}
