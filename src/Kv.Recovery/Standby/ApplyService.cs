using Kv.Client;
using Kv.Protocol.V1;

namespace Kv.Ctl.Standby;

/// <summary>Applies each step when its delay has passed, and records the standby's progress for monitoring.</summary>
internal sealed class ApplyService(IStandby standby, StandbyOptions options)
{
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan RecordInterval = TimeSpan.FromSeconds(2);

    private readonly Fence _fence = new(standby, StandbyKeys.ApplyFence, options.Process);
    private StandbyProgress? _recorded;

    /// <summary>Applies steps until it is cancelled.</summary>
    /// <param name="delay">Null = that of the last run, so that a forgotten option does not end the delay.</param>
    /// <param name="cancellationToken">Ends the service.</param>
    /// <exception cref="RecoveryException">It must not go on.</exception>
    public Task RunAsync(TimeSpan? delay, CancellationToken cancellationToken) =>
        options.RetryAsync(() => FollowAsync(delay, cancellationToken), cancellationToken);

    private async Task FollowAsync(TimeSpan? delay, CancellationToken cancellationToken)
    {
        StandbyState state = await _fence.TakeAsync(static _ => { }, cancellationToken);
        var steps = new StepApplier(standby, _fence, state, options);
        await steps.SaveAsync(steps.Applied with { Delay = delay ?? steps.Applied.Delay }, cancellationToken);
        await steps.DeleteOldStepsAsync(cancellationToken);
        options.Log($"applying from step {steps.Applied.Number + 1} on, with a delay of {steps.Applied.Delay}");
        long? recordedAt = null;
        while (true)
        {
            if (await steps.FindNextAsync(cancellationToken) is { } header && IsDue(header, steps.Applied))
            {
                await steps.ApplyAsync(header, cancellationToken);
            }
            else
            {
                await options.PauseAsync(Look, cancellationToken);
            }

            if (recordedAt is not { } last || options.Clock.GetElapsedTime(last) >= RecordInterval)
            {
                recordedAt = options.Clock.GetTimestamp();
                await RecordAsync(steps, cancellationToken);
            }
        }
    }

    /// <summary>The first copy is not delayed, since its chunks would take as much space again as the data.</summary>
    private bool IsDue(StepHeader header, AppliedSteps applied) => applied.IsNextBegun || !applied.IsWhole
        || applied.Delay == TimeSpan.Zero || header.Time + applied.Delay <= options.Clock.GetUtcNow();

    private async Task RecordAsync(StepApplier steps, CancellationToken cancellationToken)
    {
        // An idle service learns here that it has been replaced.
        await _fence.CommitAsync([], cancellationToken);
        StandbyState state = await StandbyState.ReadAsync(standby, cancellationToken);
        if (state.IsHeaderLost)
        {
            throw await steps.NoteLostHeaderAsync(cancellationToken);
        }

        StandbyProgress progress = state.ToProgress();
        try
        {
            if (!progress.Equals(_recorded))
            {
                await standby.RecordAsync(new RecordStandbyRequest { Progress = progress }, cancellationToken);
                _recorded = progress;
            }
        }
        catch (KvException cause)
        {
            options.Log($"the progress is not recorded, so monitoring shows a growing lag: {cause.Message}");
        }
    }
}
