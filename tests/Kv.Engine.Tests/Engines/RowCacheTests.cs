using System.Globalization;
using Kv.Engine.RocksDb;
using Kv.Engine.Shortcuts;

namespace Kv.Engine.Tests.Engines;

/// <summary>A cached row is the newest (Cache law).</summary>
public sealed class RowCacheTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("kv-rows-");
    private readonly RocksDbEngine _engine;

    public RowCacheTests() =>
        _engine = RocksDbEngine.Open(new() { Folder = Path.Combine(_folder.FullName, "e"), CreateIfMissing = true });

    private RowCache Rows => _engine.Database.Options.Rows;

    public void Dispose()
    {
        _engine.Dispose();
        _folder.Delete(recursive: true);
    }

    [Theory]
    [InlineData("put", "new")]
    [InlineData("delete", null)]
    [InlineData("range", null)]
    [InlineData("ingest", "new")]
    [InlineData("drop", null)]
    public void EveryKindOfChange_RemovesTheRow(string change, string? expected)
    {
        Put("old");
        Assert.Equal(("old", "old"), (Read(), Cached(Rows, "k")));

        Action apply = change switch
        {
            "put" => () => Put("new"),
            "delete" => () => Write(batch => batch.Delete(ColumnFamily.Data, "k"u8)),
            "range" => () => Write(batch => batch.DeleteRange(ColumnFamily.Data, "a"u8, "z"u8)),
            "ingest" => Ingest,
            _ => Drop,
        };
        apply();

        // This loads the block.
        _engine.Get(ColumnFamily.Data, "k"u8);
        Assert.Equal((expected, expected), (Read(), Cached(Rows, "k")));
    }

    [Fact]
    public void RowOfAnotherFamily_IsNeitherCachedNorMistaken()
    {
        Put("data");
        Write(batch => batch.Put(ColumnFamily.Aux, "k"u8, "aux"u8));

        Assert.Equal(("aux", "data", "aux"), (Read(ColumnFamily.Aux), Read(), Read(ColumnFamily.Aux)));
    }

    [Fact]
    public void RowThatWasReadBeforeOrDuringAChange_IsNotAdded()
    {
        long before = Rows.TakeStamp();
        Put("new");
        Rows.Add("k"u8, "old"u8, before);
        Assert.Null(Cached(Rows, "k"));

        long during = _engine.Database.Shortcuts.ChangeTables(() =>
        {
            Rows.Add("k"u8, "old"u8, Rows.TakeStamp());
            return Rows.TakeStamp();
        });
        Rows.Add("k"u8, "old"u8, during);
        Assert.Null(Cached(Rows, "k"));
    }

    [Fact]
    public async Task ConcurrentReader_NeverLeavesAnOlderRow()
    {
        Task writes = Task.Run(() =>
        {
            for (int number = 0; number < 10_000; number++)
            {
                Put($"{number}");
                Assert.Equal($"{number}", Read());
            }
        });
        while (!writes.IsCompleted)
        {
            Read();
        }

        await writes;
    }

    [Theory]
    [InlineData(0)]
    [InlineData(20_000)]
    public void Ring_ThatIsOverwrittenDuringReads_ReturnsOnlyWholeRows(int bytes)
    {
        using var rows = new RowCache(bytes);
        int hits = 0;
        Parallel.For(0, 3, seed =>
        {
            var random = new Random(seed);
            for (int step = 0; step < 30_000; step++)
            {
                int number = random.Next(50);
                string key = number.ToString(CultureInfo.InvariantCulture);
                string value = new((char)('0' + number), number * number);
                if (Cached(rows, key) is { } cached)
                {
                    Assert.Equal(value, cached);
                    Interlocked.Increment(ref hits);
                }

                rows.Add(Bytes.Of(key), Bytes.Of(value), rows.TakeStamp());
            }
        });

        Assert.NotEqual(0, hits);
    }

    private static string? Cached(RowCache rows, string key)
    {
        string? found = null;
        rows.TryRead(Bytes.Of(key), 0, (value, _) => found = Bytes.Text(value));
        return found;
    }

    private string? Read(ColumnFamily family = ColumnFamily.Data)
    {
        string? found = null;
        _engine.TryReadCached(family, "k"u8, 0, (value, _) => found = Bytes.Text(value));
        return found;
    }

    private void Put(string value) => Write(batch => batch.Put(ColumnFamily.Data, "k"u8, Bytes.Of(value)));

    private void Write(Action<IEngineBatch> fill)
    {
        using IEngineBatch batch = _engine.NewBatch();
        fill(batch);
        _engine.Write(batch, sync: false);
    }

    private void Ingest()
    {
        string path = Path.Combine(_folder.FullName, "table");
        using (IEngineTableWriter writer = _engine.NewTableWriter(path))
        {
            writer.Put("k"u8, "new"u8);
            writer.Finish();
        }

        _engine.IngestTable(ColumnFamily.Data, path);
    }

    private void Drop()
    {
        byte[] key = Bytes.Of("k");
        _engine.Flush();
        _engine.DropTable(new(ColumnFamily.Data, _engine.FindTable(ColumnFamily.Data, key, key), key, key, "a test"));
    }
}
