// Owns ReadIndex (Raft dissertation §6.4): a read is linearizable at the commit index of a leader that proves, by a
// heartbeat round begun after the read arrived, that it led then. Invariants:
//   a round's number is never used twice in this peer's life; a read counts only rounds begun after it came;
//   no read is answered before this leader has committed in its own term;
//   a change of role or leader refuses what waits: it is never answered from the new state.
using Kv.Base;

namespace Kv.Raft;

internal sealed class ReadRounds(PeerCore core)
{
    // Use: reads that came since the last round began; they make the next one.
    private List<PendingRead>? _newReads;

    // Use: reads whose round is under way. Invariant: rounds rise from front to back.
    private Queue<PendingRead>? _waitingReads;

    // Use: what this follower asked its leader and was not yet answered; only these answers are believed. Bounded by
    // PendingReadsMax, and cleared of what was lost: AskedAt counts ticks. Invariant: oldest first.
    private List<(ulong ReadId, Instant SentAt, long AskedAt)>? _forwardedReads;

    private long _ticks;
    private List<ReadState>? _readStates;

    private readonly record struct PendingRead(
        ulong Round, LogIndex Index, PeerId Origin, ulong ReadId, Instant SentAt);

    // Use: the number of the newest round; heartbeats carry it. Invariant: only rises.
    public ulong Round { get; private set; }

    /// <summary>See <see cref="RaftPeer.OnApplying"/>.</summary>
    public LogIndex Applying { get; set; }

    public bool HasNew => _newReads is not null;

    public bool HasAnswers => _readStates is not null;

    public IReadOnlyList<ReadState> TakeAnswers()
    {
        List<ReadState>? answers = _readStates;
        _readStates = null;
        return (IReadOnlyList<ReadState>?)answers ?? [];
    }

    public bool ReadIndex(ulong readId, Instant now)
    {
        if (core.IsLeader)
        {
            if (!core.Leading.CommittedInOwnTerm || PendingCount >= core.Config.PendingReadsMax)
            {
                return false;
            }

            if (core.Tracker.Voters.IsSoleVoter(core.Id))
            {
                AddReadState(new ReadState(readId, IndexToRead, Refused: false));
                return true;
            }

            core.Sleep.WakeLeader(now);
            (_newReads ??= []).Add(new PendingRead(0, LogIndex.Zero, core.Id, readId, now));
            return true;
        }

        if (core.Role != Role.Follower || core.Leader.IsNone
            || (_forwardedReads?.Count ?? 0) >= core.Config.PendingReadsMax)
        {
            return false;
        }

        core.Sleep.WakeFollower();
        (_forwardedReads ??= []).Add((readId, now, _ticks));
        core.Output.Send(core.NewMessage(MessageKind.ReadIndex, core.Leader) with { ReadId = readId, SentAt = now });
        return true;
    }

    /// <summary>
    /// What a read that comes now must show: whatever was answered before it was applied here, or by a leader before
    /// this one (dissertation §6.4 takes the commit index; followers hear of no more than this, see CommitToTell).
    /// </summary>
    private LogIndex IndexToRead =>
        core.Log.Applied >= core.Leading.TermStart ? LogIndex.Greater(core.Log.Applied, Applying) : core.Log.Committed;

    public int PendingCount => (_newReads?.Count ?? 0) + (_waitingReads?.Count ?? 0);

    public void OnReadIndex(Message message)
    {
        var read = new PendingRead(0, LogIndex.Zero, message.From, message.ReadId, message.SentAt);
        if (!core.Leading.CommittedInOwnTerm || !core.Tracker.IsKnown(message.From)
            || PendingCount >= core.Config.PendingReadsMax)
        {
            Refuse(read);
        }
        else if (core.Tracker.Voters.IsSoleVoter(core.Id))
        {
            Answer(read with { Index = IndexToRead });
        }
        else
        {
            (_newReads ??= []).Add(read);
        }
    }

    public void OnReadIndexResponse(Message message)
    {
        if (message.From != core.Leader || _forwardedReads is null)
        {
            return;
        }

        int at = _forwardedReads.FindIndex(read => read.ReadId == message.ReadId && read.SentAt == message.SentAt);
        if (at < 0)
        {
            return;
        }

        _forwardedReads.RemoveAt(at);
        AddReadState(new ReadState(message.ReadId, message.LogIndex, Refused: message.Reject));
    }

    /// <summary>One heartbeat round for all reads that came since the last.</summary>
    public void StartRound(Instant now)
    {
        Invariant.Require(core.Leading.CommittedInOwnTerm && _newReads is { Count: > 0 });
        Round++;
        _waitingReads ??= new Queue<PendingRead>();
        foreach (PendingRead read in _newReads)
        {
            _waitingReads.Enqueue(read with { Round = Round, Index = IndexToRead });
        }

        _newReads = null;
        core.Leading.BroadcastHeartbeat(now);
    }

    public void Complete()
    {
        if (_waitingReads is not { Count: > 0 })
        {
            return;
        }

        ulong proved = core.Tracker.QuorumReadRound(core.Id, Round);
        while (_waitingReads.Count > 0 && _waitingReads.Peek().Round <= proved)
        {
            Answer(_waitingReads.Dequeue());
        }

        if (_waitingReads.Count == 0)
        {
            _waitingReads = null;
        }
    }

    private void Answer(PendingRead read)
    {
        if (read.Origin == core.Id)
        {
            AddReadState(new ReadState(read.ReadId, read.Index, Refused: false));
        }
        else
        {
            core.Output.Send(core.NewMessage(MessageKind.ReadIndexResponse, read.Origin) with
            {
                ReadId = read.ReadId,
                SentAt = read.SentAt,
                LogIndex = read.Index,
            });
        }
    }

    private void Refuse(PendingRead read)
    {
        if (read.Origin == core.Id)
        {
            AddReadState(new ReadState(read.ReadId, LogIndex.Zero, Refused: true));
        }
        else
        {
            core.Output.Send(core.NewMessage(MessageKind.ReadIndexResponse, read.Origin) with
            {
                ReadId = read.ReadId,
                SentAt = read.SentAt,
                Reject = true,
            });
        }
    }

    public void RefuseAll()
    {
        foreach (PendingRead read in _waitingReads ?? [])
        {
            Refuse(read);
        }

        foreach (PendingRead read in _newReads ?? [])
        {
            Refuse(read);
        }

        _waitingReads = null;
        _newReads = null;
        RefuseForwarded();
    }

    public void RefuseForwarded()
    {
        foreach ((ulong readId, _, _) in _forwardedReads ?? [])
        {
            AddReadState(new ReadState(readId, LogIndex.Zero, Refused: true));
        }

        _forwardedReads = null;
    }

    /// <summary>What was not answered for two election intervals is lost: question or answer.</summary>
    public void TickForwarded()
    {
        _ticks++;
        int lost = 0;
        while (_forwardedReads is not null && lost < _forwardedReads.Count
            && _ticks - _forwardedReads[lost].AskedAt >= 2L * core.Config.ElectionTicks)
        {
            AddReadState(new ReadState(_forwardedReads[lost].ReadId, LogIndex.Zero, Refused: true));
            lost++;
        }

        if (lost > 0)
        {
            _forwardedReads!.RemoveRange(0, lost);
            _forwardedReads = _forwardedReads.Count == 0 ? null : _forwardedReads;
        }
    }

    private void AddReadState(ReadState state) => (_readStates ??= []).Add(state);
}
