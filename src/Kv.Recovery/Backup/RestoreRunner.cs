using Kv.Base;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Recovery.Data;
using Kv.Recovery.Text;
using Kv.Recovery.Transfer;

namespace Kv.Recovery.Backup;

/// <summary>
/// Brings a backup into an empty cluster: revisions raised, regions cut, rows written, and all of it compared. Until
/// then a <see cref="RestoreMark"/> stands in the cluster; with it an interrupted restore goes on. One run each.
/// </summary>
internal sealed class RestoreRunner(
    IKvData data, KvAdmin admin, FinishedBackup backup, int concurrency, TransferCounters counters,
    TextWriter messages)
{
    /// <summary>So many stores hold each region, by default.</summary>
    private const int StoresPerRegion = 3;

    private readonly IKvClient _client = data.Client;
    private readonly RestoreTarget _target = new(data, admin, backup.Manifest, messages);
    private readonly ByteWindow _line = WriteWindow.NewLine();
    private readonly RestoredRows _rows = new(data.Client, TimeProvider.System);
    private (RestoreMark? Mark, ulong Revision)? _found;

    /// <inheritdoc cref="RestoreMark.At"/>
    public DateTimeOffset? At { get; init; }

    /// <summary>Values that were left out because their time was over.</summary>
    public long EndedCount => _rows.EndedCount;

    /// <summary>Checks that the backup could be restored now. Returns what an earlier run has left.</summary>
    /// <exception cref="RecoveryException">The cluster holds something else.</exception>
    public async Task<RestoreMark?> CheckAsync(CancellationToken cancellationToken) =>
        (_found = await FindAsync(cancellationToken)).Value.Mark;

    /// <exception cref="RecoveryException">The cluster holds something else, or what it holds in the end is not what
    /// the backup says.</exception>
    public async Task RunAsync(long sequenceAdvance, CancellationToken cancellationToken)
    {
        (RestoreMark? found, ulong revision) = _found ?? await FindAsync(cancellationToken);
        RestoreMark mark = found?.For(backup.Manifest)
            ?? RestoreMark.New(backup.Manifest, _target.ChooseRevision(TimeProvider.System.GetUtcNow())) with
            {
                At = At,
            };
        using RestoreClaim claim = await RestoreClaim.TakeAsync(
            _client, mark.AdvancedBy(sequenceAdvance), revision, cancellationToken);
        Task<Protocol.V1.ClusterStatusResponse> status = admin.ClusterStatusAsync(cancellationToken).AsTask();
        await Task.WhenAll(_target.PrepareAsync(claim.Revision, cancellationToken), status);
        counters.SetEnd(2 * backup.Manifest.Bytes);
        await RestoreRegionsAsync(claim, (await status).Stores.Count, cancellationToken);
        await claim.EndAsync(cancellationToken);
    }

    /// <summary>What an earlier run has left, with its revision; null and 0 = nothing.</summary>
    private async Task<(RestoreMark? Mark, ulong Revision)> FindAsync(CancellationToken cancellationToken)
    {
        ValueWithRevision? found = await _client.GetWithRevisionAsync(
            ByteText.ToBytes(RestoreMark.Key), options: null, cancellationToken);
        if (found is not { } value)
        {
            await _target.RequireEmptyAsync(cancellationToken);
            return (null, 0);
        }

        var mark = RestoreMark.Parse(value.Value);
        return mark.Backup == backup.Manifest.Id
            ? (mark, value.Revision)
            : throw RecoveryException.Failure(
                $"the cluster holds a part of another backup, {mark.Backup}; finish that restore with its own "
                    + $"directory{(mark.At is null ? "" : " and --at")}, or restore into a new cluster");
    }

    /// <summary>Most blocks make one entry of the raft log.</summary>
    private async IAsyncEnumerable<IReadOnlyList<KvViewRow>> InBlocksAsync(IAsyncEnumerable<KvViewRow> rows)
    {
        const int RowOverheadBytes = 8;
        Protocol.Limits limits = KvClient.Inside(_client)!.Limits;
        int bytesMax = Math.Min(BackupFormat.BlockBytesTarget, limits.BatchBytesMax);
        var block = new List<KvViewRow>();
        int blockBytes = 0;
        await foreach (KvViewRow row in rows)
        {
            int rowBytes = RowCodec.BytesOf(row) + RowOverheadBytes;
            if (block.Count == limits.BatchCountMax || (block.Count > 0 && blockBytes + rowBytes > bytesMax))
            {
                yield return block;
                block = [];
                blockBytes = 0;
            }

            block.Add(row);
            blockBytes += rowBytes;
        }

        if (block.Count > 0)
        {
            yield return block;
        }
    }

    /// <summary>The rows as the cluster is to hold them.</summary>
    private IAsyncEnumerable<KvViewRow> RowsOfAsync(BackupRegion region, RestoreClaim claim) =>
        backup.ReadRangeAsync(region.Range).Select(stored => LeasedRows.AsDataUnlessLock(stored, region.Time) switch
        {
            { Sequence: { } next } row => row with { Sequence = Protocol.SequenceGap.Add(next, claim.SequenceAdvance) },
            var row => row,
        });

    /// <summary>
    /// Writes in key order, and only as many regions at a time as the stores can take side by side. A store that gets
    /// the rows of several regions mixed has to compact them again and again. A region is compared while the next one
    /// is written, because its rows are then still in memory on both sides.
    /// </summary>
    private async Task RestoreRegionsAsync(RestoreClaim claim, int storeCount, CancellationToken cancellationToken)
    {
        using var writers = new SemaphoreSlim(Math.Max(1, storeCount / StoresPerRegion));
        await Parallel.ForEachAsync(
            Enumerable.Range(0, backup.Manifest.Regions.Count),
            new ParallelOptions { MaxDegreeOfParallelism = concurrency, CancellationToken = cancellationToken },
            async (region, token) =>
            {
                await writers.WaitAsync(token);
                try
                {
                    await WriteAsync(region, claim, token);
                }
                finally
                {
                    writers.Release();
                }

                await CompareAsync(region, claim, token);
            });
    }

    private async Task WriteAsync(int number, RestoreClaim claim, CancellationToken cancellationToken)
    {
        BackupRegion region = backup.Manifest.Regions[number];
        if (claim.IsWritten(number))
        {
            counters.Advance(region.WholeBytes);
            return;
        }

        await using var writes = new WriteWindow(_line, TimeProvider.System);
        await foreach (IReadOnlyList<KvViewRow> block in InBlocksAsync(RowsOfAsync(region, claim)))
        {
            await claim.ConfirmAsync(cancellationToken);
            int bytes = block.Sum(RowCodec.BytesOf);
            await writes.AddAsync(CountAsync(_rows.WriteAsync(block, cancellationToken), block.Count, bytes), bytes);
        }

        await writes.DrainAsync();
        await claim.SetWrittenAsync(number, isWritten: true, cancellationToken);
    }

    private async Task CountAsync(Task write, int rowCount, int bytes)
    {
        await write;
        counters.AddRows(rowCount, bytes);
        counters.Advance(bytes);
    }

    private async Task CompareAsync(int number, RestoreClaim claim, CancellationToken cancellationToken)
    {
        BackupRegion region = backup.Manifest.Regions[number];
        string? difference = await RestoreComparison.FindDifferenceAsync(
            _client, region.Range, RowsOfAsync(region, claim), cancellationToken);
        if (difference is not null)
        {
            await claim.SetWrittenAsync(number, isWritten: false, cancellationToken);
            throw RecoveryException.Failure($"the restored data differs from the backup: {difference}");
        }

        counters.Advance(region.WholeBytes);
    }
}
