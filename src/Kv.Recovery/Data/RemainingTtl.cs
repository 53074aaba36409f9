using Kv.Protocol;

namespace Kv.Recovery.Data;

/// <summary>The TTL that gives a copied key its old expiry time.</summary>
internal static class RemainingTtl
{
    /// <summary>The longest TTL seems longer to a clock that is behind the stores' clocks.</summary>
    public static readonly TimeSpan Max = Limits.TimeToLiveMax + TimeSpan.FromDays(1);

    /// <summary>A value whose time is over still replaces the key's earlier one, and then expires at once.</summary>
    public static TimeSpan Capped(TimeSpan left) =>
        TimeSpan.FromTicks(Math.Clamp(left.Ticks, TimeSpan.TicksPerMillisecond, Limits.TimeToLiveMax.Ticks));
}
