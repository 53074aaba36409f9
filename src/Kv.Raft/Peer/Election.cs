// Owns elections: timers, pre-vote, votes, and the changes of role. Invariants:
//   a candidate counts its own vote only once term and vote are durable here;
//   at most one peer gets this peer's vote in a term; the vote is told only when durable;
//   a role change leaves nothing of the old role behind: progress, votes, reads, transfer.
using Kv.Base;

namespace Kv.Raft;

internal sealed class Election(PeerCore core, Term term, PeerId vote)
{
    // Use: a voter of higher priority lets this many pre-votes of lower ones pass by, to campaign itself first.
    // Bounded, so that a peer that cannot win holds up an election for a moment only.
    private const int PriorityRefusalsMax = 2;

    // Use: whoever stands back lets so many election time-outs of silence pass first.
    private const int StandBackTimeouts = 3;

    private int _electionElapsed;
    private int _electionTimeout;
    private int _priorityRefusals;

    // Use: it has resigned for a successor. If that one loses, another voter should campaign before this peer does.
    private bool _awaitsSuccessor;

    // Use: the leader that was forgotten last, and its term. Its order to campaign still counts in that term.
    private (PeerId Leader, Term Term) _forgotten;

    public Term Term { get; private set; } = term;

    public PeerId Vote { get; private set; } = vote;

    /// <summary>Who leads in this term, as far as known; none otherwise.</summary>
    public PeerId Leader { get; private set; }

    public Role Role { get; private set; }

    /// <summary>Ticks since this follower heard somebody who leads; a sleeping one counts none.</summary>
    public int TicksSinceContact { get; private set; } = int.MaxValue;

    public void Campaign(Instant now)
    {
        if (core.IsLeader)
        {
            return;
        }

        core.Sleep.WakeFollower();
        if (core.Lease.PromiseForbids(core.Id, now))
        {
            _electionElapsed = _electionTimeout;
            return;
        }

        Start(transfer: false);
    }

    public void LeadFromBirth()
    {
        Invariant.Require(
            Role == Role.Follower && Leader.IsNone && Vote.IsNone && core.Config.FirstLeader == core.Id
            && core.Log.LastIndex == core.Log.Applied && core.Tracker.Voters.Contains(core.Id));
        Vote = core.Id;
        Lead();
    }

    public void ForgetLeader(Instant now)
    {
        if (Role == Role.Follower)
        {
            _forgotten = Leader.IsNone ? _forgotten : (Leader, Term);
            Leader = default;
            core.Reads.RefuseForwarded();
        }
    }

    public bool HasForgotten(PeerId leader) => Leader.IsNone && _forgotten == (leader, Term);

    public void Resign(bool forSuccessor = false)
    {
        if (core.IsLeader)
        {
            core.Sleep.WakeFollower();
            BecomeFollower(Term, default);
            _awaitsSuccessor = forSuccessor;
        }
    }

    public int ElectionTimeoutTicks
    {
        get => _electionTimeout;
        set => _electionTimeout = value;
    }

    public bool IsPromotable => core.Tracker.Voters.Contains(core.Id) && core.Log.Unstable.Snapshot is null;

    public void Tick(Instant now)
    {
        core.Reads.TickForwarded();
        _electionElapsed++;
        if (TicksSinceContact < int.MaxValue)
        {
            TicksSinceContact++;
        }

        int patience = core.AvoidsLeading || _awaitsSuccessor ? StandBackTimeouts : 1;
        if (_electionElapsed < _electionTimeout * patience || !IsPromotable || core.Lease.PromiseForbids(core.Id, now))
        {
            return;
        }

        ResetElectionTimer();
        Start(transfer: false);
    }

    public void Start(bool transfer)
    {
        // A change that is committed and not yet applied may have taken this peer's right, or given others theirs.
        if (!IsPromotable || core.Changes.HasConfChange(core.Log.Applied, core.Log.Committed))
        {
            return;
        }

        bool asksFirst = core.Config.PreVote && !transfer;
        if (asksFirst)
        {
            BecomePreCandidate();
        }
        else
        {
            BecomeCandidate(transfer);
        }
    }

    private void BecomePreCandidate()
    {
        Invariant.Require(!core.IsLeader);
        LeaveRole();
        Role = Role.PreCandidate;
        Leader = default;
        core.Tracker.RecordVote(core.Id, granted: true);
        RequestVotes(MessageKind.PreVote, Term.Next(), transfer: false);
        SettleElection();
    }

    private void BecomeCandidate(bool transfer)
    {
        Invariant.Require(!core.IsLeader);
        LeaveRole();
        Term = Term.Next();
        Vote = core.Id;
        Role = Role.Candidate;
        Leader = default;
        // Its own vote is recorded by CountOwnVote, when it is durable.
        RequestVotes(MessageKind.Vote, Term, transfer);
    }

    private void RequestVotes(MessageKind kind, Term term, bool transfer)
    {
        _awaitsSuccessor = false;
        LogIndex last = core.Log.LastIndex;
        Term lastTerm = core.Log.LastTerm;
        foreach (PeerId peer in core.Tracker.Peers)
        {
            if (peer == core.Id || !core.Tracker.Voters.Contains(peer))
            {
                continue;
            }

            Message request = core.NewMessage(kind, peer) with
            {
                Term = term,
                LogIndex = last,
                LogTerm = lastTerm,
                Transfer = transfer,
                Priority = core.Config.Priority,
            };
            bool waits = kind == MessageKind.Vote;
            if (waits)
            {
                core.Output.SendAfterPersist(request);
            }
            else
            {
                core.Output.Send(request);
            }
        }
    }

    public void OnVoteRequest(Message message, Instant now)
    {
        bool pre = message.Kind == MessageKind.PreVote;
        bool free = Vote == message.From || (Vote.IsNone && Leader.IsNone) || (pre && message.Term > Term);
        bool granted = free && !core.Lease.RefusesVote(message, now)
            && core.Log.IsUpToDate(message.LogIndex, message.LogTerm) && !(pre && YieldsToPriority(message));
        MessageKind answer = pre ? MessageKind.PreVoteResponse : MessageKind.VoteResponse;
        Message response = core.NewMessage(answer, message.From) with
        {
            Reject = !granted,
            // A granted pre-vote answers for the term asked about; a refusal shows this peer's own, so that the other
            // follows.
            Term = granted ? message.Term : Term,
        };
        if (granted && !pre)
        {
            Vote = message.From;
            ResetElectionTimer();
            core.Output.SendAfterPersist(response);
        }
        else
        {
            core.Output.SendClaim(response);
            if (granted && Role == Role.PreCandidate && GoesFirst(message))
            {
                BecomeFollower(Term, default);
            }
        }
    }

    /// <summary>
    /// Two that ask at the same time would each vote for themselves: where only they are left of three, nobody is
    /// elected then, perhaps several times. So one of them, the same for both, leaves it to the other.
    /// </summary>
    private bool GoesFirst(Message other) =>
        other.LogTerm != core.Log.LastTerm || other.LogIndex != core.Log.LastIndex || other.From.Value < core.Id.Value;

    private bool YieldsToPriority(Message message)
    {
        if (message.Priority >= core.Config.Priority || !IsPromotable || _priorityRefusals >= PriorityRefusalsMax)
        {
            return false;
        }

        _priorityRefusals++;
        return true;
    }

    public void OnVoteAnswer(Message message, Instant now)
    {
        Role asked = message.Kind == MessageKind.PreVoteResponse ? Role.PreCandidate : Role.Candidate;
        Term grantedTerm = asked == Role.PreCandidate ? Term.Next() : Term;
        if (Role != asked || (!message.Reject && message.Term != grantedTerm))
        {
            return;
        }

        core.Tracker.RecordVote(message.From, granted: !message.Reject);
        SettleElection();
    }

    /// <summary>Term and vote became durable: if they are this candidate's, its own vote counts from now on.</summary>
    public void CountOwnVote()
    {
        if (Role == Role.Candidate && core.Output.IsOwnVoteDurable)
        {
            core.Tracker.RecordVote(core.Id, granted: true);
            SettleElection();
        }
    }

    private void SettleElection()
    {
        switch (core.Tracker.TallyVotes())
        {
            case VoteOutcome.Pending:
                break;
            case VoteOutcome.Lost:
                BecomeFollower(Term, default);
                break;
            case VoteOutcome.Won when Role == Role.PreCandidate:
                BecomeCandidate(transfer: false);
                break;
            case VoteOutcome.Won:
                BecomeLeader();
                break;
            default:
                throw Invariant.Unreachable(Role);
        }
    }

    public void BecomeFollower(Term term, PeerId leader)
    {
        Invariant.Require(term >= Term);
        LeaveRole();
        if (term > Term)
        {
            Term = term;
            Vote = default;
        }

        Role = Role.Follower;
        SetLeader(leader);
    }

    private void BecomeLeader()
    {
        Invariant.Require(Role == Role.Candidate && core.Output.IsOwnVoteDurable);
        Lead();
    }

    private void Lead()
    {
        LeaveRole();
        Role = Role.Leader;
        Leader = core.Id;
        _priorityRefusals = 0;
        core.Lease.OnElected();
        core.Transfer.OnElected();
        core.Tracker.StartProgress(core.Log.LastIndex.Next(), core.Config);
        core.Tracker.Find(core.Id)?.MaybeUpdate(core.Log.Persisted);
        core.Leading.OnElected();
        core.Changes.OnElected();
        core.Leading.Append(EntryKind.Empty, ReadOnlyMemory<byte>.Empty, dataCrc: 0);
    }

    /// <summary>Takes apart what belongs to the role that ends, and starts the timers anew.</summary>
    private void LeaveRole()
    {
        core.Reads.RefuseAll();
        core.Tracker.DropProgress();
        core.Tracker.ClearVotes();
        core.Transfer.End();
        core.Leading.End();
        core.Sleep.End();
        ResetElectionTimer();
    }

    /// <summary>A message of this term's leader: it is followed, and no election is due.</summary>
    public void Follow(PeerId leader)
    {
        if (Role == Role.Follower)
        {
            SetLeader(leader);
            _electionElapsed = 0;
        }
        else
        {
            BecomeFollower(Term, leader);
        }

        TicksSinceContact = 0;
    }

    public void ForgetContact() => TicksSinceContact = int.MaxValue;

    private void SetLeader(PeerId leader)
    {
        Leader = leader;
        if (!leader.IsNone)
        {
            _priorityRefusals = 0;
            _awaitsSuccessor = false;
        }
    }

    /// <summary>
    /// Draws the next timeout from [E, 2E), so that peers seldom campaign at once (Raft §9.3). A higher priority
    /// draws from the lowest fifth, a negative one from above.
    /// </summary>
    public void ResetElectionTimer()
    {
        _electionElapsed = 0;
        int spread = core.Random.Next(core.Config.ElectionTicks);
        _electionTimeout = core.Config.ElectionTicks + core.Config.Priority switch
        {
            > 0 => spread / 5,
            < 0 => core.Config.ElectionTicks + spread,
            _ => spread,
        };
    }
}
