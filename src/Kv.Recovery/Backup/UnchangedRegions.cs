using Kv.Client;

namespace Kv.Recovery.Backup;

/// <summary>Finds the regions whose rows are those of a base, so that a differential need not read them.</summary>
internal sealed class UnchangedRegions
{
    private readonly ILookup<string, BackupRegion> _byVersion;

    /// <param name="full">The base.</param>
    /// <param name="earlier">
    /// An earlier differential of that base; null = none. Where it found no change, its versions count too, since a
    /// store that restarts gives new versions to the same rows.
    /// </param>
    public UnchangedRegions(BackupManifest full, BackupManifest? earlier)
    {
        IEnumerable<BackupRegion> regions = full.Regions;
        if (earlier?.Base?.Is(full) == true)
        {
            regions = regions.Concat(earlier.Regions.Where(static region => region.RowCount == 0));
        }

        _byVersion = regions.Where(static region => region is { DataVersion: not null, Whole: not null })
            .ToLookup(static region => region.DataVersion!, StringComparer.Ordinal);
    }

    /// <summary>The base's rows in the region; null = the region may have changed.</summary>
    public RowSummary? Find(BackupRegion region) => region.DataVersion is null
        ? null
        : _byVersion[region.DataVersion].FirstOrDefault(known => HaveSameKeys(known.Range, region.Range))?.Whole;

    private static bool HaveSameKeys(KvRange one, KvRange other) =>
        one.Start.Span.SequenceEqual(other.Start.Span) && one.End.Span.SequenceEqual(other.End.Span);
}
