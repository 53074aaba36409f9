using Kv.Base;
using Kv.Engine;
using Kv.Engine.Files;
using Kv.Protocol.Raft.V1;

namespace Kv.Store.Snapshots;

/// <summary>Snapshots that leave: few at a time, within a rate, and none made that nobody would take.</summary>
internal sealed class SnapshotSends(SnapshotTurn turn) : IDisposable
{
    /// <summary>Written of a snapshot in one turn; between turns others are served.</summary>
    private const long MakeBytesPerTurn = 1024 * 1024;

    /// <summary>As many bytes as a turn makes, so that making the next snapshot does not slow this one.</summary>
    private const int ChunksPerTurn = 4;

    /// <summary>Files are made faster than they are sent, so that the next ones are ready in time.</summary>
    private const int MadePerSent = 4;

    /// <summary>Snapshots on the way to stores that stand still, beside those that move: each has its files.</summary>
    private const int SilentSendsMax = 16;

    /// <summary>After so many questions without an answer the receiver counts as gone.</summary>
    private const long UnansweredQuestionsMax = 10;

    /// <summary>
    /// How long the log is kept for a peer that was just made. Then the raft loop's own rule for slow peers holds.
    /// </summary>
    private const int PinAfterMs = 5_000;

    private const int FirstWindowBytes = 128 * 1024;
    private const int ChunksPerWindowMin = 8;
    private const int ChunkBytesMin = 8 * 1024;

    /// <summary>Enough to carry the manifest, by which the receiver may refuse.</summary>
    private const int SmallChunkBytes = 64;

    private readonly SnapshotPins _pins = new();
    private readonly Dictionary<StoreId, ByteWindow> _windows = [];

    /// <summary>Peers that need a snapshot, each with why its store refused one last.</summary>
    private readonly Dictionary<(RegionId Region, PeerId To), string> _wished = [];
    private readonly List<(SnapshotSend Wish, Instant NotBefore)> _waiting = [];
    private readonly List<OutgoingSnapshot> _outgoing = [];
    private readonly List<(SnapshotSend Wish, LogIndex Index, Instant Due)> _failed = [];
    private Instant _creditAt;
    private long _credit;

    // Written by the snapshot loop, read by any thread.
    private volatile (RegionId Region, PeerId To, long Bytes)[] _left = [];

    /// <summary>
    /// Like the credit to send: reading and writing costs others too. Small ones need not wait.
    /// </summary>
    private long _makeCredit = MakeBytesPerTurn;

    public SnapshotPins Pins => _pins;

    public int Count => _outgoing.Count;

    public int WaitingCount => _waiting.Count;

    public bool IsIdle => _outgoing.Count + _waiting.Count + _failed.Count == 0;

    public long SentCount { get; private set; }

    public long SentBytes { get; private set; }

    /// <summary>What the receiver lacks of a snapshot; null = none is being sent to it. Any thread.</summary>
    public long? BytesLeft(RegionId region, PeerId to) =>
        _left.Where(one => one.Region == region && one.To == to).Select(static one => (long?)one.Bytes).Min();

    public void Wish(SnapshotSend wish)
    {
        if (_wished.TryAdd((wish.Region.Id, wish.To.Id), ""))
        {
            _waiting.Add((wish, turn.Now));
        }
    }

    public bool Run()
    {
        TellFailed();
        BeginWaiting();
        FillCredit();
        bool worked = false;
        foreach (OutgoingSnapshot outgoing in _outgoing.ToArray())
        {
            try
            {
                worked |= Advance(outgoing);
            }
            catch (Exception e) when (e is EngineException or StorageException)
            {
                // Whether the disk fails for good is found out by those who must write.
                Fail(outgoing, e.Message);
            }
        }

        _left =
        [
            .. _outgoing.Where(static one => one.Content is not null)
                .Select(static one => (one.Wish.Region.Id, one.Wish.To.Id, one.Content!.Bytes - one.Received)),
        ];
        if (IsIdle)
        {
            // The lines may be different by the next time.
            _windows.Clear();
        }

        return worked;
    }

    private ByteWindow WindowTo(StoreId store)
    {
        _windows.TryAdd(store, new ByteWindow(FirstWindowBytes, turn.Options.SnapshotWindowBytes));
        return _windows[store];
    }

    private int ChunkBytes(OutgoingSnapshot outgoing) =>
        !outgoing.IsAccepted || Buggify.At("store.snapshot.smallChunk")
            ? SmallChunkBytes
            : (int)Math.Min(
                turn.Options.SnapshotChunkBytes, Math.Max(ChunkBytesMin, outgoing.Window.Limit / ChunksPerWindowMin));

    private void BeginWaiting()
    {
        for (int i = 0; i < _waiting.Count; i++)
        {
            (SnapshotSend wish, Instant notBefore) = _waiting[i];
            if (notBefore > turn.Now || !MaySend(wish.Region.Id))
            {
                continue;
            }

            _waiting.RemoveAt(i--);
            if (!wish.Region.IsGone && wish.Region.Descriptor.PeerOf(wish.To.Id) is not null
                && (wish.MissesVote || wish.Region.Leader.Peer == wish.Region.Self))
            {
                _outgoing.Add(new OutgoingSnapshot(wish, turn.NextNumber(), WindowTo(wish.To.Store), turn.Now));
            }
            else
            {
                // Whoever leads now finds out by itself who needs one.
                _failed.Add((wish, LogIndex.Zero, turn.Now));
            }
        }
    }

    /// <summary>
    /// Whether there is a place for one more. Those to stores that say nothing, or that have all of it, keep theirs
    /// only as long as nobody else wants it.
    /// </summary>
    private bool MaySend(RegionId region)
    {
        int moving = _outgoing.Count(o => o.Wish.Region.Id != RegionId.System
            && (o.Phase == SendPhase.Making || !(StandsStill(o) || o.HasArrived)));
        return region == RegionId.System
            || (moving < turn.Options.SnapshotSendsMax
                && _outgoing.Count < turn.Options.SnapshotSendsMax + SilentSendsMax);
    }

    private bool StandsStill(OutgoingSnapshot outgoing) =>
        turn.Now.MsSince(outgoing.MovedAt) >= SnapshotTurn.SilentAnswersMax * turn.Options.SnapshotAnswerMs;

    /// <summary>True when it can go on at once.</summary>
    private bool Advance(OutgoingSnapshot outgoing)
    {
        // One who does not even answer the question must not keep a place from others.
        long patienceMs = outgoing.Phase == SendPhase.Asking
            ? Math.Min(UnansweredQuestionsMax * turn.Options.SnapshotAnswerMs, turn.Options.SnapshotGiveUpMs)
            : turn.Options.SnapshotGiveUpMs;
        if (turn.Now.MsSince(outgoing.NewsAt) >= patienceMs && outgoing.Phase != SendPhase.Making)
        {
            Fail(outgoing, "no progress");
            return false;
        }

        if (outgoing.Wish.Region.Descriptor.PeerOf(outgoing.Wish.To.Id) is null)
        {
            Fail(outgoing, $"peer {outgoing.Wish.To.Id} has left the region");
            return false;
        }

        switch (outgoing.Phase)
        {
            case SendPhase.Asking:
                AskWhenDue(outgoing);
                return false;
            case SendPhase.Making:
                return Make(outgoing);
            case SendPhase.Sending:
                if (StandsStill(outgoing))
                {
                    YieldLog(outgoing);
                }

                return SendSome(outgoing);
            default:
                throw Invariant.Unreachable(outgoing.Phase);
        }
    }

    private void AskWhenDue(OutgoingSnapshot outgoing)
    {
        if (turn.Now >= outgoing.AskAt)
        {
            outgoing.AskAt = turn.Now.PlusMs(turn.Options.SnapshotAnswerMs);
            Post(outgoing, outgoing.Question());
        }
    }

    private bool Make(OutgoingSnapshot outgoing)
    {
        RegionHandle region = outgoing.Wish.Region;
        if (outgoing.Maker is null)
        {
            // Pinned before the view is taken: it can only be newer, and so is whatever was cut until now.
            _pins.Set(outgoing.Id, region.Id, region.Applied);
            outgoing.Maker = SnapshotMaker.Begin(turn.Context.Engine, turn.Files, outgoing.Id, region.Id);
            if (region.IsGone || region.Damage is not null)
            {
                // Its own peer is being replaced, or its data made anew: the view may hold half of that (Snapshot law).
                Fail(outgoing, region.IsGone ? "its peer here is gone" : "its data here is corrupt");
                return false;
            }

            if (outgoing.Maker?.IsIncomplete == true)
            {
                Fail(outgoing, "a large write is being applied here");
                return false;
            }

            if (outgoing.Maker?.Record.Descriptor.PeerOf(outgoing.Wish.To.Id) is null)
            {
                Fail(outgoing, $"peer {outgoing.Wish.To.Id} does not belong to it here");
                return false;
            }

            _pins.Set(outgoing.Id, region.Id, outgoing.Maker.Index);
        }

        // One after the other: snapshots that are made together would leave nothing to send meanwhile.
        OutgoingSnapshot? next = _outgoing.Find(static other => other.Phase == SendPhase.Making);
        if (_makeCredit <= 0 || (outgoing != next && region.Id != RegionId.System))
        {
            return false;
        }

        long left = MakeBytesPerTurn;
        SnapshotContent? made = outgoing.Maker.Step(ref left);
        _makeCredit -= MakeBytesPerTurn - left;
        if (made is { } content)
        {
            outgoing.BeginSending(content, (uint)turn.Context.Engine.TableFormat, turn.Files, turn.Now);
            SnapshotLog.Sending(
                turn.Context.Logger, region.Id.Value, content.Index.Value, content.Bytes, outgoing.Wish.To.Store.Value);
        }

        return true;
    }

    private bool SendSome(OutgoingSnapshot outgoing)
    {
        int sentCount = 0;
        while (sentCount < ChunksPerTurn && SendOn(outgoing))
        {
            sentCount++;
        }

        return sentCount > 0;
    }

    private bool SendOn(OutgoingSnapshot outgoing)
    {
        if (turn.Now < outgoing.NotBefore)
        {
            return false;
        }

        // The question follows the chunks on their connection, so it meets a gap only if one of them was lost.
        if (outgoing.Next > 0 && turn.Now.MsSince(outgoing.NewsAt) >= turn.Options.SnapshotAnswerMs)
        {
            AskWhenDue(outgoing);
        }

        if (outgoing.HasAllSent || _credit <= 0 || !outgoing.HasRoom)
        {
            return false;
        }

        SnapshotChunk chunk = outgoing.NextChunk(ChunkBytes(outgoing));
        if (!Post(outgoing, chunk))
        {
            return false;
        }

        outgoing.OnSent(chunk.Data.Length, turn.Now);
        _credit -= chunk.Data.Length;
        SentBytes += chunk.Data.Length;

        // Last in the next turn: when the rate is short, all get their share of it.
        _outgoing.Remove(outgoing);
        _outgoing.Add(outgoing);
        return true;
    }

    private bool Post(OutgoingSnapshot outgoing, SnapshotChunk chunk)
    {
        var envelope = new StoreEnvelope();
        envelope.SnapshotChunks.Add(chunk);
        return turn.Context.Transport.TrySend(outgoing.Wish.To.Store, Lane.Snapshot, envelope);
    }

    private void FillCredit()
    {
        long rate = turn.Options.SnapshotBytesPerSecond;
        long microseconds = Math.Min(100_000, (turn.Now.Nanoseconds - _creditAt.Nanoseconds) / 1_000);
        long more = rate * microseconds / 1_000_000;
        _credit = Math.Min(rate / 10, _credit + more);
        _makeCredit = Math.Min(Math.Max(MadePerSent * rate / 10, MakeBytesPerTurn), _makeCredit + (MadePerSent * more));
        _creditAt = turn.Now;
    }

    public void TakeAnswer(StoreId from, SnapshotAnswer answer)
    {
        OutgoingSnapshot? outgoing = _outgoing.Find(o => o.Id == answer.SnapshotId && o.Wish.To.Store == from);
        if (outgoing is null)
        {
            return;
        }

        switch (answer.Outcome)
        {
            case SnapshotOutcome.GoesOn when outgoing.Phase == SendPhase.Asking:
                outgoing.Phase = SendPhase.Making;
                break;
            case SnapshotOutcome.GoesOn when outgoing.Phase == SendPhase.Sending:
                outgoing.OnAnswer(answer, turn.Now);
                break;
            case SnapshotOutcome.GoesOn:
                break;
            case SnapshotOutcome.Refused when outgoing.Phase == SendPhase.Sending:
                NoteRefusal(outgoing.Wish, answer.Reason);
                YieldLog(outgoing);
                outgoing.OnRefused(turn.Now.PlusMs(turn.Options.SnapshotRetryMs));
                break;
            case SnapshotOutcome.Refused:
                // Others may have a receiver with room.
                NoteRefusal(outgoing.Wish, answer.Reason);
                End(outgoing);
                _waiting.Add((outgoing.Wish, turn.Now.PlusMs(turn.Options.SnapshotRetryMs)));
                break;
            case SnapshotOutcome.Installed when outgoing.Content is { } content:
                End(outgoing, PinAfterMs);
                _wished.Remove((outgoing.Wish.Region.Id, outgoing.Wish.To.Id));
                SentCount++;
                SnapshotLog.Sent(
                    turn.Context.Logger, outgoing.Wish.Region.Id.Value, from.Value, content.Index.Value);
                turn.Owner.OnSnapshotSent(outgoing.Wish.Region.Id, outgoing.Wish.To.Id, content.Index, ok: true);
                break;
            case SnapshotOutcome.Installed:
            case SnapshotOutcome.Failed:
            default:
                Fail(outgoing, answer.Reason);
                break;
        }
    }

    /// <summary>Said once as long as it stays the same: it may stay so for long.</summary>
    private void NoteRefusal(SnapshotSend wish, string reason)
    {
        (RegionId, PeerId) key = (wish.Region.Id, wish.To.Id);
        if (_wished.TryGetValue(key, out string? last) && last != reason)
        {
            _wished[key] = reason;
            SnapshotLog.Refused(turn.Context.Logger, wish.Region.Id.Value, wish.To.Store.Value, reason);
        }
    }

    /// <summary>
    /// Told only after a while: the core asks for another one as soon as it hears, and making one is dear.
    /// </summary>
    private void Fail(OutgoingSnapshot outgoing, string reason)
    {
        End(outgoing);
        turn.NoteFailed();
        SnapshotSend wish = outgoing.Wish;
        SnapshotLog.SendFailed(turn.Context.Logger, wish.Region.Id.Value, wish.To.Store.Value, reason);
        _failed.Add((wish, outgoing.Content?.Index ?? LogIndex.Zero, turn.Now.PlusMs(turn.Options.SnapshotRetryMs)));
    }

    private void TellFailed()
    {
        for (int i = 0; i < _failed.Count; i++)
        {
            (SnapshotSend wish, LogIndex index, Instant due) = _failed[i];
            if (due <= turn.Now)
            {
                _failed.RemoveAt(i--);
                _wished.Remove((wish.Region.Id, wish.To.Id));
                turn.Owner.OnSnapshotSent(wish.Region.Id, wish.To.Id, index, ok: false);
            }
        }
    }

    /// <summary>
    /// A receiver may take nothing for long, and writes are refused once the log is full. The files stay: most likely
    /// the log is still there when the receiver comes round.
    /// </summary>
    private void YieldLog(OutgoingSnapshot outgoing)
    {
        if (!outgoing.YieldsLog)
        {
            outgoing.YieldsLog = true;
            _pins.Yield(outgoing.Id);
        }
    }

    private void End(OutgoingSnapshot outgoing, int pinMs = 0)
    {
        _outgoing.Remove(outgoing);
        outgoing.Dispose();
        turn.Files.Remove(outgoing.Id);
        _pins.Release(outgoing.Id, turn.Now.PlusMs(pinMs));
    }

    /// <summary>Gives back what it holds of the engine and the disk. Files are left for the next start.</summary>
    public void Dispose()
    {
        foreach (OutgoingSnapshot outgoing in _outgoing)
        {
            outgoing.Dispose();
        }
    }
}
