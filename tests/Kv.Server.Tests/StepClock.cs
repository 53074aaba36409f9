namespace Kv.Server.Tests;

/// <summary>A monotonic clock that the test moves.</summary>
internal sealed class StepClock : TimeProvider
{
    public long Seconds { get; set; } = 1;

    public override long TimestampFrequency => 1_000_000_000;

    public override long GetTimestamp() => Seconds * TimestampFrequency;
}
