using Kv.Client;
using Kv.Ctl.Backup;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;

namespace Kv.Ctl.Standby;

/// <summary>Makes a standby an ordinary cluster, with the primary's state of one step. It can be run again.</summary>
internal sealed class Promotion(IStandby standby, StandbyOptions options)
{
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(2);

    public Fence Fence { get; } = Fence.ForCommand(standby, options.Process);

    /// <summary>The operator has confirmed that the primary of an interrupted switchover is gone.</summary>
    public bool IsPrimaryLost { get; init; }

    /// <summary>Returns the primary's moment that the cluster now holds.</summary>
    /// <param name="at">No later change is applied; null = all are, unless an interrupted run was given a time.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    public async Task<DateTimeOffset> RunAsync(DateTimeOffset? at, CancellationToken cancellationToken)
    {
        await FenceOutServicesAsync(at, cancellationToken);
        return await FinishAsync(cancellationToken);
    }

    /// <exception cref="RecoveryException">The primary may still be writable, and have later writes.</exception>
    public void RequireNoSwitchover(StandbyState state)
    {
        if (state.Role is { Phase: StandbyPhase.Promoting, Switchover.PrimaryBefore: not null } && !IsPrimaryLost)
        {
            throw RecoveryException.Failure($"{state.WhyNotFollowing()}; if the primary is gone, add --primary-lost");
        }
    }

    /// <summary>Undoes an init.</summary>
    /// <exception cref="RecoveryException">The cluster's own keys are not whole any more.</exception>
    public async Task CancelInitAsync(CancellationToken cancellationToken)
    {
        StandbyState state;
        do
        {
            state = await StandbyState.ReadAsync(standby, cancellationToken);
            if (state.Role.Switchover is not null)
            {
                throw RecoveryException.Failure(state.WhyNotFollowing()!);
            }

            if (!state.IsUntouched)
            {
                throw RecoveryException.Failure(
                    "apply has begun to replace the cluster's own keys, under this init or an earlier one, so the init "
                        + "cannot be undone; after the first copy, 'kvctl standby promote' makes it an ordinary "
                        + "cluster with the primary's keys");
            }

            // It needs an administrator, which must not turn out half-way.
            await standby.Modes.FindAsync(cancellationToken);
        }
        while (!await TryEnterAsync(
            state.Role with { Phase = StandbyPhase.Cancelled }, [state.SameRole, state.SameApplied],
            cancellationToken));

        await EndRoleAsync(state.Role.ModeBefore ?? StoredMode.Writable, cancellationToken);
    }

    /// <summary>Writes the role, and fences out all other processes. False = a condition does not hold.</summary>
    public async Task<bool> TryEnterAsync(StandbyRole role, Condition[] conditions, CancellationToken cancellationToken)
    {
        KvViewRow[] rows = [RowOf(role), StandbyKeys.Row(StandbyKeys.SendFence, value: null)];
        bool isEntered = await Fence.TryTakeAsync(conditions, rows, cancellationToken);
        await StandbyState.ReportAsync(standby, options, cancellationToken);
        return isEntered;
    }

    public Task SaveAsync(StandbyRole role, CancellationToken cancellationToken) =>
        Fence.CommitAsync([RowOf(role)], cancellationToken);

    /// <summary>
    /// Checks the fencing key after the mode was read. A process that takes over later also reads the mode later, so
    /// its change wins however long this one is delayed (Switchover law).
    /// </summary>
    public Task ChangeModeAsync(
        WriteSwitch modes, Func<WriteMode, StoredMode> choose, CancellationToken cancellationToken) =>
        modes.ChangeAsync(
            async current =>
            {
                await Fence.CommitAsync([], cancellationToken);
                return choose(current);
            },
            cancellationToken);

    /// <summary>Applies the steps up to the role's time, and returns the primary's moment after them.</summary>
    public async Task<DateTimeOffset> ApplyStepsAsync(CancellationToken cancellationToken)
    {
        StandbyState state = await StandbyState.ReadAsync(standby, cancellationToken);
        PromotionPlan plan = await PromotionPlan.MakeAsync(standby, state, state.Role.At, cancellationToken);
        var steps = new StepApplier(standby, Fence, state, options);
        long loggedAt = options.Clock.GetTimestamp();
        while (steps.Applied.Number < plan.Last || !steps.Applied.IsConsistent())
        {
            await steps.ApplySomeAsync(Math.Max(plan.Last, steps.Applied.Number + 1), cancellationToken);
            if (options.Clock.GetElapsedTime(loggedAt) >= ProgressInterval)
            {
                loggedAt = options.Clock.GetTimestamp();
                options.Log(
                    $"applied {steps.Applied.Number - state.Applied.Number} of {plan.Last - state.Applied.Number} "
                        + $"steps, up to {Text.TimeText.Format(steps.Applied.Time)}");
            }
        }

        return plan.Moment;
    }

    /// <summary>All that follows the fencing of the services.</summary>
    public async Task<DateTimeOffset> FinishAsync(CancellationToken cancellationToken)
    {
        DateTimeOffset moment = await ApplyStepsAsync(cancellationToken);
        StandbyState state = await StandbyState.ReadAsync(standby, cancellationToken);
        if (state.Role.Phase == StandbyPhase.Promoting)
        {
            // Revisions never return, so that no fencing token or expected revision of the primary matches here.
            ulong highest =
                KvCursor.Parse(state.Sent.Cursor!).Revisions.Within(KeyInterval.All).Max(static one => one.Revision);
            await standby.RaiseRevisionsAsync(
                RaisedRevisions.Choose(options.Clock.GetUtcNow(), highest), cancellationToken);
            await SaveAsync(state.Role with { Phase = StandbyPhase.Promoted }, cancellationToken);
        }

        await Fence.CommitAsync([StandbyKeys.Row(StandbyKeys.Raise, value: null)], cancellationToken);
        await EndRoleAsync(StoredMode.Writable, cancellationToken);
        return moment;
    }

    private static KvViewRow RowOf(StandbyRole role) => StandbyKeys.Row(StandbyKeys.Role, StandbyRecords.Write(role));

    /// <summary>The role goes last, so that an interrupted command can be run again.</summary>
    private async Task EndRoleAsync(StoredMode mode, CancellationToken cancellationToken)
    {
        await Fence.DeleteAsync(KvRange.Prefix(StandbyKeys.Steps), cancellationToken);
        if (await standby.Modes.FindAsync(cancellationToken) is not null)
        {
            await ChangeModeAsync(standby.Modes, _ => mode, cancellationToken);
        }

        await standby.RecordAsync(new RecordStandbyRequest(), cancellationToken);
        string[] records = [StandbyKeys.Role, StandbyKeys.Sent, StandbyKeys.Applied, StandbyKeys.ApplyFence];
        await Fence.CommitAsync(
            [.. records.Select(static key => StandbyKeys.Row(key, value: null))], cancellationToken);
    }

    /// <summary>One transaction checks that apply has not passed the time, and keeps it from doing so.</summary>
    private async Task FenceOutServicesAsync(DateTimeOffset? at, CancellationToken cancellationToken)
    {
        while (true)
        {
            StandbyState state = await StandbyState.ReadAsync(standby, cancellationToken);
            RequireNoSwitchover(state);
            StandbyRole role = state.Role.Phase == StandbyPhase.Promoted
                ? state.Role
                : state.Role with { Phase = StandbyPhase.Promoting, At = at ?? state.Role.At, Switchover = null };
            PromotionPlan.RequirePossible(state, at ?? role.At);
            Condition[] conditions = role.At is null ? [state.SameRole] : [state.SameRole, state.SameApplied];
            if (await TryEnterAsync(role, conditions, cancellationToken))
            {
                return;
            }
        }
    }
}
