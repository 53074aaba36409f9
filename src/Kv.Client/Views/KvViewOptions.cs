namespace Kv.Client;

/// <summary>Options of a view.</summary>
public sealed record KvViewOptions
{
    /// <summary>The default options.</summary>
    public static readonly KvViewOptions Default = new();

    /// <summary>
    /// Gets whether each region is read at its own point in time. Writers then never pause, but data in different
    /// regions may be inconsistent.
    /// </summary>
    public bool PerRegion { get; init; }

    /// <summary>
    /// Gets the longest pause of writers for one attempt to open the view, up to 10 s. Thousands of regions need more
    /// than the default of 500 ms.
    /// </summary>
    public TimeSpan PauseMax { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>
    /// Gets the time after which the view expires, up to 7 days. Until then the stores keep overwritten and deleted
    /// data.
    /// </summary>
    public TimeSpan AgeMax { get; init; } = TimeSpan.FromHours(1);

    /// <inheritdoc cref="Core.OpenViewOperation.OnPause"/>
    internal Action<TimeSpan>? OnPause { get; init; }

    /// <inheritdoc cref="Core.OpenViewOperation.Standby"/>
    internal Protocol.V1.StandbyView? Standby { get; init; }
}
