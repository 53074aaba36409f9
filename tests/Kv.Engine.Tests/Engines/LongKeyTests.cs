using System.Text;
using System.Text.RegularExpressions;
using Kv.Engine.RocksDb;

namespace Kv.Engine.Tests.Engines;

/// <summary>RocksDB keeps indexes in memory, so they have to stay small (Memory law).</summary>
public sealed class LongKeyTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("kv-long-keys-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(ColumnFamily.Data)]
    [InlineData(ColumnFamily.Aux)]
    public void KeysWithACommonPrefix_HaveSmallIndexes_AlsoAfterARestart(ColumnFamily family)
    {
        foreach (int count in (int[])[1_100, 100])
        {
            using RocksDbEngine engine = RocksDbEngine.Open(new() { Folder = _folder, CreateIfMissing = true });
            using IEngineBatch batch = engine.NewBatch();
            for (int i = 0; i < count; i++)
            {
                batch.Put(family, Key(i), []);
            }

            engine.Write(batch, sync: false);
            engine.Flush();

            string properties = engine.Property(family, "rocksdb.aggregated-table-properties");
            string indexBytes = Regex.Match(properties, @"index block size[^=]*=(\d+)").Groups[1].Value;
            Assert.InRange(long.Parse(indexBytes, null), 1, 100_000);
        }
    }

    [Theory]
    [InlineData(100, false)]
    [InlineData(1_100, true)]
    public void IngestedKeys_CountAsWrittenOnes(int count, bool areMany)
    {
        string folder = Path.Combine(_folder, "engine");
        string path = Path.Combine(_folder, "received");
        using RocksDbEngine engine = RocksDbEngine.Open(new() { Folder = folder, CreateIfMissing = true });
        using (IEngineTableWriter table = engine.NewTableWriter(path))
        {
            Enumerable.Range(0, count).ToList().ForEach(i => table.Put(Key(i), []));
            table.Finish();
        }

        engine.IngestTable(ColumnFamily.Data, path);

        Assert.Equal(areMany, File.Exists(Path.Combine(folder, "LONG-KEYS")));
    }

    private static byte[] Key(int number) => Encoding.ASCII.GetBytes($"{number:0000}".PadLeft(8_192, 'k'));
}
