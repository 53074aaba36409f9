using System.Runtime.CompilerServices;
using Kv.Client;
using Kv.Recovery.Transfer;

namespace Kv.Recovery.Backup;

/// <summary>Copies the regions of a view into files: all rows, or those that differ from a base. Thread-safe.</summary>
internal sealed class RegionCopier(
    BackupWriter writer, FinishedBackup? fullBackup, UnchangedRegions? unchanged, RateLimit rate,
    TransferCounters counters)
{
    /// <summary>Rows wait for the rate limit when they have so many bytes together.</summary>
    private const int BytesPerWait = 64 * 1024;

    public async Task<BackupRegion> CopyAsync(
        KvView view, KvViewRegion region, int number, CancellationToken cancellationToken)
    {
        var described = new BackupRegion
        {
            Number = number,
            Start = region.Range.Start.Memory.ToArray(),
            End = region.Range.End.Memory.ToArray(),
            Revision = region.Revision,
            Time = region.RegionTime,
            DataVersion = region.DataVersion,
        };
        using RegionFileWriter file = writer.Open(described);
        if (unchanged?.Find(described) is { } ofBase)
        {
            return file.Finish() with { Whole = ofBase };
        }

        var digest = new RowDigest();
        IAsyncEnumerable<KvViewRow> rows = ReadAsync(view, region, cancellationToken);
        if (fullBackup is null)
        {
            await foreach (KvViewRow row in rows)
            {
                digest.Add(row);
                file.Add(row);
            }

            return file.Finish() with { Whole = digest.Summary };
        }

        // The base is read by keys: its regions may have been split or merged since.
        await foreach (RowPair pair in RowDiff.PairAsync(fullBackup.ReadAsBaseAsync(region.Range), rows))
        {
            cancellationToken.ThrowIfCancellationRequested();
            if (!RowDiff.IsEmpty(pair.New))
            {
                digest.Add(pair.New);
            }

            if (!RowDiff.AreEqual(pair.Old, pair.New))
            {
                file.Add(pair.New);
            }
        }

        return file.Finish() with { Whole = digest.Summary };
    }

    private async IAsyncEnumerable<KvViewRow> ReadAsync(
        KvView view,
        KvViewRegion region,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        long waiting = 0;
        await foreach (KvViewRow row in view.ReadRowsAsync(region.Range, cancellationToken))
        {
            // A sequence that was reset to 0 is the same as none.
            if (RowDiff.IsEmpty(row))
            {
                continue;
            }

            yield return LeasedRows.AsDataUnlessLock(row, region.RegionTime);
            counters.AddRow(RowCodec.BytesOf(row));
            waiting += RowCodec.BytesOf(row);
            if (waiting >= BytesPerWait)
            {
                counters.MoveTo(counters.Bytes);
                await rate.TakeAsync(waiting, cancellationToken);
                waiting = 0;
            }
        }
    }
}
