// Owns which read loop a read goes to. Scans and confirmed reads take turns on the first loops, of which a machine with
// few cores has one: there the answers go out together, and in turn a scan costs a third more CPU time. Multi-gets and
// gets that need the disk take turns on all loops but the first, so that one that waits long does not hold up all.
// Counts go with those, which leaves the first loop free for scans.
// Beyond memory, scans wait for the disk too, and also go with those.
// A read passes over the loops that another region keeps busy with slow reads.
using Kv.Base;
using Kv.Engine;

namespace Kv.Store.Reads;

/// <summary>The read loops of a store.</summary>
internal sealed class ReadLoops
{
    private readonly ReadLoop[] _loops;
    private readonly IEngine _engine;
    private readonly TimeProvider _clock;
    private readonly uint _scanLoops;
    private uint _turn;
    private uint _scanTurn;

    public ReadLoops(IEngine engine, TimeProvider clock, RegionClock regionClock, StoreOptions options)
    {
        Invariant.Require(options.ReadLoops > 0);

        // Slow scans of one region can occupy all loops on which they take turns, so the last is left to the others.
        _scanLoops = (uint)Math.Max(1, Math.Min(options.ScanLoops, options.ReadLoops - 1));
        _engine = engine;
        _clock = clock;
        Skipped = new SkippedRows(clock);
        _loops = new ReadLoop[options.ReadLoops];
        for (int i = 0; i < _loops.Length; i++)
        {
            _loops[i] = new ReadLoop(
                i + 1, engine, clock, regionClock, options, Skipped);
        }
    }

    public IReadOnlyList<Pump> Pumps => _loops;

    public SkippedRows Skipped { get; }

    /// <inheritdoc cref="ReadLoop.SetRaft"/>
    public void SetRaft(Func<ReadRequest, bool> askRaft)
    {
        foreach (ReadLoop loop in _loops)
        {
            loop.SetRaft(askRaft);
        }
    }

    /// <inheritdoc cref="ReadLoop.SetEndDue"/>
    public void SetEndDue(Action<ReadRequest, byte[], ulong> endDue) =>
        Array.ForEach(_loops, loop => loop.SetEndDue(endDue));

    /// <inheritdoc cref="ReadLoop.SetLookAt"/>
    public void SetLookAt(Action<RegionHandle, byte[]> lookAt) =>
        Array.ForEach(_loops, loop => loop.SetLookAt(lookAt));

    /// <summary>A scan or a confirmed read. False = too many wait.</summary>
    public bool TryPost(ReadRequest read) => _engine.ExceedsMemory || read.Scan is { CountsRows: true }
        ? TryPostGet(read)
        : TryPostFrom((int)(Interlocked.Increment(ref _scanTurn) % _scanLoops), read);

    /// <summary>
    /// A multi-get under lease, or a get under lease that was not in memory. False = too many wait.
    /// </summary>
    public bool TryPostGet(ReadRequest read)
    {
        int others = _loops.Length - 1;
        return TryPostFrom(others == 0 ? 0 : 1 + (int)(Interlocked.Increment(ref _turn) % (uint)others), read);
    }

    private bool TryPostFrom(int first, ReadRequest read)
    {
        Instant now = Instant.Now(_clock);
        for (int i = 0; i < _loops.Length; i++)
        {
            ReadLoop loop = _loops[(first + i) % _loops.Length];
            if (!loop.Slow.Delays(read.Region, now))
            {
                return loop.TryPost(read);
            }
        }

        return _loops[first].TryPost(read);
    }
}
