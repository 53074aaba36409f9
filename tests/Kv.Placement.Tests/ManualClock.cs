namespace Kv.Placement.Tests;

/// <summary>A clock that stands until it is moved.</summary>
internal sealed class ManualClock : TimeProvider
{
    private static readonly DateTimeOffset Start = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private long _nanoseconds = 1_000_000_000;

    public override long TimestampFrequency => 1_000_000_000;

    public override long GetTimestamp() => _nanoseconds;

    public override DateTimeOffset GetUtcNow() => Start.AddTicks(_nanoseconds / TimeSpan.NanosecondsPerTick);

    public void AdvanceMs(long ms) => _nanoseconds += ms * 1_000_000;
}
