namespace Kv.Client;

/// <summary>A region as it was when the view was opened.</summary>
/// <param name="Id">The region's id.</param>
/// <param name="Range">The region's keys within the view.</param>
/// <param name="Revision">The region's revision; no key had a higher one.</param>
/// <param name="RegionTime">The region's time, by which its keys expire.</param>
public sealed record KvViewRegion(ulong Id, KvRange Range, ulong Revision, DateTimeOffset RegionTime)
{
    /// <summary>The same version and range in two views mean the same rows (View law); null = not known.</summary>
    internal string? DataVersion { get; init; }
}
