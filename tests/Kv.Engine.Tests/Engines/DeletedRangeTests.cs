using Kv.Engine.RocksDb;

namespace Kv.Engine.Tests.Engines;

public sealed class DeletedRangeTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("kv-deleted-");

    private long TableBytes => _folder.EnumerateFiles("*.sst").Sum(file => file.Exists ? file.Length : 0);

    public void Dispose() => _folder.Delete(recursive: true);

    /// <summary>The outcomes of idempotency keys are deleted as a range of aux.</summary>
    [Fact]
    public async Task RangeOfAux_GivesItsSpaceBack_WithoutFurtherWrites()
    {
        using RocksDbEngine engine =
            RocksDbEngine.Open(new() { Folder = _folder.FullName, CreateIfMissing = true, ReclaimBytesMin = 1 });
        using IEngineBatch batch = engine.NewBatch();
        byte[] value = new byte[10_000];
        for (byte key = 0; key < 100; key++)
        {
            new Random(key).NextBytes(value);
            batch.Put(ColumnFamily.Aux, [key], value);
        }

        engine.Write(batch, sync: false);
        engine.Flush();
        Assert.True(TableBytes > 1_000_000);

        batch.Clear();
        batch.DeleteRange(ColumnFamily.Aux, [0], [100]);
        engine.Write(batch, sync: false);

        await Wait.UntilAsync(() => TableBytes < 10_000);
    }
}
