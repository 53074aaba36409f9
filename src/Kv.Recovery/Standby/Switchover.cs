// Owns the move of the writes from a running primary to its standby. The standby's role alone decides: the standby
// becomes writable only after the phase Promoted, and the primary again only before it (Switchover law).
using Kv.Client;
using Kv.Client.Core;
using Kv.Protocol.V1;
using Kv.Recovery.Text;

namespace Kv.Recovery.Standby;

internal sealed class Switchover(IPrimary primary, IStandby standby, StandbyOptions options)
{
    /// <summary>The pause of writes takes about as long as the last round of the catch-up.</summary>
    private static readonly TimeSpan ShortRound = TimeSpan.FromSeconds(1);

    /// <summary>
    /// Both sites are read-only for at least so long. A caller's clock may be ahead by that much, and the new primary
    /// still recognizes a write that was first sent to the old one (Site law).
    /// </summary>
    private static readonly TimeSpan ClockErrorMax = TimeSpan.FromMilliseconds(100);

    private readonly Promotion _promotion = new(standby, options);

    /// <summary>Changes nothing, and returns what a switchover would record.</summary>
    /// <exception cref="RecoveryException">No switchover is possible.</exception>
    public async Task<BegunSwitchover> CheckAsync(StandbyState state, CancellationToken cancellationToken)
    {
        PromotionPlan.RequirePossible(state, DateTimeOffset.MaxValue);
        if (state.Role.Phase == StandbyPhase.Promoted)
        {
            throw RecoveryException.Failure(
                "an interrupted promotion has settled the cluster's data already, so no further change can be copied; "
                    + "finish it without --primary, which prints the time of that data");
        }

        RequireNoLoss(state.Sent.Halted);
        WriteMode mode = await ReadPrimaryModeAsync(state.Role, cancellationToken);
        ulong own = await standby.GetClusterIdAsync(cancellationToken);
        await using PrimaryView view =
            await primary.OpenViewAsync(new StandbyView { StandbyId = own }, static _ => { }, cancellationToken);
        PrimaryHistory.RequireNoSuccessor(PrimaryView.SuccessorOf(view.Reader), own);
        RequireNoLoss(PrimaryHistory.WhyLost(state.Sent, view.Reader.Parts));
        return new BegunSwitchover(state.Role.Switchover?.PrimaryBefore ?? StoredMode.Of(mode));
    }

    /// <summary>Returns the primary's last moment. After a failure it undoes itself if it can.</summary>
    public async Task<DateTimeOffset> RunAsync(CancellationToken cancellationToken)
    {
        StandbyState state;
        StandbyRole role;
        do
        {
            state = await StandbyState.ReadAsync(standby, cancellationToken);
            BegunSwitchover begun = await CheckAsync(state, cancellationToken);
            role = state.Role with { Phase = StandbyPhase.Promoting, At = null, Switchover = begun, Succession = null };
        }
        while (!await _promotion.TryEnterAsync(role, [state.SameRole], cancellationToken));

        try
        {
            await _promotion.NamePrimaryAsync(role, cancellationToken);
            ulong demotedEpoch = await MoveWritesAsync(cancellationToken);
            return await _promotion.FinishAsync(demotedEpoch, cancellationToken);
        }
        catch (Exception cause)
            when (cause is KvException or RecoveryException && !cancellationToken.IsCancellationRequested)
        {
            string outcome = await TryUndoAsync(cancellationToken);
            throw RecoveryException.Failure($"{cause.Message.TrimEnd('.')}. {outcome}", cause);
        }
    }

    /// <summary>Gives the primary its writes back, and lets the standby follow again. It can be run again.</summary>
    /// <exception cref="RecoveryException">It is too late.</exception>
    public async Task UndoAsync(CancellationToken cancellationToken)
    {
        StandbyState state;
        do
        {
            state = await StandbyState.ReadAsync(standby, cancellationToken);
            if (state.Role.Phase == StandbyPhase.Following)
            {
                // Nothing is left to undo here, but another standby may have taken the writes.
                PrimaryHistory.RequireNoSuccessor(await primary.FindSuccessorAsync(cancellationToken));
                return;
            }

            if (state.Role is not { Phase: StandbyPhase.Promoting, Switchover: not null })
            {
                throw RecoveryException.Failure($"no switchover can be undone: {state.WhyNotFollowing()}");
            }

            if (state.Role.Switchover.PrimaryBefore is not null)
            {
                await ReadPrimaryModeAsync(state.Role, cancellationToken);
            }
        }
        while (!await _promotion.TryEnterAsync(state.Role, [state.SameRole], cancellationToken));

        if (state.Role.Switchover.PrimaryBefore is { } before)
        {
            ulong own = await standby.GetClusterIdAsync(cancellationToken);
            await _promotion.ChangeModeAsync(
                primary.Modes, mode => mode.PrimaryClusterId == own ? before : StoredMode.Of(mode), cancellationToken);
        }

        await _promotion.SaveAsync(
            state.Role with { Phase = StandbyPhase.Following, Switchover = null }, cancellationToken);
        await StandbyState.ReportAsync(standby, options, cancellationToken);
    }

    private static void RequireNoLoss(string? reason)
    {
        if (reason is not null)
        {
            throw RecoveryException.Failure($"{reason}: leave out --primary");
        }
    }

    /// <exception cref="RecoveryException">The command could not change the mode.</exception>
    private async Task<WriteMode> ReadPrimaryModeAsync(StandbyRole role, CancellationToken cancellationToken)
    {
        KvChanges first = await primary.WatchAsync(from: null, cancellationToken).FirstAsync(cancellationToken);
        role.RequirePrimary(first.Cursor.ClusterId);
        try
        {
            return await primary.Modes.FindAsync(cancellationToken);
        }
        catch (KvAccessDeniedException cause)
        {
            throw RecoveryException.Failure(
                "the switchover cannot change the primary's write mode, because the pair has no takeover grant; give "
                    + "the credentials of the primary's administrator, or run 'kvctl standby grant' first",
                cause);
        }
    }

    /// <summary>Returns the epoch of the primary's read-only mode.</summary>
    private async Task<ulong> MoveWritesAsync(CancellationToken cancellationToken)
    {
        var locks = new HeldLocks();
        await using var sender = new Sender(primary, standby, options, _promotion.Fence) { OnRow = locks.Note };
        TimeSpan before = TimeSpan.MaxValue;
        TimeSpan round = await CopyAsync(sender, view => locks.SearchAsync(view, cancellationToken), cancellationToken);
        while (round > ShortRound && round < 0.9 * before)
        {
            (before, round) = (round, await CopyAsync(sender, inspect: null, cancellationToken));
        }

        ulong own = await standby.GetClusterIdAsync(cancellationToken);
        options.Log("the standby has caught up; making the primary read-only");
        await _promotion.ChangeModeAsync(primary.Modes, Demote, cancellationToken);
        long demotedAt = options.Clock.GetTimestamp();
        ulong demotedEpoch = 0;
        List<KvViewRow> held = [];
        await CopyAsync(sender, ReadLocksAsync, cancellationToken);

        // No holder has renewed since the primary became read-only, so each lease here outlasts its holder's.
        await standby.LeaseAsync(held, cancellationToken);
        if (held.MaxBy(static row => row.Lease) is { } longest)
        {
            options.Log(
                $"locks that stay taken until their TTL has passed: {held.Count}; the last is "
                    + $"{ByteText.Format(longest.Key.Span)}, for {longest.Lease!.Value.TotalSeconds:0.#} s");
        }

        if (ClockErrorMax - options.Clock.GetElapsedTime(demotedAt) is { Ticks: > 0 } left)
        {
            await options.PauseAsync(left, cancellationToken);
        }

        return demotedEpoch;

        StoredMode Demote(WriteMode current)
        {
            PrimaryHistory.RequireNoSuccessor(current.PrimaryClusterId, own);
            return new StoredMode(WriteModeKind.Demoted, own);
        }

        async Task ReadLocksAsync(ViewReader view)
        {
            if (view.Parts.Any(part => part.Opened.WriteMode?.PrimaryClusterId != own))
            {
                throw RecoveryException.Failure("another command has made the primary writable again");
            }

            demotedEpoch = view.Parts.Min(static part => part.Opened.WriteMode.Epoch);
            held = await locks.ReadAsync(view, cancellationToken);
        }
    }

    /// <summary>Sends a step, applies all that wait, and returns how long that took.</summary>
    private async Task<TimeSpan> CopyAsync(
        Sender sender, Func<ViewReader, Task>? inspect, CancellationToken cancellationToken)
    {
        long began = options.Clock.GetTimestamp();
        await sender.SendOnceAsync(inspect, cancellationToken);
        await _promotion.ApplyStepsAsync(cancellationToken);
        return options.Clock.GetElapsedTime(began);
    }

    private async Task<string> TryUndoAsync(CancellationToken cancellationToken)
    {
        try
        {
            await UndoAsync(cancellationToken);
            return "The switchover is undone";
        }
        catch (Exception cause) when (cause is KvException or RecoveryException)
        {
            return "The primary may be read-only; 'kvctl standby status' says how to finish or undo the switchover";
        }
    }
}
