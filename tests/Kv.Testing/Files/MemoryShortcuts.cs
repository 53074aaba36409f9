// Owns the row cache and the gaps of a memory engine. That engine has no tombstones and no clock, so the occasions for
// finding and forgetting gaps are made up here. Invariant: they depend only on the order of calls. Thread-safe.
using System.Buffers;
using Kv.Base;
using Kv.Engine;
using Kv.Engine.Memory;
using Kv.Engine.Shortcuts;

namespace Kv.Testing.Files;

internal sealed class MemoryShortcuts(MemoryEngine engine, ShortcutOptions options) : IMemoryShortcuts
{
    private const int WritesPerStep = 8;

    private readonly Lock _lock = new();

    // A counter could fall into step with a periodic load.
    private readonly DeterministicRandom _occasions = new(1);
    private long _writeCount;
    private long _usedGapCount;

    /// <summary>The cache is left to its finalizer, since a get may still use it when the engine is killed.</summary>
    public EngineShortcuts Shared { get; } = new(new RowCache(options.RowCacheBytes), new EngineGaps());

    public EngineGaps Gaps => Shared.Gaps;

    public ShortcutCounts Counts =>
        new(Shared.Rows.HitCount, Gaps.DeletedCount, Gaps.ScannedCount, Volatile.Read(ref _usedGapCount));

    public IRawIterator Iterate(WalkRange range) => engine.IterateRaw(range.Family, range.Start, range.End);

    public bool SampleWalk() => true;

    public void OnWalked(WalkRange range, long skippedCount, int gapCount) =>
        Interlocked.Add(ref _usedGapCount, gapCount);

    public bool DrawGap()
    {
        lock (_lock)
        {
            return options.GapEvery > 0 && _occasions.Next(options.GapEvery) == 0;
        }
    }

    public void Write(List<MemoryWrite> writes, Action write)
    {
        Shared.Write(new BatchKeys(Encode(writes), DeletedBy(writes)), write, static write => write());
        if (Interlocked.Increment(ref _writeCount) % WritesPerStep == 0)
        {
            Gaps.Step();
        }
    }

    private static byte[] Encode(List<MemoryWrite> writes)
    {
        var records = new ArrayBufferWriter<byte>();
        var writer = new SpanWriter(records);
        foreach (MemoryWrite write in writes)
        {
            writer.WriteByte(write.Kind switch
            {
                MemoryWriteKind.Put => BatchReader.Value,
                MemoryWriteKind.Delete => BatchReader.Deletion,
                MemoryWriteKind.DeleteRange => BatchReader.RangeDeletion,
                _ => throw Invariant.Unreachable(write.Kind),
            });
            writer.WriteVarUInt64((ulong)write.Family);
            writer.WriteBytes(write.Key);
            if (write.Kind != MemoryWriteKind.Delete)
            {
                writer.WriteBytes([]);
            }
        }

        return records.WrittenSpan.ToArray();
    }

    private List<DeletedRange> DeletedBy(List<MemoryWrite> writes) =>
    [
        .. writes.Where(static write => write.Family != ColumnFamily.Meta && write.Kind != MemoryWriteKind.Put)
            .Where(write => write.Kind == MemoryWriteKind.DeleteRange || DrawGap())
            .Select(static write => new DeletedRange(write.Family, write.Key, write.Value ?? [.. write.Key, 0])),
    ];

    private sealed class BatchKeys(byte[] records, List<DeletedRange> deleted) : IRawBatch
    {
        public List<DeletedRange> Deleted => deleted;

        public BatchReader Read(ColumnFamily family) => new(records, (uint)family);
    }
}
