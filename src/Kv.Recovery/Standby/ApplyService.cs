namespace Kv.Recovery.Standby;

/// <summary>Applies each step when its delay has passed, and records the standby's progress for monitoring.</summary>
internal sealed class ApplyService(IStandby standby, StandbyOptions options)
{
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan RecordInterval = TimeSpan.FromSeconds(2);

    private readonly Fence _fence = new(standby, StandbyKeys.ApplyFence, options.Process);

    /// <summary>Applies steps until it is cancelled.</summary>
    /// <param name="delay">Null = that of the last run, so that a forgotten option does not end the delay.</param>
    /// <param name="cancellationToken">Ends the service.</param>
    /// <exception cref="RecoveryException">It must not go on.</exception>
    public Task RunAsync(TimeSpan? delay, CancellationToken cancellationToken) =>
        options.RetryAsync(() => FollowAsync(delay, cancellationToken), cancellationToken);

    private async Task FollowAsync(TimeSpan? delay, CancellationToken cancellationToken)
    {
        StandbyState state = await _fence.TakeAsync(static _ => { }, cancellationToken);
        await standby.Modes.UpgradeStandbyAsync(state.Role.Primary, cancellationToken);
        var steps = new StepApplier(standby, _fence, state, options);
        await steps.SaveAsync(steps.Applied with { Delay = delay ?? steps.Applied.Delay }, cancellationToken);
        await steps.DeleteOldStepsAsync(cancellationToken);
        options.Log($"applying from step {steps.Applied.Number + 1} on, with a delay of {steps.Applied.Delay}");
        var reader = new StepReader(standby, state.Role.Id);
        var patrol = new StepPatrol(standby, reader, options.Clock);
        long lastDue = 0;
        long? recordedAt = null;
        while (true)
        {
            if (lastDue <= steps.Applied.Number)
            {
                lastDue = (await reader.FindDueAsync(steps.Applied, DueUntil(steps.Applied), cancellationToken)).Last;
            }

            if (lastDue > steps.Applied.Number)
            {
                // Monitoring learns at once when the first copy ends.
                recordedAt = steps.Applied.IsWhole ? recordedAt : null;
                await steps.ApplySomeAsync(lastDue, cancellationToken);
            }
            else
            {
                await options.PauseAsync(Look, cancellationToken);
            }

            if (HasPassed(RecordInterval, recordedAt))
            {
                await CheckAsync(steps, patrol, cancellationToken);
                await StandbyState.ReportAsync(standby, options, cancellationToken);
                recordedAt = options.Clock.GetTimestamp();
            }
        }
    }

    /// <summary>Without a delay, the sender's clock does not matter.</summary>
    private DateTimeOffset? DueUntil(AppliedSteps applied) =>
        applied.Delay == TimeSpan.Zero ? null : options.Clock.GetUtcNow() - applied.Delay;

    private bool HasPassed(TimeSpan time, long? since) =>
        since is not { } timestamp || options.Clock.GetElapsedTime(timestamp) >= time;

    private async Task CheckAsync(StepApplier steps, StepPatrol patrol, CancellationToken cancellationToken)
    {
        // An idle service learns here that it has been replaced.
        await _fence.CommitAsync([], cancellationToken);
        StandbyState state = await StandbyState.ReadAsync(standby, cancellationToken);
        if (state.IsHeaderLost)
        {
            throw await steps.NoteLostHeaderAsync(cancellationToken);
        }

        string? obstacle = await patrol.TurnAsync(steps.Applied, state.Sent.Number, cancellationToken);
        if (obstacle != steps.Applied.Obstacle)
        {
            await steps.SaveAsync(steps.Applied with { Obstacle = obstacle }, cancellationToken);
            options.Log(obstacle ?? "all waiting steps can be applied again");
        }
    }
}
