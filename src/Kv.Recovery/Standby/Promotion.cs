using Kv.Client;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;
using Kv.Recovery.Backup;

namespace Kv.Recovery.Standby;

/// <summary>Makes a standby an ordinary cluster, with the primary's state of one step. It can be run again.</summary>
internal sealed class Promotion(IStandby standby, StandbyOptions options)
{
    /// <summary>A longer one would not fit the pairing.</summary>
    private const int CursorCharsMax = 500_000;

    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(2);

    public Fence Fence { get; } = Fence.ForCommand(standby, options.Process);

    /// <summary>What the operator has said about the primary; null = nothing.</summary>
    public Succession? Succession { get; init; }

    /// <summary>Returns the primary's moment that the cluster now holds.</summary>
    /// <param name="at">No later change is applied; null = all are, unless an interrupted run was given a time.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    public async Task<DateTimeOffset> RunAsync(DateTimeOffset? at, CancellationToken cancellationToken)
    {
        StandbyRole role = await FenceOutServicesAsync(at, cancellationToken);
        await NamePrimaryAsync(role, cancellationToken);
        return await FinishAsync(demotedEpoch: 0, cancellationToken);
    }

    /// <exception cref="RecoveryException">The primary may still be writable, and have later writes.</exception>
    public void RequireNoSwitchover(StandbyState state)
    {
        if (state.Role is { Phase: StandbyPhase.Promoting, Switchover.PrimaryBefore: not null }
            && Succession != Standby.Succession.PrimaryLost)
        {
            throw RecoveryException.Failure($"{state.WhyNotFollowing()}; if the primary is gone, add --primary-lost");
        }
    }

    /// <summary>Gives a detached cluster a term above its primary's, so that clients follow.</summary>
    public async Task TakeChargeAsync(CancellationToken cancellationToken)
    {
        Pairing? pairing = await Pairings.FindAsync(standby, cancellationToken);
        while (pairing is { PromotedRevision: > 0, Demotion: Demotion.None })
        {
            var due = new PairRequest { Pairing = new(pairing) { Demotion = Demotion.Always }, Expected = pairing };
            pairing = (await standby.PairAsync(due, cancellationToken)).Pairing;
        }

        ulong revision = RaisedRevisions.Choose(options.Clock.GetUtcNow(), pairing?.PromotedRevision ?? 0);

        // The next promotion takes its term from the revisions.
        await standby.RaiseRevisionsAsync(revision, cancellationToken);
        await standby.Modes.ChangeAsync(
            static mode => Task.FromResult(StoredMode.Of(mode)), WriteModes.FirstEpochAt(revision), cancellationToken);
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

        await EndRoleAsync(state.Role.ModeBefore ?? StoredMode.Writable, static _ => 0, cancellationToken);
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
        ChangeModeAsync(modes, choose, epochMin: 0, cancellationToken);

    /// <summary>Tells clients that the two clusters are a pair. No promotion depends on it.</summary>
    public async Task NamePrimaryAsync(StandbyRole role, CancellationToken cancellationToken)
    {
        try
        {
            await standby.NamePartnerAsync(role.Primary, cancellationToken);
        }
        catch (KvException cause)
        {
            options.Log($"warning: clients that never saw this site as a standby may not follow: {cause.Message}");
        }
    }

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
    /// <param name="demotedEpoch">See <see cref="Pairing.DemotedEpoch"/>.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    public async Task<DateTimeOffset> FinishAsync(ulong demotedEpoch, CancellationToken cancellationToken)
    {
        DateTimeOffset moment = await ApplyStepsAsync(cancellationToken);
        StandbyState state = await StandbyState.ReadAsync(standby, cancellationToken);
        if (state.Role.Switchover is null)
        {
            await RememberDeletesAsync(cancellationToken);
        }

        // Revisions never return, so that no fencing token or expected revision of the primary matches here.
        ulong highest =
            KvCursor.Parse(state.Sent.Cursor!).Revisions.Within(KeyInterval.All).Max(static one => one.Revision);
        ulong raised = RaisedRevisions.Choose(options.Clock.GetUtcNow(), highest);
        await standby.RaiseRevisionsAsync(raised, cancellationToken);
        if (state.Role.Phase == StandbyPhase.Promoting)
        {
            await SaveAsync(state.Role with { Phase = StandbyPhase.Promoted }, cancellationToken);
        }

        await Fence.CommitAsync([StandbyKeys.Row(StandbyKeys.Raise, value: null)], cancellationToken);
        await Pairings.ChangeAsync(
            standby, state.Role, pairing => NotePromotion(pairing, state, raised, demotedEpoch), cancellationToken);
        await EndRoleAsync(
            StoredMode.Writable,
            mode => state.Role.TakesOver() ? WriteModes.FirstEpochAt(raised) : WriteModes.DetachedEpochOf(mode),
            cancellationToken);
        return moment;
    }

    /// <summary>An earlier run may have made the cluster writable already, so its record stays.</summary>
    private static void NotePromotion(Pairing pairing, StandbyState state, ulong revision, ulong demotedEpoch)
    {
        if (pairing.PromotedRevision != 0)
        {
            return;
        }

        StandbyRole role = state.Role;
        bool hasAllSteps = state.Applied.Number == state.Sent.Number;
        pairing.PromotedRevision = revision;
        pairing.PromotedCursor = hasAllSteps && state.Sent.Cursor!.Length <= CursorCharsMax ? state.Sent.Cursor : "";
        pairing.DemotedEpoch = demotedEpoch;
        pairing.IsDiverged = state.Sent.Halted is not null;
        if (role.Switchover?.PrimaryBefore is not null)
        {
            (pairing.Access, pairing.GrantToken) = (null, "");
        }
        else if (role.TakesOver())
        {
            pairing.Demotion = Demotion.Always;
        }
    }

    private static KvViewRow RowOf(StandbyRole role) => StandbyKeys.Row(StandbyKeys.Role, StandbyRecords.Write(role));

    /// <summary>Lets the way back tell a lost key from one that was deleted here. No promotion depends on it.</summary>
    private async Task RememberDeletesAsync(CancellationToken cancellationToken)
    {
        try
        {
            await standby.RememberDeletesAsync(cancellationToken);
        }
        catch (KvException cause)
        {
            options.Log($"warning: the way back may list more lost writes as conflicts: {cause.Message}");
        }
    }

    private async Task ChangeModeAsync(
        WriteSwitch modes, Func<WriteMode, StoredMode> choose, ulong epochMin, CancellationToken cancellationToken) =>
        await modes.ChangeAsync(
            async current =>
            {
                await Fence.CommitAsync([], cancellationToken);
                return choose(current);
            },
            epochMin, cancellationToken);

    /// <summary>The role goes last, so that an interrupted command can be run again.</summary>
    private async Task EndRoleAsync(
        StoredMode mode, Func<WriteMode, ulong> epochMin, CancellationToken cancellationToken)
    {
        await Fence.DeleteAsync(KvRange.Prefix(StandbyKeys.Steps), cancellationToken);
        WriteMode current = await standby.Modes.FindAsync(cancellationToken);
        await ChangeModeAsync(standby.Modes, _ => mode, epochMin(current), cancellationToken);
        await standby.RecordAsync(new RecordStandbyRequest(), cancellationToken);
        string[] records = [StandbyKeys.Role, StandbyKeys.Sent, StandbyKeys.Applied, StandbyKeys.ApplyFence];
        await Fence.CommitAsync(
            [.. records.Select(static key => StandbyKeys.Row(key, value: null))], cancellationToken);
    }

    /// <summary>One transaction checks that apply has not passed the time, and keeps it from doing so.</summary>
    private async Task<StandbyRole> FenceOutServicesAsync(DateTimeOffset? at, CancellationToken cancellationToken)
    {
        while (true)
        {
            StandbyState state = await StandbyState.ReadAsync(standby, cancellationToken);
            RequireNoSwitchover(state);
            StandbyRole role = state.Role.Phase == StandbyPhase.Promoted
                ? state.Role
                : state.Role with
                {
                    Phase = StandbyPhase.Promoting,
                    At = at ?? state.Role.At,
                    Switchover = null,
                    Succession = Succession ?? state.Role.Succession,
                };
            PromotionPlan.RequirePossible(state, at ?? role.At);
            Condition[] conditions = role.At is null ? [state.SameRole] : [state.SameRole, state.SameApplied];
            if (await TryEnterAsync(role, conditions, cancellationToken))
            {
                return role;
            }
        }
    }
}
