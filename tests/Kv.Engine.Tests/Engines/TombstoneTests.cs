using Kv.Engine.RocksDb;

namespace Kv.Engine.Tests.Engines;

public sealed class TombstoneTests : IDisposable
{
    private const int Keys = 20_000;

    private readonly string _folder = Directory.CreateTempSubdirectory("kv-engine-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task MostKeysAreDeletedOneByOne_TheirSpaceComesBackWithoutFurtherWrites()
    {
        OptionalTool.Require(RocksDbLibrary.TryLoad(out string? reason), reason);
        using var engine = RocksDbEngine.Open(
            new RocksDbEngineOptions { Folder = _folder, CreateIfMissing = true, TombstoneFlushDelay = TimeSpan.Zero });
        var random = new Random(1);
        byte[] value = new byte[100];
        using IEngineBatch batch = engine.NewBatch();
        for (int i = 0; i < Keys; i++)
        {
            random.NextBytes(value);
            batch.Put(ColumnFamily.Data, Key(i), value);
        }

        engine.Write(batch, sync: false);
        engine.Flush();
        ulong before = engine.EstimateBytes(ColumnFamily.Data, Key(0), Key(Keys));

        batch.Clear();
        foreach (int i in Enumerable.Range(0, Keys).Where(static i => i % 50 != 0))
        {
            batch.Delete(ColumnFamily.Data, Key(i));
        }

        engine.Write(batch, sync: false);

        await Wait.UntilAsync(() => engine.EstimateBytes(ColumnFamily.Data, Key(0), Key(Keys)) < before / 10);
        Assert.NotNull(engine.Get(ColumnFamily.Data, Key(50)));
    }

    private static byte[] Key(int i) => System.Text.Encoding.ASCII.GetBytes($"k{i:D6}");
}
