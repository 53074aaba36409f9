using Kv.Base;
using Kv.Ctl.Backup;
using Kv.Ctl.Backup.Partial;
using Kv.Ctl.Data;
using Kv.Ctl.Output;
using Kv.Ctl.Text;
using Kv.Ctl.Transfer;

namespace Kv.Ctl.Commands;

/// <summary>The form of <c>kvctl restore</c> that writes some keys into a live cluster.</summary>
internal sealed class PartialRestoreCommand(
    CommandContext context, FinishedBackup backup, PartialRestoreOptions options)
{
    private readonly TimeProvider _clock = TimeProvider.System;
    private readonly TransferCounters _counters = new();

    /// <param name="isDryRun">Only counts.</param>
    /// <param name="isConfirmed">The user has agreed to changes and deletes.</param>
    /// <param name="cancellationToken">Ends the restore.</param>
    public async Task<int> RunAsync(bool isDryRun, bool isConfirmed, CancellationToken cancellationToken)
    {
        var range = new RestoredRange(backup, options.Prefix, options.To) { IncludesLocks = options.IncludesLocks };

        // A truncated file would read as "delete the rest".
        await BackupCommands.RequireWholeAsync(context, backup, range.Source, cancellationToken);
        await using IKvData data = await context.OpenDataAsync(BackupCommands.Patience, cancellationToken);
        ulong clusterId = await BackupCommands.ClusterIdAsync(data, cancellationToken);
        if (backup.Manifest.ClusterId is var source and not 0 && source != clusterId)
        {
            context.Warn($"the backup is of cluster {new ClusterId(source)}, and this is {new ClusterId(clusterId)}");
        }

        await using ProgressingView target = await ProgressingView.OpenAsync(
            data.Client, range.Target, isPerRegion: true, _counters, _clock, cancellationToken);
        var restore = new PartialRestore(
            range, target.View, options, BackupCommands.LimitsOf(data), _counters, _clock.GetUtcNow());
        var writer = new ConditionalWriter(data.Client, _clock);
        try
        {
            RestorePlan plan = await ShowAsync("comparing", () => restore.PlanAsync(cancellationToken));
            bool needsConfirmation = options.Mode == RestoreMode.Replace && !isConfirmed && !isDryRun;
            bool writes = !isDryRun && !needsConfirmation;
            _counters.SetEnd(writes ? 2 * plan.Bytes : plan.Bytes);
            if (!plan.IsEmpty)
            {
                await ShowAsync(
                    writes ? "restoring" : "checking", () => WriteAsync(restore, writer, writes, cancellationToken));
            }

            context.Print(BackupReports.Partial(backup, plan, writer, isDone: writes && writer.ConflictCount == 0));
            return Conclude(plan, writer, needsConfirmation);
        }
        catch (ObjectDisposedException cause) when (target.HasStalled)
        {
            throw ProgressingView.Stalled(cause);
        }
    }

    private static async Task<bool> WriteAsync(
        PartialRestore restore, ConditionalWriter writer, bool writes, CancellationToken cancellationToken)
    {
        await restore.ForEachBatchAsync(
            (steps, token) => writer.RequireRightsAsync(steps.Select(static step => step.Key), token),
            cancellationToken);
        if (writes)
        {
            await restore.ForEachBatchAsync(writer.WriteAsync, cancellationToken);
        }

        return true;
    }

    private int Conclude(RestorePlan plan, ConditionalWriter writer, bool needsConfirmation)
    {
        if (plan.SavedCount == 0)
        {
            context.Warn("the backup holds no keys with this prefix");
        }

        if (needsConfirmation)
        {
            throw CtlException.Usage("--replace changes and deletes keys: check the counts, then add --yes");
        }

        if (plan.SkippedLocks.Count > 0 && !options.IncludesLocks)
        {
            context.Warn(
                $"skipped {QuantityText.Of(plan.Count(ValueStep.SkipLeased), "lock", "locks")}, such as "
                    + $"{ByteText.Format(plan.SkippedLocks[0])}; if they are data, add --include-locks");
        }

        if (writer.ConflictCount > 0)
        {
            throw CtlException.Failure(
                $"another client wrote {QuantityText.Of(writer.ConflictCount, "key", "keys")} during the restore, "
                    + "which the restore has skipped; all other keys are restored. Stop that client, and run the "
                    + "command again");
        }

        return ExitCode.Success;
    }

    private Task<T> ShowAsync<T>(string title, Func<Task<T>> work) => TransferDisplay.RunAsync(
        title, _counters, context.Environment.Error, context.Environment.IsErrorTerminal, _clock, work);
}
