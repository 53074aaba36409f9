using Kv.Base;
using Kv.Client;
using Kv.Recovery.Data;
using Kv.Recovery.Transfer;

namespace Kv.Recovery.Backup.Partial;

/// <summary>The passes of one <see cref="PartialRestore"/>: it plans, checks the rights, and then writes.</summary>
internal sealed class PartialRestoreRunner(
    IKvData data, ConditionalWriter writer, PartialRestoreOptions options, BackupOutput output, TimeProvider clock)
{
    private readonly TransferCounters _counters = new();

    /// <summary>What the user reads after the checks and before the first write; null = nothing.</summary>
    public string? Announcement { get; init; }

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
            _counters.SetEnd(plan.Bytes);
            if (!plan.IsEmpty)
            {
                await PassAsync("checking", restore, writes ? RequireRightsAsync : ProbeAsync, cancellationToken);
            }

            if (Announcement is not null)
            {
                output.Note(Announcement);
            }

            if (writes && !plan.IsEmpty)
            {
                await PassAsync("restoring", restore, writer.WriteAsync, cancellationToken);
            }

            return plan;
        }
        catch (ObjectDisposedException cause) when (target.HasStalled)
        {
            throw ProgressingView.Stalled(cause);
        }
    }

    private Task RequireRightsAsync(IReadOnlyList<RestoreStep> steps, CancellationToken token) =>
        writer.RequireRightsAsync(steps.Select(static step => step.Key), token);

    /// <summary>A dry run also works on a read-only cluster, which checks rights before it rejects a write.</summary>
    private async Task ProbeAsync(IReadOnlyList<RestoreStep> steps, CancellationToken token)
    {
        try
        {
            await RequireRightsAsync(steps, token);
        }
        catch (KvException cause) when (cause.GetBaseException() is KvReadOnlyException)
        {
            // Nothing will be written.
        }
    }

    private Task PassAsync(
        string title, PartialRestore restore, Func<IReadOnlyList<RestoreStep>, CancellationToken, Task> work,
        CancellationToken cancellationToken)
    {
        _counters.Restart();
        return output.ShowAsync(title, _counters, () => restore.ForEachBatchAsync(work, cancellationToken));
    }
}
