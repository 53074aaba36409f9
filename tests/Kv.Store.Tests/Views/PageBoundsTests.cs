using Kv.Engine;
using Kv.Engine.Memory;
using Kv.Protocol;
using Kv.Store.Reads;
using Kv.Testing.Files;

namespace Kv.Store.Tests.Views;

public sealed class PageBoundsTests
{
    [Theory]
    [InlineData(3, 1, 0)]
    [InlineData(10, 1, 3)]
    [InlineData(250, 1, 64)]
    [InlineData(250, 2_048, 4)]
    public void Bounds_FollowEachFullPage_UpToTheirCountAndSize(int rowCount, int keyBytes, int boundCount)
    {
        using var engine = MemoryEngine.Open(new MemoryEngineDisk(new MemoryFileSystem()));
        using IEngineBatch batch = engine.NewBatch();
        for (byte row = 0; row < rowCount; row++)
        {
            byte[] key = [row, .. new byte[keyBytes - 1]];
            batch.Put(ColumnFamily.Data, KeySpace.ToInternal(key), new byte[3_000 - keyBytes]);
        }

        engine.Write(batch, sync: false);
        using IEngineIterator rows =
            engine.Iterate(ColumnFamily.Data, KeySpace.ToInternal([]), KeySpace.EndToInternal([]));

        Assert.Equal(
            Enumerable.Range(1, boundCount).Select(static page => (byte)(3 * page)),
            PageBounds.Find(rows, askedBytes: 9_000, Limits.Default).Select(static bound => bound.EndKey[0]));
    }
}
