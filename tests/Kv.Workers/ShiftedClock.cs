namespace Kv.Workers;

/// <summary>The clock of a machine whose time is set wrong.</summary>
public sealed class ShiftedClock(TimeSpan offset) : TimeProvider
{
    /// <inheritdoc/>
    public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + offset;
}
