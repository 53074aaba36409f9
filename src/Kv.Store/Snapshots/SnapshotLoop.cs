// Owns the snapshots of a store on their way: made here and sent, or received and installed. It touches the disk for
// long, so that neither the raft loop nor the apply loop has to; what happens to a peer is decided by the raft loop.
//
// Invariants: at most one snapshot per region comes in, and one per peer goes out; between Install and the owner's
// OnSnapshotInstalled nobody else touches the region's range, its rows in meta or its log.
using Kv.Base;
using Kv.Protocol.Raft.V1;
using Kv.Store.Meta;

namespace Kv.Store.Snapshots;

internal sealed class SnapshotLoop : Pump, IDisposable
{
    /// <summary>While anything is under way it looks so often whether something is due.</summary>
    private const int TurnMs = 20;

    private readonly SnapshotTurn _turn;
    private readonly SnapshotSends _sends;
    private readonly SnapshotReceives _receives;
    private readonly Mailbox<Action> _mail;
    private Instant _nextDue = Instant.Never;

    // Read by status pages.
    private volatile SnapshotNumbers _numbers = new(0, 0, 0, 0, 0, 0, 0, 0);

    // Read by the raft loop, for its reports.
    private volatile (RegionId Region, int PerMille)[] _receiving = [];

    // Written by who delivers chunks (up) and this loop (down).
    private long _chunkBytesWaiting;

    /// <param name="context">Its folder was swept by <see cref="SnapshotRecovery"/> in this life.</param>
    /// <param name="table">The store's live peers.</param>
    /// <param name="owner">Decides, and hears how things ended.</param>
    public SnapshotLoop(StoreContext context, RegionTable table, ISnapshotOwner owner)
    {
        _turn = new SnapshotTurn(context, table, owner);
        _sends = new SnapshotSends(_turn);
        _receives = new SnapshotReceives(_turn);

        // Chunks are bounded by their bytes (see OnChunk); all else by the number of peers.
        _mail = new Mailbox<Action>(this, int.MaxValue);
    }

    public override string Name => "snapshot";

    public override Instant NextDue => _nextDue;

    public SnapshotNumbers Numbers => _numbers;

    /// <summary>How much of each incoming snapshot has arrived. Any thread may read it.</summary>
    public IReadOnlyList<(RegionId Region, int PerMille)> Receiving => _receiving;

    /// <summary>
    /// Makes the peer anew from a snapshot of this store. Once per peer at a time: a repetition changes nothing.
    /// </summary>
    public void Send(SnapshotSend send) => _mail.Post(() => _sends.Wish(send));

    /// <summary>
    /// The raft log of the region must not be cut beyond this while a snapshot of it is under way (Cut law); null when
    /// none is. Any thread.
    /// </summary>
    public LogIndex? PinnedIndex(RegionId region, bool isCrowded = false) => _sends.Pins.Find(region, isCrowded);

    /// <inheritdoc cref="SnapshotSends.BytesLeft"/>
    public long? BytesLeftToSend(RegionId region, PeerId to) => _sends.BytesLeft(region, to);

    /// <summary>Drops the chunk when too much waits already: it will be sent again (Queue law).</summary>
    public void OnChunk(StoreId from, SnapshotChunk chunk)
    {
        int bytes = chunk.Data.Length;
        if (Interlocked.Add(ref _chunkBytesWaiting, bytes) > _receives.ChunkBytesWaitingMax)
        {
            Interlocked.Add(ref _chunkBytesWaiting, -bytes);
            return;
        }

        _mail.Post(() =>
        {
            Interlocked.Add(ref _chunkBytesWaiting, -bytes);
            _receives.TakeChunk(from, chunk);
        });
    }

    public void OnAnswer(StoreId from, SnapshotAnswer answer) => _mail.Post(() => _sends.TakeAnswer(from, answer));

    /// <summary>The snapshot is not wanted: its peer holds all of it, or cannot be made now.</summary>
    public void Decline(ReceivedSnapshot snapshot, bool alreadyHeld, string reason) =>
        _mail.Post(() => _receives.Decline(snapshot, alreadyHeld, reason));

    /// <summary>
    /// Puts the snapshot in the place of the region's peer. The caller has taken that peer out of its tables, all that
    /// was posted for it to the apply loop has run, and none of its log writes is under way. The same holds for
    /// <paramref name="absorbed"/>: buried records of regions that the snapshot's has taken over.
    /// </summary>
    public void Install(ReceivedSnapshot snapshot, IReadOnlyList<PeerRecord> absorbed) =>
        _mail.Post(() => _receives.Install(snapshot, absorbed));

    /// <summary>The reset of the region's log is durable.</summary>
    public void Finish(ReceivedSnapshot snapshot) => _mail.Post(() => _receives.Finish(snapshot));

    /// <summary>After <see cref="ISnapshotOwner.OnIngestFailed"/>.</summary>
    public void IngestAgain(ReceivedSnapshot snapshot) => _mail.Post(() => _receives.Ingest(snapshot));

    public override bool RunOnce()
    {
        _turn.Begin();
        List<Action> mail = _mail.Drain();
        foreach (Action action in mail)
        {
            action();
        }

        _receives.DropSilent();
        bool worked = _sends.Run() || mail.Count > 0;
        foreach (RegionId region in _sends.Pins.DropEnded(_turn.Now))
        {
            _turn.Owner.OnLogReleased(region);
        }

        _receives.SendAnswers();
        bool idle = _sends.IsIdle && _receives.Count == 0 && _sends.Pins.IsEmpty;
        if (idle)
        {
            _nextDue = Instant.Never;
        }
        else if (_nextDue <= _turn.Now || _nextDue == Instant.Never)
        {
            _nextDue = _turn.Now.PlusMs(TurnMs);
        }

        _numbers = new SnapshotNumbers(
            _sends.Count, _sends.WaitingCount, _receives.Count, _sends.SentCount, _receives.InstalledCount,
            _turn.FailedCount, _sends.SentBytes, _receives.ReceivedBytes);
        _receiving = _receives.MeasureProgress();
        return worked;
    }

    /// <summary>
    /// After the last turn: gives back what it holds of the engine and the disk. Files are left for the next start.
    /// </summary>
    public void Dispose()
    {
        _sends.Dispose();
        _receives.Dispose();
    }
}
