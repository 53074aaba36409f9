// Owns the handing over of leadership (Transfer law): make sure that the target is there and close behind, bring it up
// to date, tell it to campaign at once, and serve no lease read from then to the end of the term, whether the target
// wins, loses, or never got the message. An order that was not taken may be obeyed as long as the term lasts: so
// another one gets it.
using Kv.Base;

namespace Kv.Raft;

internal sealed class LeaderTransfer(PeerCore core)
{
    /// <summary>
    /// A target that has acknowledged something sent so lately is there. Any other is asked first, while proposals go
    /// on: one that has stopped a moment ago would hold up every writer until the transfer is given up.
    /// </summary>
    private const int JustHeardMs = 100;

    /// <summary>
    /// A target is close behind if it needs no longer than this, besides a round trip, for what was committed when it
    /// was asked. Proposals stop for about as long. For any other target they go on.
    /// </summary>
    private const int CatchUpMsMax = 2 * JustHeardMs;

    /// <summary>
    /// An answer that comes later is none: the group slept meanwhile, and who wanted the transfer waits no more.
    /// </summary>
    private const int AnswerMsMax = 2_000;

    /// <summary>On a narrow line, the entries in flight may take so many transfer timeouts to commit.</summary>
    private const int DrainTimeoutsMax = 4;

    private int _elapsed;
    private int _drainTicks;

    // Use: the target that was sent TimeoutNow in this attempt, so that it is sent once.
    private PeerId _told;

    // Use: the last target of this term that did not take it in time; a leader that must go asks another one next.
    private PeerId _failed;

    // Use: the target is only asked to end the term in which another's order may still be obeyed.
    private bool _endsTerm;

    // Use: whom leadership is to be handed to once it has answered something sent after this, and holds what was
    // committed then. Of that term only.
    private (PeerId Peer, Instant Since, LogIndex Committed, Term Term) _asked;

    // Use: how far a leader that stands back has brought the others, all together, and since how many ticks.
    private (ulong Reached, int Ticks) _brought;

    /// <summary>Whom leadership is being handed to; none otherwise, and none unless leading.</summary>
    public PeerId Target { get; private set; }

    public void OnElected()
    {
        _failed = default;
        _brought = default;
    }

    /// <summary>The role changes, and with it ends what was under way.</summary>
    public void End()
    {
        Target = default;
        _told = default;
    }

    /// <summary>Leadership goes to no peer that will not be a voter.</summary>
    public void OnPeersChanged()
    {
        if (!Target.IsNone && !core.Tracker.Voters.Incoming.Contains(Target))
        {
            End();
        }
    }

    public bool IsHandingOver => core.IsLeader && (!Target.IsNone || !AskedTarget.IsNone);

    private PeerId AskedTarget => _asked.Term == core.Term ? _asked.Peer : default;

    public void Begin(PeerId target, Instant now)
    {
        if (!core.IsLeader || target == core.Id || target == Target || target == AskedTarget
            || !core.Tracker.Voters.Incoming.Contains(target) || core.Tracker.Find(target) is not { } progress)
        {
            return;
        }

        core.Sleep.WakeLeader(now);
        _endsTerm = false;
        _elapsed = 0;
        if (progress.AckedSentAt != Instant.Zero && now.MsSince(progress.AckedSentAt) <= JustHeardMs
            && progress.Match >= core.Log.Committed)
        {
            BeginWith(progress);
            return;
        }

        Target = default;
        _told = default;
        Ask(target, now);
    }

    private void Ask(PeerId target, Instant now)
    {
        _asked = (target, now, core.Log.Committed, core.Term);
        core.Leading.BroadcastHeartbeat(now);
    }

    public void ResignFor(PeerId successor)
    {
        if (core.IsLeader)
        {
            core.Output.Send(core.NewMessage(MessageKind.TimeoutNow, successor));
            core.Election.Resign(forSuccessor: true);
        }
    }

    private void BeginWith(Progress target)
    {
        _asked = default;
        Target = target.Id;
        _told = default;
        _elapsed = 0;
        _drainTicks = 0;
        core.Leading.AskFlush();
        MaybeTell(target);
    }

    /// <summary>The peer has answered, or a tick has passed: what waits for its answer may go on.</summary>
    public void MaybeFinish(Progress peer, Instant now)
    {
        if (peer.Id != AskedTarget)
        {
            MaybeTell(peer);
            return;
        }

        long tookMs = peer.AckedSentAt.MsSince(_asked.Since);
        if (peer.AckedSentAt < _asked.Since || peer.Match < _asked.Committed)
        {
            return;
        }

        if (tookMs > AnswerMsMax || !core.Tracker.Voters.Incoming.Contains(peer.Id))
        {
            _asked = default;
        }
        else if (tookMs <= CatchUpMsMax || peer.Match >= core.Log.Committed)
        {
            BeginWith(peer);
        }
        else
        {
            Ask(peer.Id, now);
        }
    }

    private void MaybeTell(Progress peer)
    {
        if (peer.Id != Target || peer.Match != core.Log.LastIndex || _told == Target)
        {
            return;
        }

        _told = Target;
        core.Lease.GiveUp();
        core.Output.Send(core.NewMessage(MessageKind.TimeoutNow, peer.Id));
    }

    public void Tick(Instant now)
    {
        if (core.Tracker.Find(AskedTarget) is { } asked)
        {
            MaybeFinish(asked, now);
        }

        // Further proposals would only wait behind the entries that are not committed yet.
        bool drains = _told.IsNone && core.Log.Committed < core.Log.LastIndex
            && core.Tracker.Find(Target)?.SilentTicks < core.Config.ElectionTicks;
        if (drains && ++_drainTicks < DrainTimeoutsMax * core.Config.TransferTicks)
        {
            return;
        }

        if ((Target.IsNone && AskedTarget.IsNone) || ++_elapsed < core.Config.TransferTicks)
        {
            return;
        }

        // Given up: proposals go on, the lease does not come back in this term if TimeoutNow went out.
        bool wasTold = !_told.IsNone;
        _failed = Target.IsNone ? AskedTarget : Target;
        Target = default;
        _told = default;
        _asked = default;
        if (wasTold && !_endsTerm && FindAnswering(except: _failed) is { } other)
        {
            // The order may still be on its way, or wait where nothing moves: obeyed later it would depose a leader
            // that works. It means nothing in another term, and the next leader has a lease again.
            _endsTerm = true;
            BeginWith(other);
        }
    }

    /// <summary>A voter that has answered within the last heartbeats.</summary>
    private Progress? FindAnswering(PeerId except)
    {
        foreach (Progress peer in core.Tracker.Progress)
        {
            if (peer.Id != core.Id && peer.Id != except && core.Tracker.Voters.Incoming.Contains(peer.Id)
                && peer.State == ProgressState.Replicate && peer.SilentTicks <= core.Config.HeartbeatTicks)
            {
                return peer;
            }
        }

        return null;
    }

    public void OnTimeoutNow(Message message, Instant now)
    {
        // Equal terms only (Step saw to higher and lower ones), and only from the leader this peer follows.
        // A leader that is stuck hands over just when its followers forget it for its store's silence.
        bool follows = core.Role == Role.Follower && core.Leader == message.From;
        if ((follows || core.Election.HasForgotten(message.From)) && core.Election.IsPromotable)
        {
            core.Election.Start(transfer: true);
        }
    }

    /// <summary>
    /// A leader that will not be a voter when the change is over hands over to one that will, tick after tick until
    /// one takes it; the new leader then leaves the joint configuration. One that stands back resigns when nobody takes
    /// it and nobody gets any further: others may reach a peer that this one does not.
    /// </summary>
    public void HandOverIfLeaving(Instant now)
    {
        if (core.StandsBack && BringsNobodyFurther())
        {
            core.Election.Resign();
            return;
        }

        bool leaves = core.Tracker.Voters.IsJoint && !core.Tracker.Voters.Incoming.Contains(core.Id);
        if ((!leaves && !core.StandsBack) || !Target.IsNone)
        {
            return;
        }

        PeerId heir = ChooseHeir();
        if (!heir.IsNone)
        {
            Begin(heir, now);
        }
    }

    private bool BringsNobodyFurther()
    {
        ulong reached = 0;
        int patience = core.Config.TransferTicks;
        foreach (Progress peer in core.Tracker.Progress)
        {
            if (peer.Id != core.Id && core.Tracker.Voters.Incoming.Contains(peer.Id))
            {
                reached += peer.Match.Value;
                patience += core.Config.TransferTicks;
            }
        }

        _brought = (reached, reached == _brought.Reached ? _brought.Ticks + 1 : 0);
        bool hasOthers = patience > core.Config.TransferTicks;
        return hasOthers && _brought.Ticks > patience;
    }

    /// <summary>
    /// The one with the most of the log; after an attempt that came to nothing the next one in turn, because the first
    /// may not be able to take it (it must not campaign before it has applied the change), and nobody can write
    /// meanwhile.
    /// </summary>
    private PeerId ChooseHeir()
    {
        Progress? best = null;
        foreach (Progress peer in core.Tracker.Progress)
        {
            if (!peer.RecentActive || peer.Id == core.Id || !core.Tracker.Voters.Incoming.Contains(peer.Id))
            {
                continue;
            }

            bool better = best is null
                || (_failed.IsNone
                    ? peer.Match > best.Match
                    : best.Id.Value <= _failed.Value && peer.Id.Value > _failed.Value);
            best = better ? peer : best;
        }

        return best?.Id ?? default;
    }
}
