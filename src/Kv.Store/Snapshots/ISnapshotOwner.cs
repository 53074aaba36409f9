using Kv.Base;
using Kv.Store.Meta;

namespace Kv.Store.Snapshots;

/// <summary>
/// Who decides about snapshots: the raft loop. Everything here is called inside the snapshot loop's turn, so an
/// implementation only posts to its own mailbox.
/// </summary>
internal interface ISnapshotOwner
{
    /// <summary>
    /// How a <see cref="SnapshotLoop.Send"/> ended; exactly once for each that was not a repetition. With
    /// <paramref name="ok"/> the peer holds everything up to <paramref name="index"/>.
    /// </summary>
    void OnSnapshotSent(RegionId region, PeerId to, LogIndex index, bool ok);

    /// <summary>
    /// A snapshot of the region that was sent needs its log no more: <see cref="SnapshotLoop.PinnedIndex"/> has risen
    /// or gone.
    /// </summary>
    void OnLogReleased(RegionId region);

    /// <summary>
    /// A region has its place here and keeps another one from coming. If it was removed and slept through that, it
    /// finds out when it is woken.
    /// </summary>
    void OnSnapshotBlocked(RegionId by);

    /// <summary>
    /// A snapshot is here, whole and durable. Wants <see cref="SnapshotLoop.Decline"/> or
    /// <see cref="SnapshotLoop.Install"/>; until then it takes one of few places.
    /// </summary>
    void OnSnapshotReceived(ReceivedSnapshot snapshot);

    /// <summary>
    /// The region's data is replaced. Wants the region's log reset (<see cref="SnapshotInstall.AddLogReset"/>) and,
    /// when that is durable, <see cref="SnapshotLoop.Finish"/>.
    /// </summary>
    void OnSnapshotIngested(ReceivedSnapshot snapshot);

    /// <summary>A corrupt table or a full disk is in the way. Wants <see cref="SnapshotLoop.IngestAgain"/>.</summary>
    void OnIngestFailed(ReceivedSnapshot snapshot);

    /// <summary>All of it is durable: the peer may be made of these and live.</summary>
    void OnSnapshotInstalled(ReceivedSnapshot snapshot, PeerRecord record, AppliedState applied);
}
