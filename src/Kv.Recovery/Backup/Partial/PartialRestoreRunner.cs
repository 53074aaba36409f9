using Kv.Base;
using Kv.Ctl.Data;
using Kv.Ctl.Transfer;

namespace Kv.Ctl.Backup.Partial;

/// <summary>The passes of one <see cref="PartialRestore"/>: it plans, checks the rights, and then writes.</summary>
internal sealed class PartialRestoreRunner(
    IKvData data, ConditionalWriter writer, PartialRestoreOptions options, BackupOutput output, TimeProvider clock)
{
    private readonly TransferCounters _counters = new();

    /// <summary>The files of the range must have been verified.</summary>
    public async Task<RestorePlan> RunAsync(
        FinishedBackup backup, RestoredRange range, bool writes, CancellationToken cancellationToken)
    {
        ulong clusterId = await ClusterDescription.ReadIdAsync(data, cancellationToken);
        if (backup.Manifest.ClusterId is var source and not 0 && source != clusterId)
        {
            output.Warn($"the backup is of cluster {new ClusterId(source)}, and this is {new ClusterId(clusterId)}");
        }

        await using ProgressingView target = await ProgressingView.OpenAsync(
            data.Client, range.Target, isPerRegion: true, _counters, clock, cancellationToken);
        var restore = new PartialRestore(
            range, target.View, options, ClusterDescription.LimitsOf(data), _counters, clock.GetUtcNow());
        try
        {
            RestorePlan plan =
                await output.ShowAsync("comparing", _counters, () => restore.PlanAsync(cancellationToken));
            _counters.SetEnd(writes ? 2 * plan.Bytes : plan.Bytes);
            if (!plan.IsEmpty)
            {
                await output.ShowAsync(
                    writes ? "restoring" : "checking", _counters, () => WriteAsync(restore, writes, cancellationToken));
            }

            return plan;
        }
        catch (ObjectDisposedException cause) when (target.HasStalled)
        {
            throw ProgressingView.Stalled(cause);
        }
    }

    private async Task WriteAsync(PartialRestore restore, bool writes, CancellationToken cancellationToken)
    {
        await restore.ForEachBatchAsync(
            (steps, token) => writer.RequireRightsAsync(steps.Select(static step => step.Key), token),
            cancellationToken);
        if (writes)
        {
            await restore.ForEachBatchAsync(writer.WriteAsync, cancellationToken);
        }
    }
}
