using System.Collections.Concurrent;
using Kv.Client;
using Kv.Recovery.Transfer;

namespace Kv.Recovery.Backup;

/// <summary>What reading a backup has found.</summary>
/// <param name="Damage">One entry for each corrupt file; empty = none is.</param>
/// <param name="Contents">Of the rows that were read.</param>
internal sealed record CheckupResult(IReadOnlyList<DamagedBackupException> Damage, BackupContents Contents);

/// <summary>Reads a backup against its checksums, counts and digests, a region for each core at a time.</summary>
internal static class BackupCheckup
{
    /// <summary>Checks the regions that have keys in the range, each as a whole.</summary>
    public static async Task<CheckupResult> RunAsync(
        FinishedBackup backup, KvRange range, TransferCounters counters, CancellationToken cancellationToken)
    {
        BackupRegion[] regions = [.. backup.RegionsIn(range)];
        counters.SetEnd(regions.Sum(static region => region.WholeBytes));
        var damage = new ConcurrentDictionary<string, DamagedBackupException>(StringComparer.Ordinal);
        var contents = new ConcurrentBag<BackupContents>();
        await Parallel.ForEachAsync(regions, cancellationToken, async (region, token) =>
        {
            try
            {
                contents.Add(await CheckAsync(backup, region, counters, token));
            }
            catch (DamagedBackupException e)
            {
                damage.TryAdd(e.File, e);
            }
        });
        return new CheckupResult(
            [.. damage.Values.OrderBy(static one => one.File, StringComparer.Ordinal)],
            contents.Aggregate(default(BackupContents), static (all, one) => all.Plus(one)));
    }

    private static async Task<BackupContents> CheckAsync(
        FinishedBackup backup, BackupRegion region, TransferCounters counters, CancellationToken cancellationToken)
    {
        // The checksums of a full backup already cover all its rows.
        RowDigest? digest = !backup.IsDifferential || region.Whole is null ? null : new RowDigest();
        BackupContents contents = default;
        IAsyncEnumerable<KvViewRow> pointRows = backup.ReadPointAsync(region.Range).Select(row =>
        {
            digest?.Add(row);
            counters.Advance(RowCodec.BytesOf(row));
            return row;
        });
        await foreach (KvViewRow row in backup.Replay(pointRows, region.Range))
        {
            cancellationToken.ThrowIfCancellationRequested();
            contents = contents.Plus(BackupContents.Of(row));
            counters.AddRow(RowCodec.BytesOf(row));
        }

        if (digest is not null && digest.Summary != region.Whole)
        {
            throw new DamagedBackupException(
                BackupFormat.FileName(region.Number),
                $"the file and the base are intact, but together they give {digest.Summary.RowCount} rows that are "
                    + $"not the {region.Whole!.RowCount} rows which the cluster held");
        }

        return contents;
    }
}
