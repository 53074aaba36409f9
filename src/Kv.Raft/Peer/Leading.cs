// Owns what only a leader does for its log: take entries, send them, count who has them, commit. Invariants:
//   only an entry of the leader's own term is committed by counting (Raft §5.4.2);
//   the leader counts itself only up to what its own log has made durable;
//   sending is put off to TakeReady, so that all that was proposed in one turn goes in one append per follower.
using Kv.Base;

namespace Kv.Raft;

internal sealed class Leading(PeerCore core)
{
    private int _quorumCheckElapsed;

    // Use: some follower may have something to be sent. Invariant: false unless leading.
    private bool _flushNeeded;

    // Use: the next flush tells the commit whatever the settings say. Invariant: false unless leading.
    private bool _tellCommitOnce;

    // Use: within one flush, followers at the same place share one read of the log.
    private LogIndex _sharedSliceFrom;

    private List<Entry>? _sharedSlice;

    // Use: the next entries to apply, as they were sent, so that they need not be read back from the log. Invariant:
    // null unless leading, since only a leader's entries are never replaced.
    private List<Entry>? _sent;

    // Use: these are the last appends of a leader that was taken out.
    private bool _tellsAll;

    public bool IsFlushAsked => _flushNeeded;

    /// <summary>
    /// Whether this peer leads and has committed an entry of its own term: only then it may answer reads.
    /// </summary>
    public bool CommittedInOwnTerm => core.IsLeader && core.Log.Committed >= TermStart;

    public void OnElected() => TermStart = core.Log.LastIndex.Next();

    /// <summary>Leadership, or what would have become one, is over.</summary>
    public void End()
    {
        _flushNeeded = false;
        _sent = null;
        UncommittedBytes = 0;
        _quorumCheckElapsed = 0;
    }

    /// <summary>Wakes all peers at once: each is taken for active until it has had the time to answer.</summary>
    public void Wake(Instant now)
    {
        _quorumCheckElapsed = 0;
        _flushNeeded = true;
        foreach (Progress peer in core.Tracker.Progress)
        {
            peer.RecentActive = true;
        }

        BroadcastHeartbeat(now);
    }

    /// <summary>There may be something to send: it goes with the next Ready.</summary>
    public void AskFlush() => _flushNeeded = true;

    public void DropFlush() => _flushNeeded = false;

    /// <summary>
    /// An entry goes to apply: if it is a proposal of this term, it does not count as uncommitted any more.
    /// </summary>
    public void OnHandedToApply(Entry entry)
    {
        if (core.IsLeader && entry.Index >= TermStart)
        {
            UncommittedBytes -= entry.Data.Length;
        }
    }

    /// <summary>The entries behind those handed to apply, if they are still in memory from their append.</summary>
    public List<Entry>? TakeSent()
    {
        List<Entry>? sent = _sent;
        _sent = null;
        return sent;
    }

    public void Tick(Instant now, Instant heardSince)
    {
        _quorumCheckElapsed++;
        if (_quorumCheckElapsed >= core.Config.ElectionTicks)
        {
            _quorumCheckElapsed = 0;
            if (core.Config.CheckQuorum && !core.Tracker.TakeQuorumActive(core.Id))
            {
                // Cut off from a quorum: whoever asks must be able to find another leader.
                core.Election.BecomeFollower(core.Term, default);
                return;
            }
        }

        core.Transfer.Tick(now);
        TickProgress();
        core.Transfer.HandOverIfLeaving(now);
        SendDueHeartbeats(now, heardSince);
    }

    // Use: the index of this leader's first entry; committing it opens reads and membership changes.
    public LogIndex TermStart { get; private set; }

    // Use: payload bytes of this term's own proposals not yet handed to apply, against UncommittedBytesMax.
    // Invariant: 0 unless leading.
    public long UncommittedBytes { get; private set; }

    public ProposeOutcome Check(int bytes)
    {
        if (!core.IsLeader || !core.Tracker.Voters.Incoming.Contains(core.Id))
        {
            // A leader that the change under way takes out adds nothing: its log must not grow past what the others
            // have when it goes.
            return ProposeOutcome.NotLeader;
        }

        if (!core.Transfer.Target.IsNone)
        {
            return ProposeOutcome.Transferring;
        }

        if (bytes > core.Config.EntryBytesMax)
        {
            return ProposeOutcome.EntryTooLarge;
        }

        return UncommittedBytes > 0 && UncommittedBytes + bytes > core.Config.UncommittedBytesMax
            ? ProposeOutcome.TooManyUncommittedBytes
            : ProposeOutcome.Accepted;
    }

    public ProposeResult Append(EntryKind kind, ReadOnlyMemory<byte> data, uint dataCrc)
    {
        Invariant.Require(core.IsLeader);
        var entry = new Entry(core.Log.LastIndex.Next(), core.Term, kind, data, dataCrc);
        core.Log.Append(entry);
        UncommittedBytes += data.Length;
        _flushNeeded = true;
        return new ProposeResult(ProposeOutcome.Accepted, entry.Index, entry.Term);
    }

    /// <summary>
    /// What followers may know to be committed: nothing that is not applied here (Read law). Else a read on a follower
    /// could show what a later read under this leader's lease does not show yet, when this store is slower than theirs.
    /// A leader that goes serves no reads any more and tells everything.
    /// </summary>
    public LogIndex CommitToTell => _tellsAll ? core.Log.Committed : LogIndex.Min(core.Log.Committed, core.Log.Applied);

    public void TellCommit()
    {
        if (core.IsLeader && !core.Sleep.IsAsleep)
        {
            _tellCommitOnce = true;
            _flushNeeded = true;
        }
    }

    /// <summary>
    /// The last appends of a leader that was taken out: they tell that the change is committed, or the others would
    /// have to find out by an election. No lease rests on them, so they carry no time.
    /// </summary>
    public void SendLast()
    {
        _tellsAll = true;
        Flush(Instant.Zero, tellCommit: true);
        _tellsAll = false;
    }

    /// <summary>Sends what <see cref="AskFlush"/> asked for.</summary>
    public void FlushIfAsked(Instant now)
    {
        if (_flushNeeded)
        {
            Flush(now, core.Config.CommitAtOnce || _tellCommitOnce);
        }
    }

    /// <summary>Sends every follower what its window lets through, and the risen commit if that is wanted.</summary>
    private void Flush(Instant now, bool tellCommit)
    {
        _flushNeeded = false;
        _tellCommitOnce = false;
        foreach (Progress peer in core.Tracker.Progress)
        {
            if (peer.Id == core.Id)
            {
                continue;
            }

            while (TrySendAppend(peer, evenEmpty: false, now))
            {
                // Until the window is full or nothing is left.
            }

            if (tellCommit && peer.CanRaiseCommit(CommitToTell))
            {
                TrySendAppend(peer, evenEmpty: true, now);
            }
        }

        _sharedSlice = null;
    }

    private bool TrySendAppend(Progress peer, bool evenEmpty, Instant now)
    {
        if (peer.IsPaused)
        {
            return false;
        }

        LogIndex previous = peer.IsProbeSent ? peer.ProbeEnd : peer.Next.Previous();
        if (!core.Log.TryTermAt(previous, out Term previousTerm))
        {
            return TrySendSnapshot(peer);
        }

        List<Entry>? entries = null;
        long bytes = 0;
        ISendWindow? window = core.Config.SendWindow;
        bool roomForEntries = !peer.IsProbeSent && !peer.Inflights.IsFull;
        if (roomForEntries && peer.Next <= core.Log.LastIndex)
        {
            if (window?.TryEnter(peer.Id) == false)
            {
                return false;
            }

            entries = ReadForSending(peer.Next);
            if (entries is null)
            {
                return TrySendSnapshot(peer);
            }

            bytes = Entry.BytesOf(entries);
            window?.OnSent(bytes);
            peer.EntriesSentAt = now;
        }

        if (entries is null && !evenEmpty)
        {
            return false;
        }

        core.Output.Send(new Message
        {
            Kind = MessageKind.Append,
            From = core.Id,
            To = peer.Id,
            Term = core.Term,
            LogIndex = previous,
            LogTerm = previousTerm,
            Entries = (IReadOnlyList<Entry>?)entries ?? [],
            Commit = CommitToTell,
            SentAt = now,
        });
        peer.OnSent(entries?.Count ?? 0, bytes);
        peer.OnCommitSent(LogIndex.Min(CommitToTell, previous + (ulong)(entries?.Count ?? 0)));
        return true;
    }

    private List<Entry>? ReadForSending(LogIndex from)
    {
        if (_sharedSlice is not null && _sharedSliceFrom == from)
        {
            return _sharedSlice;
        }

        var entries = new List<Entry>(core.Log.CountFrom(from));
        if (!core.Log.Slice(from, core.Log.LastIndex.Next(), core.Config.AppendBytesMax, entries))
        {
            return null;
        }

        _sharedSliceFrom = from;
        _sharedSlice = entries;
        if (from == core.Log.HandedToApply.Next() && from > core.Log.Persisted)
        {
            // Proposals that this store has just admitted, so their credits bound the memory (Queue law).
            _sent = entries;
        }

        return entries;
    }

    private bool TrySendSnapshot(Progress peer)
    {
        // To a peer that does not answer a snapshot would only pin its files; one older than the log's start, or than
        // the membership that has this peer in it, would not help. The next heartbeat answer leads back here.
        if (!peer.RecentActive || core.Log.MaySendSnapshot() is not { } snapshot
            || snapshot.Index < core.Log.FirstIndex.Previous() || !Following.Names(snapshot.Conf, peer.Id))
        {
            peer.PauseFlow();
            return false;
        }

        Invariant.Require(snapshot.Index <= core.Log.Committed,
            $"snapshot {snapshot.Index} above commit {core.Log.Committed}");
        peer.BecomeSnapshot(snapshot.Index);
        core.Output.Send(core.NewMessage(MessageKind.Snapshot, peer.Id) with { Snapshot = snapshot });
        return true;
    }

    public void BroadcastHeartbeat(Instant now)
    {
        foreach (Progress peer in core.Tracker.Progress)
        {
            SendHeartbeat(peer, now);
        }
    }

    private void SendDueHeartbeats(Instant now, Instant heardSince)
    {
        foreach (Progress peer in core.Tracker.Progress)
        {
            // A read round needs heartbeats: appends do not carry it.
            if (++peer.QuietTicks >= core.Config.HeartbeatTicks
                && (peer.AckedSentAt <= heardSince || peer.Match < core.Log.LastIndex || core.Reads.PendingCount > 0))
            {
                SendHeartbeat(peer, now);
            }
        }
    }

    /// <summary>Commit is the lesser of ours and what the target surely holds: a heartbeat says nothing of the log
    /// before it.</summary>
    private void SendHeartbeat(Progress peer, Instant now)
    {
        peer.QuietTicks = 0;
        if (peer.Id == core.Id)
        {
            return;
        }

        LogIndex commit = LogIndex.Min(peer.Match, CommitToTell);
        core.Output.Send(new Message
        {
            Kind = MessageKind.Heartbeat,
            From = core.Id,
            To = peer.Id,
            Term = core.Term,
            Commit = commit,
            ReadId = core.Reads.Round,
            SentAt = now,
        });
        peer.OnCommitSent(commit);
    }

    public void OnAppendResponse(in Message message, Instant now)
    {
        if (!core.IsLeader || core.Tracker.Find(message.From) is not { } peer)
        {
            return;
        }

        if (message.LogIndex > core.Log.LastIndex)
        {
            core.NoteDropped();
            return;
        }

        NoteAnswer(peer, message);
        if (message.Reject)
        {
            OnAppendRejected(peer, message);
        }
        else
        {
            OnAppendAccepted(peer, message.LogIndex, now);
        }

        // Asleep nothing is sent: who lags is caught up after the waking (Sleep law).
        _flushNeeded &= !core.Sleep.IsAsleep;
    }

    private void OnAppendRejected(Progress peer, in Message message)
    {
        // An append from before the probe may name the same index, but says nothing about the probe (Silence law).
        // A store that does not have the peer yet echoes no time.
        bool isOlder = message.SentAt != Instant.Zero && message.SentAt < peer.EntriesSentAt;
        if (peer.IsProbeSent && message.LogIndex == peer.ProbeEnd && isOlder)
        {
            return;
        }

        LogIndex hint = LogIndex.Min(message.RejectHint, message.LogIndex);
        if (message.LogTerm > Term.Zero)
        {
            // The follower's log has this term at the hint: nothing above the last place where ours is at most of
            // that term can agree. Both sides skip whole terms, so a long divergent tail costs a round per term, not
            // per entry.
            hint = core.Log.FindConflictByTerm(hint, message.LogTerm).Index;
        }

        if (peer.MaybeDecrease(message.LogIndex, hint))
        {
            if (peer.State == ProgressState.Replicate)
            {
                peer.BecomeProbe();
            }

            _flushNeeded = true;
        }
    }

    private void OnAppendAccepted(Progress peer, LogIndex matched, Instant now)
    {
        bool advanced = peer.MaybeUpdate(matched);
        if (!advanced && !(peer.Match == matched && peer.State == ProgressState.Probe))
        {
            return;
        }

        switch (peer.State)
        {
            case ProgressState.Probe:
                peer.BecomeReplicate();
                break;
            case ProgressState.Snapshot when peer.Match.Next() >= core.Log.FirstIndex:
                // Whether this snapshot arrived or an older one: the log reaches it again.
                peer.BecomeProbe();
                peer.BecomeReplicate();
                break;
            case ProgressState.Snapshot when peer.Match >= peer.PendingSnapshot:
                // It arrived, but the log was cut on meanwhile: a newer one follows.
                peer.BecomeProbe();
                break;
            case ProgressState.Snapshot:
                break;
            case ProgressState.Replicate:
                peer.Inflights.FreeTo(matched);
                break;
            default:
                throw Invariant.Unreachable(peer.State);
        }

        MaybeCommit();
        if (peer.Next <= core.Log.LastIndex || (core.Config.CommitAtOnce && peer.CanRaiseCommit(CommitToTell)))
        {
            _flushNeeded = true;
        }

        core.Transfer.MaybeFinish(peer, now);
    }

    public void OnHeartbeatResponse(in Message message, Instant now)
    {
        if (!core.IsLeader || core.Tracker.Find(message.From) is not { } peer)
        {
            return;
        }

        NoteAnswer(peer, message);
        if (message.ReadId <= core.Reads.Round)
        {
            peer.OnReadRoundAck(message.ReadId);
            core.Reads.Complete();
        }

        peer.ResumeFlow();
        if (!core.Sleep.IsAsleep && (peer.Match < core.Log.LastIndex || peer.State == ProgressState.Probe))
        {
            // Whatever was under way may be lost: one more message, without entries if the window is full.
            TrySendAppend(peer, evenEmpty: true, now);
            _sharedSlice = null;
        }
    }

    private static void NoteAnswer(Progress peer, in Message message)
    {
        peer.RecentActive = true;
        peer.SilentTicks = 0;
        peer.OnKnownCommit(message.Commit);
        peer.OnLeaseAck(message.SentAt);
    }

    /// <summary>Commits what a quorum has durable, if it is of this term.</summary>
    public void MaybeCommit()
    {
        LogIndex quorum = core.Tracker.QuorumMatch();
        if (quorum < TermStart || !core.Log.CommitTo(quorum))
        {
            return;
        }

        Invariant.Require(core.Log.Matches(quorum, core.Term), $"entry {quorum} is not of term {core.Term}");
        _flushNeeded |= core.Config.CommitAtOnce;
    }

    public void OnUnreachable(PeerId peer)
    {
        if (core.IsLeader && core.Tracker.Find(peer) is { State: ProgressState.Replicate } progress && peer != core.Id)
        {
            progress.BecomeProbe();
        }
    }

    public void OnSnapshotReport(PeerId peer, bool ok)
    {
        if (!core.IsLeader || core.Tracker.Find(peer) is not { State: ProgressState.Snapshot } progress)
        {
            return;
        }

        if (ok)
        {
            progress.BecomeProbe();
        }
        else
        {
            progress.OnSnapshotFailed();
        }

        // Sent is not yet installed, and a failed way is not tried again at once: wait for the next heartbeat's answer.
        progress.PauseFlow();
    }

    /// <summary>
    /// Counts silence. A snapshot that was lost without a report must not leave its peer behind for ever.
    /// </summary>
    private void TickProgress()
    {
        foreach (Progress peer in core.Tracker.Progress)
        {
            peer.SilentTicks += peer.SilentTicks < int.MaxValue ? 1 : 0;
            if (peer.State == ProgressState.Snapshot && ++peer.SnapshotElapsed >= core.Config.SnapshotTicks)
            {
                OnSnapshotReport(peer.Id, ok: false);
            }
        }
    }
}
