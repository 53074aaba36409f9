// Owns a reference to one immutable state, with the gaps of the same moment. As in RocksDB, a table that is
// dropped later takes its rows out of it, so that simulations show what the Drop law prevents.
using System.Buffers;
using Kv.Base;
using Kv.Engine.Shortcuts;

namespace Kv.Engine.Memory;

internal sealed class MemorySnapshot(MemoryState state, IMemoryDamage? damage, IMemoryShortcuts? shortcuts)
    : IEngineSnapshot
{
    private readonly int _droppedCount = damage?.Dropped.Length ?? 0;
    private MemoryState? _state = state;

    internal ViewGaps Gaps { get; set; }

    private MemoryState State
    {
        get
        {
            MemoryState? current = _state;
            ObjectDisposedException.ThrowIf(current is null, this);
            foreach (TableDamage table in (damage?.Dropped).AsSpan(_droppedCount))
            {
                current = current.Without(table);
            }

            return current;
        }
    }

    public byte[]? Get(ColumnFamily family, ReadOnlySpan<byte> key) => Find(family, key)?.AsSpan().ToArray();

    public bool TryRead<TState>(
        ColumnFamily family, ReadOnlySpan<byte> key, TState state, ReadOnlySpanAction<byte, TState> read) =>
        MemoryReads.TryRead(Find(family, key), state, read);

    public IEngineIterator Iterate(ColumnFamily family, ReadOnlyMemory<byte> start, ReadOnlyMemory<byte>? end)
    {
        Preemption.At("engine.snapshot.iterate");
        var rows = new MemoryIterator(State, damage, family, start, end) { Shortcuts = shortcuts };
        return shortcuts is null
            ? rows
            : GapIterator.Wrap(new(shortcuts, family, start, end.GetValueOrDefault(), WalkKind.Short), rows, Gaps);
    }

    public IEngineIterator Walk(ColumnFamily family, ReadOnlyMemory<byte> start, ReadOnlyMemory<byte>? end) =>
        Iterate(family, start, end);

    public void Dispose() => _state = null;

    private byte[]? Find(ColumnFamily family, ReadOnlySpan<byte> key)
    {
        Preemption.At("engine.get.before");
        return MemoryReads.Find(State, damage, family, key);
    }
}
