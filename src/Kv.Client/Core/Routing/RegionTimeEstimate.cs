// Owns the client's estimate of one region's time, and the stamp that follows from it (Once law). Any stamp is safe as
// long as every retry keeps it; the estimate only decides how often a region rejects one.
using Kv.Base;

namespace Kv.Client.Core;

/// <summary>A region's time relative to the client's monotonic clock. The default value is "unknown".</summary>
internal readonly record struct RegionTimeEstimate
{
    /// <summary>
    /// A region rejects stamps that are more than an hour ahead of its time. Half of that leaves a margin for a region
    /// whose time advances more slowly than the client's clock.
    /// </summary>
    public const long LeadMicrosecondsMax = 30L * 60 * 1_000_000;

    private readonly long? _offsetMicroseconds;

    private RegionTimeEstimate(long? offsetMicroseconds) => _offsetMicroseconds = offsetMicroseconds;

    /// <summary>From the response to a write: its entry carries the leader's current time.</summary>
    public static RegionTimeEstimate Of(ulong regionTime, Instant now) =>
        new(regionTime == 0 ? null : (long)regionTime - Microseconds(now));

    /// <summary>A merged region takes the greater time, so the estimate does too.</summary>
    public static RegionTimeEstimate Later(RegionTimeEstimate a, RegionTimeEstimate b) =>
        a._offsetMicroseconds is null || a._offsetMicroseconds < b._offsetMicroseconds ? b : a;

    /// <summary>
    /// Any other response carries the time of the region's last entry, which may be old. It can only show that the
    /// region is further than estimated, as after the election of a leader whose clock is ahead.
    /// </summary>
    public RegionTimeEstimate AtLeast(ulong regionTime, Instant now) =>
        _offsetMicroseconds is null ? this : Later(this, Of(regionTime, now));

    /// <summary>The newest time seen in any region, capped for a region that lags far behind it.</summary>
    public ulong Stamp(ulong newestRegionTime, Instant now) => _offsetMicroseconds is { } offset
        ? Math.Min(newestRegionTime, (ulong)(Microseconds(now) + offset + LeadMicrosecondsMax))
        : newestRegionTime;

    private static long Microseconds(Instant instant) => instant.Nanoseconds / 1_000;
}
