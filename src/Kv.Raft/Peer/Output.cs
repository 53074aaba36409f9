// Owns what leaves the core: the Ready, and which messages wait for the disk. Three ways to send:
//   Send, at once, beside the write:
//     Append, Heartbeat, Snapshot, TimeoutNow, ReadIndexResponse of a leader: its term and its own vote were durable
//     before it led, and it does not count its own log before that is durable, so nobody relies on what its disk may
//     lose;
//     PreVote: binds nobody, and what it claims is asked again, durably, by the Vote;
//     ReadIndex: a question.
//   SendClaim, at once when term and vote are durable, else after the write:
//     HeartbeatResponse and refusals: they show this peer's term and acknowledge a leader of it, but claim nothing of
//     the log. The promise they make needs no disk: a start promises anew (Lease law). During a snapshot install they
//     wait too (Snapshot law: until it is done the peer acknowledges nothing).
//   SendAfterPersist, when everything accepted so far is durable:
//     Vote: others' answers rest on the term, on the own vote, and on the log it claims;
//     VoteResponse that grants: a vote forgotten is a vote given twice;
//     AppendResponse that accepts: the leader counts it as durable.
// Invariant: writes complete in order, so a message released by write n finds everything before n durable.
using Kv.Base;

namespace Kv.Raft;

internal sealed class Output(PeerCore core, HardState atStart)
{
    // Use: what the last write carried, to see what changed. Invariant: at or ahead of the durable one.
    private HardState _handedHardState = atStart;

    private HardState _durableHardState = atStart with { Term = core.Term };
    private ulong _lastPersistNumber;
    private List<Message>? _messages;
    private List<Message>? _afterPersist;

    // Use: messages that wait for a write handed out earlier, because no newer one follows. Invariant: numbers rise.
    private List<HeldMessage>? _held;

    // Use: pages given to apply and not yet applied, oldest first, to bound what waits there.
    private ShortQueue<(LogIndex Last, long Bytes)> _applyPages;

    private long _applyBytes;

    private readonly record struct HeldMessage(ulong Number, Message Message);

    public bool HasReady =>
        _messages is not null || _afterPersist is not null || core.Reads.HasAnswers || core.Leading.IsFlushAsked
        || core.Reads.HasNew || core.Log.Unstable.HasUnhanded || TermOrVoteChanged || MayHandToApply;

    public bool DelaysApply { get; set; }

    public bool HoldsBackCommitted => !DelaysApply && core.Log.Applicable > core.Log.HandedToApply && !MayHandToApply;

    public Ready TakeReady(Instant now)
    {
        if (core.Reads.HasNew)
        {
            core.Reads.StartRound(now);
        }

        core.Leading.FlushIfAsked(now);
        ulong number = 0;
        HardState? hardState = null;
        IReadOnlyList<Entry> entries = [];
        SnapshotMeta? snapshot = null;
        if (core.Log.Unstable.HasUnhanded || TermOrVoteChanged)
        {
            var current = new HardState(core.Term, core.Vote, core.Log.Committed);
            hardState = current == _handedHardState ? null : current;
            _handedHardState = current;
            number = ++_lastPersistNumber;
            (entries, snapshot) = core.Log.Unstable.HandOut(number, current, core.Config.Lists?.Entries.Rent());
        }

        IReadOnlyList<Message> afterPersist = TakeAfterPersist(number);
        List<Message>? messages = _messages;
        _messages = null;
        return new Ready
        {
            HardState = hardState,
            Entries = entries,
            Snapshot = snapshot,
            Messages = (IReadOnlyList<Message>?)messages ?? [],
            MessagesAfterPersist = afterPersist,
            CommittedEntries = TakeCommitted(),
            ReadStates = core.Reads.TakeAnswers(),
            MustSync = number != 0,
            PersistNumber = number,
        };
    }

    public void OnPersisted(ulong persistNumber, Instant now)
    {
        Invariant.Require(persistNumber <= _lastPersistNumber, $"write {persistNumber} was never handed out");
        if (core.Log.OnPersisted(persistNumber, out SnapshotMeta? installed) is not { } newest)
        {
            return;
        }

        if (installed is not null)
        {
            // Not before: until then apply may still make changes that stand in the old log.
            core.Tracker.SetConf(installed.Conf);
        }

        _durableHardState = newest.HardState;
        ReleaseHeld(persistNumber);
        core.Election.CountOwnVote();
        if (core.IsLeader && core.Tracker.Find(core.Id) is { } self && self.MaybeUpdate(core.Log.Persisted))
        {
            core.Leading.MaybeCommit();
        }
    }

    private bool TermOrVoteChanged => core.Term != _handedHardState.Term || core.Vote != _handedHardState.Vote;

    /// <summary>Whether this peer's vote for itself in this term survives a crash.</summary>
    public bool IsOwnVoteDurable => _durableHardState.Term == core.Term && _durableHardState.Vote == core.Id;

    private bool TermAndVoteDurable => core.Term == _durableHardState.Term && core.Vote == _durableHardState.Vote;

    private bool MayHandToApply =>
        !DelaysApply && core.Log.Applicable > core.Log.HandedToApply
        && (_applyBytes < core.Config.CommittedBytesPerReadyMax || _applyPages.Count == 0);

    public void Send(in Message message) => (_messages ??= RentMessages()).Add(message);

    public void SendClaim(in Message message)
    {
        if (TermAndVoteDurable && core.Log.Unstable.Snapshot is null)
        {
            Send(message);
        }
        else
        {
            AddAfterPersist(message);
        }
    }

    public void SendAfterPersist(in Message message)
    {
        if (TermAndVoteDurable && !core.Log.Unstable.HasUnhanded && !core.Log.Unstable.HasPendingWrites)
        {
            Send(message);
        }
        else
        {
            AddAfterPersist(message);
        }
    }

    /// <summary>
    /// An acceptance takes the place of the one just before it that says less: all of them would be sent in the same
    /// moment.
    /// </summary>
    private void AddAfterPersist(in Message message)
    {
        _afterPersist ??= RentMessages();
        if (_afterPersist.Count > 0 && Supersedes(message, _afterPersist[^1]))
        {
            _afterPersist[^1] = message;
        }
        else
        {
            _afterPersist.Add(message);
        }
    }

    private List<Message> RentMessages() => core.Config.Lists?.Messages.Rent() ?? [];

    private static bool Supersedes(in Message newer, in Message older) =>
        newer.Kind == older.Kind && newer.To == older.To && newer.Term == older.Term && !newer.Reject && !older.Reject
        && newer.SentAt >= older.SentAt
        && ((newer.Kind == MessageKind.AppendResponse && newer.LogIndex >= older.LogIndex)
            || (newer.Kind == MessageKind.HeartbeatResponse && newer.ReadId >= older.ReadId));

    private IReadOnlyList<Message> TakeAfterPersist(ulong number)
    {
        if (_afterPersist is not { } waiting)
        {
            return [];
        }

        _afterPersist = null;
        if (number != 0)
        {
            return waiting;
        }

        if (!core.Log.Unstable.HasPendingWrites)
        {
            // What they waited for became durable in the meantime.
            (_messages ??= RentMessages()).AddRange(waiting);
            return [];
        }

        _held ??= [];
        foreach (Message message in waiting)
        {
            if (_held.Count > 0 && _held[^1].Number == _lastPersistNumber && Supersedes(message, _held[^1].Message))
            {
                _held[^1] = new HeldMessage(_lastPersistNumber, message);
            }
            else
            {
                _held.Add(new HeldMessage(_lastPersistNumber, message));
            }
        }

        return [];
    }

    private void ReleaseHeld(ulong number)
    {
        int released = 0;
        while (_held is not null && released < _held.Count && _held[released].Number <= number)
        {
            Send(_held[released].Message);
            released++;
        }

        if (_held is not null && released > 0)
        {
            _held.RemoveRange(0, released);
            _held = _held.Count == 0 ? null : _held;
        }
    }

    private IReadOnlyList<Entry> TakeCommitted()
    {
        if (!MayHandToApply)
        {
            return [];
        }

        List<Entry> page = core.Log.TakeCommitted(core.Config.CommittedBytesPerReadyMax, core.Leading.TakeSent());
        long bytes = 0;
        foreach (Entry entry in page)
        {
            bytes += entry.Data.Length;
            core.Leading.OnHandedToApply(entry);
        }

        _applyPages.Enqueue((page[^1].Index, bytes));
        _applyBytes += bytes;
        return page;
    }

    public void ForgetApplyPages()
    {
        _applyPages = default;
        _applyBytes = 0;
    }

    public void ReleaseApplyBytes()
    {
        while (_applyPages.Count > 0 && _applyPages[0].Last <= core.Log.Applied)
        {
            _applyBytes -= _applyPages.Dequeue().Bytes;
        }
    }
}
