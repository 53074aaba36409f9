using Kv.Base;
using Kv.Engine.RocksDb;

namespace Kv.Engine.Tests.Engines;

/// <summary>Two tables of 2,000 rows each, and a range that covers a part of both.</summary>
public sealed class TableRowCountTests : IDisposable
{
    private const int TableRows = 2_000;

    private readonly string _root = Directory.CreateTempSubdirectory("kv-rows-").FullName;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public void TablesThatAreAlike_TellTheKeysOfARangeAcrossThem() =>
        Assert.InRange(Estimate(secondValueBytes: 300, rangeRows: 2_000)!.Value, 1_800UL, 2_200UL);

    [Theory]
    [InlineData(30, 2_000)]
    [InlineData(300, 400)]
    public void TablesThatDiffer_OrReachFarBeyondTheRange_TellNothing(int secondValueBytes, int rangeRows) =>
        Assert.Null(Estimate(secondValueBytes, rangeRows));

    private static byte[] KeyOf(int row) => Bytes.Of($"k{row:D6}");

    private ulong? Estimate(int secondValueBytes, int rangeRows)
    {
        using var engine = RocksDbEngine.Open(
            new RocksDbEngineOptions { Folder = Path.Combine(_root, "engine"), CreateIfMissing = true });
        Ingest(engine, firstRow: 0, valueBytes: 300);
        Ingest(engine, firstRow: TableRows, secondValueBytes);
        return engine.EstimateKeys(KeyOf(TableRows - (rangeRows / 2)), KeyOf(TableRows + (rangeRows / 2)));
    }

    private void Ingest(RocksDbEngine engine, int firstRow, int valueBytes)
    {
        string path = Path.Combine(_root, $"table{firstRow}");
        var random = new DeterministicRandom(1);
        byte[] value = new byte[valueBytes];
        using (IEngineTableWriter writer = engine.NewTableWriter(path))
        {
            for (int row = firstRow; row < firstRow + TableRows; row++)
            {
                random.Fill(value);
                writer.Put(KeyOf(row), value);
            }

            writer.Finish();
        }

        engine.IngestTable(ColumnFamily.Data, path);
    }
}
