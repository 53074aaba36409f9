using Kv.Client.Admin;
using Kv.Recovery.Data;
using Kv.Recovery.Text;
using Kv.Recovery.Transfer;

namespace Kv.Recovery.Backup;

/// <summary>Checks that a verified backup fits a cluster, and has a <see cref="RestoreRunner"/> write it.</summary>
internal sealed class FullRestore(IKvData data, KvAdmin admin, int concurrency, BackupOutput output)
{
    /// <summary>What the user reads after the checks and before the first write; null = nothing.</summary>
    public string? Announcement { get; init; }

    /// <inheritdoc cref="RestoreMark.At"/>
    public DateTimeOffset? At { get; init; }

    /// <summary>Returns the number of keys that were left out because they have expired.</summary>
    public async Task<long> RunAsync(
        FinishedBackup backup, BackupContents contents, long? sequenceAdvance, bool isDryRun,
        CancellationToken cancellationToken)
    {
        var counters = new TransferCounters();
        var runner = new RestoreRunner(data, admin, backup, concurrency, counters, output.Messages) { At = At };
        RestoreMark? unfinished = await runner.CheckAsync(cancellationToken);
        contents.RequireWithin(ClusterDescription.LimitsOf(data));
        if (backup.Manifest.RowCount == 0)
        {
            output.Warn($"{backup.Folder} holds no keys; 'kvctl backup list' shows the other backups");
        }

        long advance = sequenceAdvance ?? unfinished?.SequenceAdvance ?? Protocol.SequenceGap.Default;
        if (sequenceAdvance is null && unfinished is null && contents.SequenceCount > 0)
        {
            output.Note(
                $"the backup has {QuantityText.Of(contents.SequenceCount, "sequence", "sequences")}; each advances by "
                    + $"{advance}, and one that the backup lacks starts at 0");
        }

        // A resumed restore can give no other moment any more.
        if (Announcement is not null && unfinished is null)
        {
            output.Note(Announcement);
        }

        if (!isDryRun)
        {
            await output.ShowAsync("restoring", counters, () => runner.RunAsync(advance, cancellationToken));
        }

        return runner.EndedCount;
    }
}
