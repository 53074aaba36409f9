// Owns the distance between the managed heap and its limit (Memory law). The limit counts committed memory, and the
// collector returns free memory only slowly. So after a flood of small objects a large array can fail to fit, although
// most of the heap is free. Near the limit this has the collector compact the heap and return what is free.
using Kv.Base;

namespace Kv.Server.Hosting;

/// <param name="clock">For due times.</param>
/// <param name="usedPart">The committed memory, as a part of the limit.</param>
/// <param name="compact">Stops all threads while it runs.</param>
internal sealed class HeapCompactor(TimeProvider clock, Func<double> usedPart, Action compact) : Pump
{
    private const double CompactedFromPart = 0.75;
    private const double WatchedFromPart = 0.25;
    private const int WatchMs = 100;
    private const int IdleMs = 1_000;

    /// <summary>The time after a compaction is so many times as long as it took.</summary>
    private const int PauseTimes = 10;

    private Instant _next = Instant.Now(clock).PlusMs(IdleMs);
    private double _partAfterCompaction;

    public override string Name => "heap";

    public override Instant NextDue => _next;

    public static HeapCompactor OfProcess(TimeProvider clock) => new(
        clock, UsedPart, static () => GC.Collect(2, GCCollectionMode.Aggressive, blocking: true, compacting: true));

    public override bool RunOnce()
    {
        Instant began = Instant.Now(clock);
        if (began < _next)
        {
            return false;
        }

        double part = usedPart();
        _next = began.PlusMs(part < WatchedFromPart ? IdleMs : WatchMs);

        // A heap that is full of live objects is compacted again only when it has used a third of what was left.
        _partAfterCompaction = Math.Min(_partAfterCompaction, part);
        if (part > Math.Max(CompactedFromPart, _partAfterCompaction + ((1 - _partAfterCompaction) / 3)))
        {
            compact();
            _partAfterCompaction = usedPart();
            _next = _next.PlusMs(Instant.Now(clock).MsSince(began) * PauseTimes);
        }

        return false;
    }

    private static double UsedPart()
    {
        GCMemoryInfo heap = GC.GetGCMemoryInfo();
        return (double)heap.TotalCommittedBytes / heap.TotalAvailableMemoryBytes;
    }
}
