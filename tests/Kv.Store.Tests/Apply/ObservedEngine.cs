using System.Buffers;
using Kv.Engine;

namespace Kv.Store.Tests.Apply;

/// <summary>An engine that lets a test look before each write.</summary>
internal sealed class ObservedEngine(IEngine inner) : IEngine
{
    public Action<IEngineBatch>? OnWrite { get; set; }

    public TableFormat TableFormat => inner.TableFormat;

    public IReadOnlyList<TableDamage> DamagedTables => inner.DamagedTables;

    public void Write(IEngineBatch batch, bool sync)
    {
        OnWrite?.Invoke(batch);
        inner.Write(batch, sync);
    }

    public byte[]? Get(ColumnFamily family, ReadOnlySpan<byte> key) => inner.Get(family, key);

    public bool TryRead<TState>(
        ColumnFamily family, ReadOnlySpan<byte> key, TState state, ReadOnlySpanAction<byte, TState> read) =>
        inner.TryRead(family, key, state, read);

    public CachedRead TryReadCached<TState>(
        ColumnFamily family, ReadOnlySpan<byte> key, TState state, ReadOnlySpanAction<byte, TState> read) =>
        inner.TryReadCached(family, key, state, read);

    public IEngineIterator Iterate(ColumnFamily family, ReadOnlyMemory<byte> start, ReadOnlyMemory<byte>? end) =>
        inner.Iterate(family, start, end);

    public IEngineIterator Walk(ColumnFamily family, ReadOnlyMemory<byte> start, ReadOnlyMemory<byte>? end) =>
        inner.Walk(family, start, end);

    public IEngineSnapshot Snapshot() => inner.Snapshot();

    public IEngineBatch NewBatch() => inner.NewBatch();

    public void SyncWal() => inner.SyncWal();

    public void Flush() => inner.Flush();

    public ulong EstimateBytes(ColumnFamily family, ReadOnlySpan<byte> start, ReadOnlySpan<byte> endOrEmpty) =>
        inner.EstimateBytes(family, start, endOrEmpty);

    public IEngineTableWriter NewTableWriter(string path) => inner.NewTableWriter(path);

    public void IngestTable(ColumnFamily family, string path) => inner.IngestTable(family, path);

    public void DropTable(TableDamage table) => inner.DropTable(table);

    public void Dispose() => inner.Dispose();
}
