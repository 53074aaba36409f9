using System.Collections.Concurrent;
using Kv.Client;
using Kv.Ctl.Transfer;

namespace Kv.Ctl.Backup;

/// <summary>What reading a backup has found.</summary>
/// <param name="Damage">One entry for each corrupt file; empty = none is.</param>
/// <param name="SequenceCount">The sequences among the rows that were read.</param>
/// <param name="LeaseCount">The keys with a lease among them.</param>
internal sealed record CheckupResult(IReadOnlyList<DamagedBackupException> Damage, long SequenceCount, long LeaseCount);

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
        long sequenceCount = 0;
        long leaseCount = 0;
        await Parallel.ForEachAsync(regions, cancellationToken, async (region, token) =>
        {
            try
            {
                (long sequences, long leases) = await CheckAsync(backup, region, counters, token);
                Interlocked.Add(ref sequenceCount, sequences);
                Interlocked.Add(ref leaseCount, leases);
            }
            catch (DamagedBackupException e)
            {
                damage.TryAdd(e.File, e);
            }
        });
        return new CheckupResult(
            [.. damage.Values.OrderBy(static one => one.File, StringComparer.Ordinal)], sequenceCount, leaseCount);
    }

    private static async Task<(long Sequences, long Leases)> CheckAsync(
        FinishedBackup backup, BackupRegion region, TransferCounters counters, CancellationToken cancellationToken)
    {
        RowDigest? digest = region.Whole is null ? null : new RowDigest();
        long sequenceCount = 0;
        long leaseCount = 0;
        await foreach (KvViewRow row in backup.ReadRangeAsync(region.Range))
        {
            cancellationToken.ThrowIfCancellationRequested();
            digest?.Add(row);
            sequenceCount += row.Sequence is null ? 0 : 1;
            leaseCount += row.Lease is null ? 0 : 1;
            counters.AddRow(RowCodec.BytesOf(row));
            counters.Advance(RowCodec.BytesOf(row));
        }

        if (digest?.Summary != region.Whole)
        {
            throw new DamagedBackupException(
                BackupFormat.FileName(region.Number),
                $"the file and the base are intact, but together they give {digest!.Summary.RowCount} rows that are "
                    + $"not the {region.Whole!.RowCount} rows which the cluster held");
        }

        return (sequenceCount, leaseCount);
    }
}
