using Kv.Client;
using Kv.Client.Admin;
using Kv.Engine.Files;
using Kv.Protocol;
using Kv.Recovery.Data;
using Kv.Recovery.Text;
using Kv.Recovery.Transfer;

namespace Kv.Recovery.Backup;

internal sealed record TakenBackup(string Folder, BackupManifest Manifest, int ReadRegionCount, TimeSpan Duration);

/// <summary>Checks and describes a cluster, and has a <see cref="BackupRunner"/> copy its rows.</summary>
internal sealed class ClusterBackup(IKvData data, KvAdmin admin, BackupOutput output, TimeProvider clock)
{
    /// <summary>Records the time of a verified backup in its cluster.</summary>
    public static async Task RecordAsync(KvAdmin admin, BackupManifest manifest, CancellationToken cancellationToken)
    {
        // A date in the future would make an old backup count as one of now. One of its two clocks may be right.
        DateTimeOffset time = manifest.Date;
        if (FutureDates.IsFuture(time, TimeProvider.System.GetUtcNow()))
        {
            time = new[] { manifest.Time, manifest.RegionTime }.Min();
        }

        var request = new Protocol.V1.RecordBackupRequest
        {
            ClusterId = manifest.ClusterId,
            UnixMs = (ulong)TimeText.RoundUpToMs(time).ToUnixTimeMilliseconds(),
        };
        await admin.RecordBackupAsync(request, cancellationToken);
    }

    public async Task<TakenBackup> TakeAsync(BackupOptions options, CancellationToken cancellationToken)
    {
        long start = clock.GetTimestamp();
        await RestoreMark.RequireNoneAsync(data.Client, cancellationToken);
        if (await data.Client.ExistsAsync(Standby.StandbyKeys.Role, options: null, cancellationToken))
        {
            throw RecoveryException.Failure(
                "the cluster is a standby, which may show half of a step; back up its primary");
        }

        Protocol.V1.Site? site = await ClusterDescription.FindSiteAsync(data, cancellationToken);
        if (!WriteModes.HasOwnWrites(site?.Mode))
        {
            output.Warn($"the backup has the old data of a former primary: {WriteModes.WhyReadOnly(site!.Mode)}");
        }

        var counters = new TransferCounters();
        Task<BackupManifest> describing = ClusterDescription.ReadAsync(admin, cancellationToken);
        counters.SetEnd(await ClusterDescription.EstimateBytesAsync(admin, cancellationToken));
        BackupManifest described = await describing with
        {
            Term = WriteModes.TermOf(site?.Mode),
            Partners = [.. site?.PartnerIds ?? []],
        };
        BackupManifest manifest = await CopyAsync(options, described, counters, cancellationToken);
        int readCount = manifest.Regions.Count(region => options.Unchanged?.Find(region) is null);
        return new TakenBackup(options.Folder, manifest, readCount, clock.GetElapsedTime(start));
    }

    /// <summary>Saves the keys of a range as a backup of their own, and verifies it.</summary>
    public async Task<BackupManifest> SaveRangeAsync(
        BackupOptions options, KvRange range, CancellationToken cancellationToken)
    {
        BackupManifest described = ClusterDescription.Empty() with
        {
            IsClosed = await ClusterDescription.IsClosedAsync(admin, cancellationToken),
            ClusterId = await ClusterDescription.ReadIdAsync(data, cancellationToken),
            Range = range,
        };
        BackupManifest manifest = await CopyAsync(options, described, new TransferCounters(), cancellationToken);
        CheckupResult saved = await new BackupVerifier(output).RequireWholeAsync(
            FinishedBackup.Open(new ReadOnlyFileSystem(), options.Folder), KvRange.All, cancellationToken);
        if (saved.Contents.LeaseCount > 0)
        {
            output.Warn(
                $"the range has {QuantityText.Of(saved.Contents.LeaseCount, "lock", "locks")}, which a restore into a "
                    + "live cluster skips");
        }

        return manifest;
    }

    private Task<BackupManifest> CopyAsync(
        BackupOptions options, BackupManifest described, TransferCounters counters, CancellationToken cancellationToken)
    {
        var runner = new BackupRunner(data, options, counters, output.Messages, clock);
        return output.ShowAsync("backing up", counters, () => runner.RunAsync(described, cancellationToken));
    }
}
