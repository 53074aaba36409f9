namespace Kv.Recovery.Backup.Schedule;

/// <summary>The base of the next differential.</summary>
/// <param name="Full">The full backup.</param>
/// <param name="Earlier">The newest differential of that base; null = there is none.</param>
internal sealed record BaseChoice(CatalogEntry Full, BackupManifest? Earlier)
{
    private static readonly TimeSpan AgeMax = TimeSpan.FromDays(1);

    /// <summary>A full backup is due once a differential has more than this part of its base's size.</summary>
    private const int SizeDivisor = 4;

    /// <summary>Null = a full backup is due.</summary>
    /// <param name="scheduled">The scheduled backups of the directory.</param>
    /// <param name="clusterId">The cluster to back up.</param>
    /// <param name="now">By this machine's clock.</param>
    public static BaseChoice? Find(IEnumerable<CatalogEntry> scheduled, ulong clusterId, DateTimeOffset now)
    {
        CatalogEntry[] own =
        [
            .. scheduled.Where(entry => entry is { Fault: null, Manifest: { Range: null } manifest }
                    && manifest.ClusterId == clusterId && manifest.Time <= now)
                .OrderBy(static entry => entry.Manifest!.Time),
        ];
        if (own.LastOrDefault(static entry => entry.Manifest!.Base is null) is not { Manifest: { } full } newest
            || now - full.Time >= AgeMax)
        {
            return null;
        }

        BackupManifest? earlier = own.LastOrDefault(entry => entry.Manifest!.Base?.Is(full) == true)?.Manifest;
        bool isTooLarge = earlier is not null && earlier.FileBytes * SizeDivisor > full.FileBytes;
        return isTooLarge ? null : new BaseChoice(newest, earlier);
    }
}
