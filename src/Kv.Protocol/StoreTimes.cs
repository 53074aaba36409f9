namespace Kv.Protocol;

/// <summary>The periods that stores and placement both count on. Related timers are derived from these.</summary>
public static class StoreTimes
{
    /// <summary>A store reports to placement this often.</summary>
    public const int ReportMs = 1_000;

    /// <summary>A store without heartbeats for this long is unreachable.</summary>
    public const int SilenceMs = 1_000;

    /// <summary>Placement knows the size of a region at least this recently.</summary>
    public const int RefreshMs = 15 * ReportMs;

    /// <summary>A store or link has to be well for this long before leaders return to it.</summary>
    public const int RecoveryMs = 15_000;
}
