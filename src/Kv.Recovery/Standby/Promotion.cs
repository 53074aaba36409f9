using Kv.Client;
using Kv.Ctl.Backup;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;

namespace Kv.Ctl.Standby;

/// <summary>Makes a standby an ordinary cluster, with the primary's state of one step. It can be run again.</summary>
internal sealed class Promotion(IStandby standby, StandbyOptions options)
{
    /// <summary>The time of the last applied step is printed in whole seconds, and rounded up.</summary>
    private static readonly TimeSpan Rounding = TimeSpan.FromSeconds(2);

    private readonly Fence _fence = new(standby, StandbyKeys.ApplyFence, options.Process);

    /// <exception cref="RecoveryException">The standby has no state of that time.</exception>
    public static void RequirePossible(StandbyState state, DateTimeOffset? at)
    {
        if (state.Role.Phase == StandbyPhase.Cancelled)
        {
            throw StandbyState.Unfinished(state.Role.Phase);
        }

        if (state.EarliestAt is not { } earliest)
        {
            throw RecoveryException.Failure(
                "the standby's first copy is not finished, so it holds no state that the primary ever had; "
                    + (state.IsUntouched
                        ? "'kvctl standby cancel' makes it an ordinary cluster with its own keys again"
                        : "let 'kvctl standby send' finish it, or restore a backup into a new cluster"));
        }

        if (at < earliest)
        {
            throw RecoveryException.Failure(
                "the standby has already applied later changes: its earliest time is "
                    + $"{Text.TimeText.Format(earliest)}; only the delay of 'kvctl standby apply' keeps earlier ones");
        }

        if (state.IsStuck && !(state.Applied.IsConsistent() && (at ?? state.Role.At) <= earliest + Rounding))
        {
            throw RecoveryException.Failure(state.WhyHalted()!);
        }
    }

    /// <summary>Returns the primary's moment that the cluster now holds.</summary>
    /// <param name="at">No later change is applied; null = all are, unless an interrupted run was given a time.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    public async Task<DateTimeOffset> RunAsync(DateTimeOffset? at, CancellationToken cancellationToken)
    {
        StandbyState state = await FenceOutServicesAsync(at, cancellationToken);
        if (state.Role.Phase == StandbyPhase.Promoting)
        {
            state = await ApplyLastStepsAsync(state, cancellationToken);
        }

        await _fence.CommitAsync([StandbyKeys.Row(StandbyKeys.Raise, value: null)], cancellationToken);
        await DeleteRecordsAsync(cancellationToken);
        DateTimeOffset moment = state.Applied.Number == state.Sent.Number ? state.Sent.CurrentAt : state.Applied.Time;
        return moment > state.Role.At ? state.Role.At.Value : moment;
    }

    /// <summary>Undoes an init.</summary>
    /// <exception cref="RecoveryException">The cluster's own keys are not whole any more.</exception>
    public async Task CancelInitAsync(CancellationToken cancellationToken)
    {
        StandbyState state;
        do
        {
            state = await StandbyState.ReadAsync(standby, cancellationToken);
            if (!state.IsUntouched)
            {
                throw RecoveryException.Failure(
                    "apply has begun to replace the cluster's own keys, so the init cannot be undone; after the first "
                        + "copy, 'kvctl standby promote' makes it an ordinary cluster with the primary's keys");
            }
        }
        while (!await TryEnterAsync(
            state.Role with { Phase = StandbyPhase.Cancelled }, [state.SameRole, state.SameApplied],
            cancellationToken));

        await DeleteRecordsAsync(cancellationToken);
    }

    /// <summary>Gives up an interrupted promotion, so that further steps can be sent.</summary>
    public async Task FollowAgainAsync(CancellationToken cancellationToken)
    {
        StandbyState state;
        do
        {
            state = await StandbyState.ReadAsync(standby, cancellationToken);
        }
        while (state.Role.Phase == StandbyPhase.Promoting && !await TryEnterAsync(
            state.Role with { Phase = StandbyPhase.Following, At = null }, [state.SameRole], cancellationToken));
    }

    /// <summary>Writes the role, and fences out all other processes. False = a condition does not hold.</summary>
    private Task<bool> TryEnterAsync(StandbyRole role, Condition[] conditions, CancellationToken cancellationToken) =>
        _fence.TryTakeAsync(
            conditions,
            [
                StandbyKeys.Row(StandbyKeys.Role, StandbyRecords.Write(role)),
                StandbyKeys.Row(StandbyKeys.SendFence, value: null),
            ],
            cancellationToken);

    private async Task DeleteRecordsAsync(CancellationToken cancellationToken)
    {
        await _fence.DeleteAsync(KvRange.Prefix(StandbyKeys.Steps), cancellationToken);
        await standby.RecordAsync(new RecordStandbyRequest(), cancellationToken);
        string[] records = [StandbyKeys.Role, StandbyKeys.Sent, StandbyKeys.Applied, StandbyKeys.ApplyFence];
        await _fence.CommitAsync(
            [.. records.Select(static key => StandbyKeys.Row(key, value: null))], cancellationToken);
    }

    /// <summary>One transaction checks that apply has not passed the time, and keeps it from doing so.</summary>
    private async Task<StandbyState> FenceOutServicesAsync(DateTimeOffset? at, CancellationToken cancellationToken)
    {
        while (true)
        {
            StandbyState state = await StandbyState.ReadAsync(standby, cancellationToken);
            StandbyRole role = state.Role.Phase == StandbyPhase.Promoted
                ? state.Role
                : state.Role with { Phase = StandbyPhase.Promoting, At = at ?? state.Role.At };
            RequirePossible(state, at ?? role.At);
            Condition[] conditions = role.At is null ? [state.SameRole] : [state.SameRole, state.SameApplied];
            if (await TryEnterAsync(role, conditions, cancellationToken))
            {
                return await StandbyState.ReadAsync(standby, cancellationToken);
            }
        }
    }

    private async Task<StandbyState> ApplyLastStepsAsync(StandbyState state, CancellationToken cancellationToken)
    {
        var steps = new StepApplier(standby, _fence, state, options);
        RequirePossible(state, state.Role.At);
        while (steps.Applied.Number < state.Sent.Number && !state.IsStuck)
        {
            StepHeader header = await steps.FindNextAsync(cancellationToken)
                ?? throw await steps.NoteLostHeaderAsync(cancellationToken);
            if (header.Time > state.Role.At && steps.Applied is { IsWhole: true, IsNextBegun: false })
            {
                break;
            }

            await steps.ApplyAsync(header, cancellationToken);
        }

        // Revisions never return, so that no fencing token or expected revision of the primary matches here.
        ulong highest =
            KvCursor.Parse(state.Sent.Cursor!).Revisions.Within(KeyInterval.All).Max(static one => one.Revision);
        await standby.RaiseRevisionsAsync(
            RaisedRevisions.Choose(options.Clock.GetUtcNow(), highest), cancellationToken);
        StandbyRole promoted = state.Role with { Phase = StandbyPhase.Promoted };
        await _fence.CommitAsync(
            [StandbyKeys.Row(StandbyKeys.Role, StandbyRecords.Write(promoted))], cancellationToken);
        return state with { Role = promoted, Applied = steps.Applied };
    }
}
