using System.Text;
using Kv.Engine;
using Kv.Engine.Memory;
using Kv.Store.Apply;
using Kv.Testing.Files;

namespace Kv.Store.Tests.Apply;

public sealed class RangeDeleterTests : IDisposable
{
    private readonly MemoryEngine _engine = MemoryEngine.Open(new MemoryEngineDisk(new MemoryFileSystem()));
    private readonly RecordedBatch _batch = new();

    public void Dispose()
    {
        _batch.Dispose();
        _engine.Dispose();
    }

    [Theory]
    [InlineData(0, 1, "")]
    [InlineData(3, 1, "k000 k001 k002")]
    [InlineData(RangeDeleter.RowsMax + 1, 1, "k000..k256\0")]
    [InlineData(3, 200_000, "k000..k002\0")]
    public void Range_IsDeletedAsItsLiveRows(int rowCount, int valueBytes, string expected)
    {
        using IEngineBatch rows = _engine.NewBatch();
        foreach (string key in Enumerable.Range(0, rowCount).Select(static i => $"k{i:D3}").Append("j").Append("l"))
        {
            rows.Put(ColumnFamily.Data, Encoding.ASCII.GetBytes(key), new byte[valueBytes]);
        }

        _engine.Write(rows, sync: false);

        new RangeDeleter(_engine, _batch).Delete(ColumnFamily.Data, [.. "k"u8], [.. "l"u8]);

        Assert.Equal(expected, string.Join(' ', _batch.Deletes));
    }

    [Fact]
    public void ThousandsOfRanges_InOneBatch_AreNotAllRead()
    {
        var deleter = new RangeDeleter(_engine, _batch);
        for (int i = 0; i < 3_000; i++)
        {
            deleter.Delete(ColumnFamily.Data, Encoding.ASCII.GetBytes($"{i}/"), Encoding.ASCII.GetBytes($"{i}0"));
        }

        Assert.Equal("2999/..29990", _batch.Deletes[^1]);
    }

    private sealed class RecordedBatch : IEngineBatch
    {
        public List<string> Deletes { get; } = [];

        public int Count => Deletes.Count;

        public long ByteCount => 0;

        public void Put(ColumnFamily family, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => Assert.Fail("a put");

        public void Delete(ColumnFamily family, ReadOnlySpan<byte> key) => Deletes.Add(Encoding.ASCII.GetString(key));

        public void DeleteRange(ColumnFamily family, ReadOnlySpan<byte> start, ReadOnlySpan<byte> end) =>
            Deletes.Add($"{Encoding.ASCII.GetString(start)}..{Encoding.ASCII.GetString(end)}");

        public void Clear() => Deletes.Clear();

        public void Dispose() => Clear();
    }
}
