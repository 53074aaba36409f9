using Kv.Protocol;

namespace Kv.Ctl.Data;

/// <summary>The TTL that gives a copied key its old expiry time.</summary>
internal static class RemainingTtl
{
    /// <summary>The longest TTL seems longer to a clock that is behind the stores' clocks.</summary>
    public static readonly TimeSpan Max = Limits.TimeToLiveMax + TimeSpan.FromDays(1);

    public static TimeSpan Capped(TimeSpan left) => left < Limits.TimeToLiveMax ? left : Limits.TimeToLiveMax;
}
