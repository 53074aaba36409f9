using Kv.Base;

namespace Kv.Store.Regions;

/// <summary>
/// The time a leader writes into entries: wall time read once at start, compared with that of other stores, and moved
/// by the monotonic clock, so that a wall clock that is wrong, or is set later, has no effect on data (Region time). In
/// microseconds since 1970. Any thread may read it; the raft loop compares.
/// </summary>
internal sealed class RegionClock
{
    /// <summary>Closer than this, clocks agree: heartbeats take their time, and nobody's clock is exact.</summary>
    private const long AgreeMicroseconds = 1_000_000;

    private readonly TimeProvider _clock;
    private readonly ulong _wallAtStart;
    private readonly Instant _start;
    private readonly Dictionary<StoreId, long> _ahead = [];
    private long _correction;
    private ulong _putForwardTo;

    public RegionClock(TimeProvider clock)
    {
        _clock = clock;
        _start = Instant.Now(clock);
        _wallAtStart = (ulong)((clock.GetUtcNow() - DateTimeOffset.UnixEpoch).Ticks / TimeSpan.TicksPerMicrosecond);
    }

    /// <summary>Nothing that <see cref="Compare"/> is told changes it any more.</summary>
    public bool IsCompared { get; private set; }

    public ulong Now() => _wallAtStart
        + (ulong)(((Instant.Now(_clock).Nanoseconds - _start.Nanoseconds) / 1000) + Volatile.Read(ref _correction));

    /// <summary>
    /// What the clock showed when it was last put forward; 0 = never. Asked for after <see cref="Now()"/>, it tells of
    /// whatever that has jumped over.
    /// </summary>
    public ulong PutForwardTo => Volatile.Read(ref _putForwardTo);

    /// <summary>
    /// Region time as a leader of the region would write it now. Where it is ahead of this clock, because an earlier
    /// leader's was, it moves at half the speed until the clock has caught up: what ends by it ends a little late, and
    /// never early.
    /// </summary>
    public ulong Now(RegionHandle region)
    {
        ulong now = Now();
        ulong known = region.RegionTime;
        if (known <= now)
        {
            return now;
        }

        // Every caller replaces the mark. So one that has paused after reading the clock starts again, and cannot move
        // a time forward that others have used meanwhile.
        while (true)
        {
            TimeMark? seen = region.Ahead;
            Instant at = Instant.Now(_clock);
            TimeMark mark = seen?.TimeAt(at) >= known ? seen with { } : new TimeMark(known, at);
            if (region.TryReplaceAhead(seen, mark))
            {
                return mark.TimeAt(at);
            }
        }
    }

    /// <summary>
    /// What another store's clock shows now. Once more than half of all stores agree, with this one or without it, the
    /// clock goes by them from then on.
    /// </summary>
    /// <param name="store">The other store.</param>
    /// <param name="shows">Its region clock; 0 = it told none.</param>
    /// <param name="others">How many other stores there are.</param>
    /// <returns>By how many microseconds this clock was put forward, or back if negative; 0 = it was not.</returns>
    public long Compare(StoreId store, ulong shows, int others)
    {
        if (IsCompared || shows == 0)
        {
            return 0;
        }

        // Those who agree are more than half of all, so that the one in the middle of the heard is among them.
        _ahead[store] = (long)(shows - Now());
        long[] sorted = [.. _ahead.Values.Append(0).Order()];
        long middle = sorted[sorted.Length / 2];
        if (sorted.Count(other => Math.Abs(other - middle) <= AgreeMicroseconds) * 2 <= others + 1)
        {
            return 0;
        }

        IsCompared = true;
        _ahead.Clear();
        if (Math.Abs(middle) <= AgreeMicroseconds)
        {
            return 0;
        }

        if (middle > 0)
        {
            Volatile.Write(ref _putForwardTo, Now() + (ulong)middle);
        }

        Volatile.Write(ref _correction, middle);
        return middle;
    }
}

/// <summary>A region's time was this when it was seen to be ahead of the store's clock.</summary>
internal sealed record TimeMark(ulong RegionTime, Instant At)
{
    /// <summary>At half speed.</summary>
    public ulong TimeAt(Instant later) => RegionTime + (ulong)((later.Nanoseconds - At.Nanoseconds) / 2_000);
}
