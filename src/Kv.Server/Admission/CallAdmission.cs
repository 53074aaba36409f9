using Kv.Protocol;
using Kv.Server.Access;
using Kv.Store;
using Kv.Store.Sharing;

namespace Kv.Server.Admission;

/// <summary>What the calls of one port are admitted by.</summary>
/// <param name="Shares">The store's.</param>
/// <param name="Slow">The store's.</param>
/// <param name="Limits">Of requests.</param>
internal sealed record CallAdmission(Shares Shares, SlowClients Slow, Limits Limits)
{
    /// <summary>For a port that shares nothing with a store.</summary>
    public static CallAdmission WithDefaults() =>
        For(new Shares(StoreOptions.Default, TimeProvider.System), Limits.Default);

    /// <summary>Once for each store: its slow clients give way when its memory is short.</summary>
    public static CallAdmission For(Shares shares, Limits limits)
    {
        var slow = new SlowClients(shares.Memory, TimeProvider.System);
        shares.Memory.OnShortage = slow.OnShortage;
        return new CallAdmission(shares, slow, limits);
    }

    /// <summary>The store's.</summary>
    public CpuTurns Turns { get; } = CpuTurns.OnThreadPool();

    /// <summary>Null = the port's callers are stores, whose calls are all urgent.</summary>
    public Callers? Callers { get; init; }

    /// <summary>The connections with a request in progress; null = they are not shared out.</summary>
    public FairPool? Connections { get; init; }
}
