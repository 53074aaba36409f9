// Owns one peer's part in its group's consensus: a pure machine. Inputs are messages, ticks, proposals and
// completions of storage work; the one output is Ready. Each concern has a type with its own state, in Peer/.
// Invariants:
//   the term never falls, and in one term at most one vote is given; both are durable before any message that shows
//   them to a quorum (Output says which messages wait, and why the others need not);
//   a leader exists only while it is this term's only one; it never replaces an entry of its own log;
//   nothing here reads a clock or draws an unseeded number: the same inputs give the same outputs.
using Kv.Base;

namespace Kv.Raft;

/// <summary>
/// The consensus core of one peer. Not thread-safe: one loop owns it. After any input the owner looks at <see
/// cref="HasReady"/> and carries out what <see cref="TakeReady"/> gives. Nothing that comes from the wire makes it
/// throw; a broken invariant does.
/// </summary>
public sealed class RaftPeer
{
    private readonly PeerCore _core;

    /// <summary>
    /// Starts as a follower from what storage holds. <paramref name="hardState"/> is the default value for a peer
    /// that never voted. Requires <see cref="RaftConfig.Applied"/> inside the log and the commit hint not behind its
    /// end.
    /// </summary>
    public RaftPeer(RaftConfig config, HardState hardState, ConfState conf, IRaftStorage storage)
    {
        Invariant.Require(!config.Id.IsNone);
        Invariant.Require(config.ElectionTicks > config.HeartbeatTicks && config.HeartbeatTicks > 0);
        Invariant.Require(config.LeaseMs >= 0 && config.LeaseDriftMs >= 0 && config.InflightCountMax > 0);
        _core = new PeerCore(config, hardState, conf, storage);
        _core.Election.ResetElectionTimer();
        _core.Lease.PromiseAtStart();
    }

    public PeerId Id => _core.Id;

    public Role Role => _core.Role;

    /// <summary>Who leads in this term, as far as known; none otherwise.</summary>
    public PeerId Leader => _core.Leader;

    public Term Term => _core.Term;

    public PeerId Vote => _core.Vote;

    public LogIndex Committed => _core.Log.Committed;

    public LogIndex Applied => _core.Log.Applied;

    /// <summary>Everything up to here is durable in this store's own log; 0 while a snapshot is being
    /// installed.</summary>
    public LogIndex Persisted => _core.Log.Persisted;

    public LogIndex LastIndex => _core.Log.LastIndex;

    public LogIndex FirstIndex => _core.Log.FirstIndex;

    public ConfState Conf => _core.Tracker.Conf;

    public bool IsLeader => _core.IsLeader;

    /// <summary>
    /// It votes, and takes and acknowledges entries, but cannot serve. It campaigns only when nobody else has for long:
    /// it may be the one that holds the last committed entry. Then it brings the others up to date and hands over.
    /// </summary>
    public bool StandsBack
    {
        get => _core.StandsBack;
        set => _core.StandsBack = value;
    }

    /// <summary>
    /// Its entries would not reach a quorum. It takes no transfer, and campaigns only when nobody else has for long.
    /// </summary>
    public bool CannotReplicate
    {
        get => _core.CannotReplicate;
        set => _core.CannotReplicate = value;
    }

    /// <summary>
    /// What shows that this peer or its leader has lost a part of its log; null = nothing does. Such a peer must be
    /// taken out: whatever it acknowledged or voted for counts no more.
    /// </summary>
    public string? Contradiction => _core.Following.Contradiction;

    /// <summary>
    /// Whether this peer leads and has committed an entry of its own term: only then it may answer reads.
    /// </summary>
    public bool CommittedInOwnTerm => _core.Leading.CommittedInOwnTerm;

    /// <summary>The term at an index from one before the first entry to the last; false outside.</summary>
    public bool TryTermAt(LogIndex index, out Term term) => _core.Log.TryTermAt(index, out term);

    /// <summary>
    /// Takes a message from another peer. What is malformed, not for this peer, or from a peer that has no say is
    /// dropped and counted. May wake a sleeping peer (see <see cref="IsAsleep"/>).
    /// </summary>
    public void Step(in Message message, Instant now)
    {
        if (!MessageCheck.IsWellFormed(message, _core.Id, _core.Term, now)
            || (MessageCheck.IsResponse(message.Kind) && !_core.Tracker.IsKnown(message.From)))
        {
            _core.NoteDropped();
            return;
        }

        if (_core.Sleep.IsAsleep && !MessageCheck.IsResponse(message.Kind))
        {
            _core.Sleep.Wake(now);
        }

        if (message.Term > _core.Term)
        {
            if (!AdoptTerm(message, now))
            {
                return;
            }
        }
        else if (message.Term < _core.Term)
        {
            OnStaleMessage(message);
            return;
        }

        Dispatch(message, now);
    }

    /// <summary>One tick of the store's clock passed. Nothing happens while asleep.</summary>
    public void Tick(Instant now) => Tick(now, heardSince: Instant.Never);

    /// <summary>
    /// The same, but a leader sends no heartbeat to a follower that holds its whole log and has acknowledged a message
    /// sent after <paramref name="heardSince"/>.
    /// </summary>
    public void Tick(Instant now, Instant heardSince)
    {
        if (_core.Sleep.IsAsleep)
        {
            return;
        }

        if (_core.IsLeader)
        {
            _core.Leading.Tick(now, heardSince);
        }
        else
        {
            _core.Election.Tick(now);
        }
    }

    /// <summary>
    /// Appends one entry if this peer leads. The bytes become the log's and the wire's: they must never change again.
    /// </summary>
    public ProposeResult Propose(ReadOnlyMemory<byte> data, uint dataCrc, Instant now)
    {
        ProposeOutcome outcome = _core.Leading.Check(data.Length);
        if (outcome != ProposeOutcome.Accepted)
        {
            return ProposeResult.Refused(outcome);
        }

        _core.Sleep.WakeLeader(now);
        return _core.Leading.Append(EntryKind.Normal, data, dataCrc);
    }

    /// <summary>
    /// Apply has begun this entry on another thread, which may show it to clients before <see cref="OnApplied"/>.
    /// To be called before a follower's ReadIndex request is stepped.
    /// </summary>
    public void OnApplying(LogIndex index) => _core.Reads.Applying = LogIndex.Min(index, _core.Log.Committed);

    /// <summary>Whether a follower's read waits for <see cref="OnApplied"/>.</summary>
    public bool ReadAwaitsApply => _core.Reads.Applying > _core.Log.Applied;

    /// <summary>Apply has finished everything up to <paramref name="applied"/>.</summary>
    public void OnApplied(LogIndex applied)
    {
        if (ReadAwaitsApply)
        {
            TellCommit();
        }

        _core.Log.OnApplied(applied);
        _core.Output.ReleaseApplyBytes();
        if (_core.IsLeader && !_core.Sleep.IsAsleep && _core.Config.CommitAtOnce)
        {
            _core.Leading.AskFlush();
        }

        _core.Changes.LeaveJointIfDue();
    }

    /// <summary>Ticks since this follower heard somebody who leads; a sleeping one counts none.</summary>
    public int TicksSinceContact => _core.Election.TicksSinceContact;

    /// <summary>For tests: the drawn timeout, to be fixed until the next draw.</summary>
    internal int ElectionTimeoutTicks
    {
        get => _core.Election.ElectionTimeoutTicks;
        set => _core.Election.ElectionTimeoutTicks = value;
    }

    /// <summary>Until when this peer, as a voter, elects nobody.</summary>
    public Instant PromiseEnd => _core.Lease.PromiseEnd;

    public PeerId TransferTarget => _core.Transfer.Target;

    /// <summary>Whether a transfer was begun that has neither ended nor been given up.</summary>
    public bool IsHandingOver => _core.Transfer.IsHandingOver;

    /// <summary>
    /// Whether this peer sleeps. Messages (answers excepted), proposals, reads, <see cref="Campaign"/> and
    /// <see cref="TransferLeadership"/> wake it: look again after any of them and give it ticks.
    /// </summary>
    public bool IsAsleep => _core.Sleep.IsAsleep;

    /// <summary>Whether <see cref="TakeReady"/> would give something to do.</summary>
    public bool HasReady => _core.Output.HasReady;

    /// <summary>While this is set no Ready has committed entries. They are acknowledged as ever.</summary>
    public bool DelaysApply
    {
        get => _core.Output.DelaysApply;
        set => _core.Output.DelaysApply = value;
    }

    /// <summary>Whether committed entries wait for others to be applied (<see cref="OnApplied"/>).</summary>
    public bool HoldsBackCommitted => _core.Output.HoldsBackCommitted;

    /// <summary>Everything to be done since the last call; see <see cref="Ready"/>. The lists are the
    /// caller's.</summary>
    public Ready TakeReady(Instant now) => _core.Output.TakeReady(now);

    /// <summary>
    /// The write of the Ready with this number, and all before it, are durable. A number reported before changes
    /// nothing. What was overwritten since it was handed out does not become stable by it.
    /// </summary>
    public void OnPersisted(ulong persistNumber, Instant now) => _core.Output.OnPersisted(persistNumber, now);

    /// <summary>
    /// Starts an election now, by pre-vote first. While a promise runs, it starts with the first tick after it. Does
    /// nothing while leading, for a learner, during a snapshot install, or with an unapplied membership change.
    /// </summary>
    public void Campaign(Instant now) => _core.Election.Campaign(now);

    /// <summary>
    /// Leads in the term that the group was born in, without an election: every candidate raises its term first, so
    /// nobody else can ever lead in this one. Only for the group's <see cref="RaftConfig.FirstLeader"/>, and only once
    /// in the group's life: after a restart it may have sent entries of this term that it does not remember.
    /// </summary>
    public void LeadFromBirth() => _core.Election.LeadFromBirth();

    /// <summary>
    /// Forgets who leads, so that an election needs not wait for ticks of silence (store silence). The promise stays.
    /// Nothing happens on a leader or candidate; the next message of the leader undoes it.
    /// </summary>
    public void ForgetLeader(Instant now) => _core.Election.ForgetLeader(now);

    /// <summary>
    /// Gives leadership up with no successor in sight: the layer below cannot serve any more (Progress law). The others
    /// elect when their promises have run out. Nothing happens on a peer that does not lead.
    /// </summary>
    public void Resign() => _core.Election.Resign();

    /// <summary>Resigns, and tells a voter to campaign at once, even if that voter lacks the newest entries.</summary>
    public void ResignFor(PeerId successor) => _core.Transfer.ResignFor(successor);

    /// <summary>
    /// Hands leadership to a voter that is there. When it has acknowledged nothing lately, it is asked first, and
    /// nothing else happens until it answers. Then proposals are refused until it leads, or until the transfer is given
    /// up after <see cref="RaftConfig.TransferTicks"/>. Does nothing when this peer does not lead, or the target is
    /// itself, a learner, or already the target.
    /// </summary>
    public void TransferLeadership(PeerId target, Instant now) => _core.Transfer.Begin(target, now);

    /// <summary>
    /// Until when this leader may answer reads without asking anyone; Zero when it may not: not leading, asleep,
    /// transferring, or after a <c>TimeoutNow</c> in this term. The owner publishes it before it sends the messages
    /// of the same Ready. A sole voter's lease is always <paramref name="now"/> plus D.
    /// </summary>
    public Instant LeaseEnd(Instant now) => _core.Lease.End(now);

    /// <summary>
    /// Asks for a linearizable read. The answer is a <see cref="ReadState"/> with this id in some later Ready; a
    /// follower's may get lost with a message, so its asker waits with a limit and retries under a fresh id. Ids must
    /// be unique over all lives of the asking peer: take the store's incarnation into them. False = refused now: no
    /// leader, a leader that has not committed in its own term, or too many waiting.
    /// </summary>
    public bool ReadIndex(ulong readId, Instant now) => _core.Reads.ReadIndex(readId, now);

    /// <summary>
    /// Tells the followers at once how far this leader has committed and applied, instead of with the next append or
    /// heartbeat: for entries that others wait for, such as a split.
    /// </summary>
    public void TellCommit() => _core.Leading.TellCommit();

    /// <summary>
    /// Proposes a change. Refused (<see cref="ProposeOutcome.ConfChangeRefused"/>) while another is under way, before
    /// this leader has committed in its own term, when it cannot be made from the membership in force, and when it
    /// makes a voter of a peer that is not a learner with at most <see cref="RaftConfig.PromoteLagMax"/> entries to go.
    /// So is one that names nobody or has too many steps, or that leads to more peers than a membership may have: a
    /// peer that met it in the log, or in a snapshot, could not go on.
    /// </summary>
    public ProposeResult ProposeConfChange(ConfChange change, Instant now) => _core.Changes.Propose(change, now);

    /// <summary>
    /// Called when an entry of kind <see cref="EntryKind.ConfChange"/> is applied, before <see cref="OnApplied"/> for
    /// its index. Returns the membership now in force, to be made durable before anything follows from it (Truth
    /// law). A change that the layer above refuses at apply is not passed here; then nothing changes. Once a snapshot
    /// is installed, changes from below it are not passed here any more (<see cref="Ready.Snapshot"/>).
    /// </summary>
    public ConfState ApplyConfChange(ConfChange change) => _core.Changes.Apply(change);

    /// <summary>
    /// Whether this leader knows that the peer takes part: it has answered within the time of an election. A living
    /// store says nothing about one of its peers, which may be damaged.
    /// </summary>
    public bool IsAnswering(PeerId peer) => _core.Changes.IsAnswering(peer);

    /// <summary>How far a leader has replicated its log to the peer; null = it tracks no such peer.</summary>
    public (ProgressState State, LogIndex Match)? ProgressOf(PeerId peer) =>
        _core.Tracker.Find(peer) is { } progress ? (progress.State, progress.Match) : null;

    /// <summary>The peer's store has started anew: it may have found the peer damaged.</summary>
    public void ForgetAnswers(PeerId peer) => _core.Changes.ForgetAnswers(peer);

    /// <summary>The transport lost messages to <paramref name="peer"/>: what is in flight cannot be counted
    /// on.</summary>
    public void OnUnreachable(PeerId peer) => _core.Leading.OnUnreachable(peer);

    /// <summary>The next Ready has the entries that <see cref="RaftConfig.SendWindow"/> has held back.</summary>
    public void ResumeSending()
    {
        if (IsLeader && !IsAsleep)
        {
            _core.Leading.AskFlush();
        }
    }

    /// <summary>
    /// How the sending of a snapshot ended. Until then nothing else is sent to <paramref name="peer"/>, unless its
    /// answer shows that the snapshot arrived, or <see cref="RaftConfig.SnapshotTicks"/> have passed.
    /// </summary>
    public void OnSnapshotReport(PeerId peer, bool ok) => _core.Leading.OnSnapshotReport(peer, ok);

    /// <summary>
    /// For a leader: nothing is under way, everything is committed, applied and durable here, and each peer among
    /// <paramref name="livePeers"/> (those on stores known to live) holds the same last index and said that it knows
    /// the commit. Peers not named are left to be caught up when their store starts anew. False for everyone else.
    /// </summary>
    public bool CanSleep(ReadOnlySpan<PeerId> livePeers) => _core.Sleep.CanSleep(livePeers);

    /// <summary>Goes to sleep. Requires leader or follower; a candidate has work to do.</summary>
    public void Sleep() => _core.Sleep.Sleep();

    /// <summary>
    /// Wakes: a leader takes all peers for active and sends a heartbeat at once; a follower starts its election timer
    /// anew. Nothing happens when awake.
    /// </summary>
    public void Wake(Instant now) => _core.Sleep.Wake(now);

    public RaftStatus Status()
    {
        var progress = new List<PeerProgress>(_core.Tracker.Progress.Length);
        foreach (Progress each in _core.Tracker.Progress)
        {
            progress.Add(new PeerProgress(
                each.Id, each.State, each.Match, each.Next, each.KnownCommit, each.PendingSnapshot, each.RecentActive,
                each.IsPaused, !_core.Tracker.Voters.Contains(each.Id), each.Inflights.Count, each.Inflights.Bytes));
        }

        return new RaftStatus(
            Id, Role, Leader, Term, Vote, FirstIndex, LastIndex, Committed, Applied, Persisted, IsAsleep,
            TransferTarget, _core.Leading.UncommittedBytes, _core.DroppedCount, Conf, progress);
    }

    /// <summary>A message of a higher term: follow that term, unless it asks for what a promise forbids. False =
    /// refused.</summary>
    private bool AdoptTerm(in Message message, Instant now)
    {
        switch (message.Kind)
        {
            case MessageKind.PreVote:
                return true;
            case MessageKind.PreVoteResponse when !message.Reject:
                // It answers for the term that was asked about; nobody is in that term yet.
                return true;
            case MessageKind.Vote when _core.Lease.RefusesVote(message, now):
                // No answer and no new term: for whoever keeps a promise, the candidate is not there.
                return false;
            case MessageKind.Append or MessageKind.Heartbeat or MessageKind.Snapshot:
                _core.Election.BecomeFollower(message.Term, message.From);
                return true;
            default:
                _core.Election.BecomeFollower(message.Term, default);
                return true;
        }
    }

    /// <summary>A message of an older term does nothing, but its sender may need to learn that the term has
    /// passed.</summary>
    private void OnStaleMessage(in Message message)
    {
        switch (message.Kind)
        {
            case MessageKind.Append or MessageKind.Heartbeat or MessageKind.Snapshot
                when _core.Config.PreVote || _core.Config.CheckQuorum:
                // This peer is ahead in term and, with pre-vote, will not raise it further: tell the leader, who
                // steps down and can then win it back. It acknowledges nothing: no SentAt.
                Refuse(MessageKind.AppendResponse, message);
                break;
            case MessageKind.PreVote:
                Refuse(MessageKind.PreVoteResponse, message);
                break;
            case MessageKind.Vote:
                Refuse(MessageKind.VoteResponse, message);
                break;
            default:
                break;
        }
    }

    private void Refuse(MessageKind kind, in Message message) =>
        _core.Output.SendClaim(_core.NewMessage(kind, message.From) with { Reject = true });

    private void Dispatch(in Message message, Instant now)
    {
        switch (message.Kind)
        {
            case MessageKind.PreVote or MessageKind.Vote:
                _core.Election.OnVoteRequest(message, now);
                break;
            case MessageKind.PreVoteResponse or MessageKind.VoteResponse:
                _core.Election.OnVoteAnswer(message, now);
                break;
            case MessageKind.Append:
                _core.Following.OnAppend(message, now);
                break;
            case MessageKind.AppendResponse:
                _core.Leading.OnAppendResponse(message, now);
                break;
            case MessageKind.Heartbeat:
                _core.Following.OnHeartbeat(message, now);
                break;
            case MessageKind.HeartbeatResponse:
                _core.Leading.OnHeartbeatResponse(message, now);
                break;
            case MessageKind.Snapshot:
                _core.Following.OnSnapshot(message, now);
                break;
            case MessageKind.TimeoutNow when _core.AvoidsLeading:
                break;
            case MessageKind.TimeoutNow:
                _core.Transfer.OnTimeoutNow(message, now);
                break;
            case MessageKind.ReadIndex:
                _core.Reads.OnReadIndex(message);
                break;
            case MessageKind.ReadIndexResponse:
                _core.Reads.OnReadIndexResponse(message);
                break;
            default:
                throw Invariant.Unreachable(message.Kind);
        }
    }
}
