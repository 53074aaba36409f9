// Owns every bound and period of one store's loops, so that nothing else in Kv.Store names a number
// that an operator could want to change.
using Kv.Protocol;

namespace Kv.Store;

/// <summary>Settings of one store's loops. Every bound is named here; Kv.Server fills it from configuration.</summary>
public sealed record StoreOptions
{
    public const int ApplyLoopsMax = 8;

    public static readonly StoreOptions Default = new();

    public Limits Limits { get; init; } = Limits.Default;

    /// <summary>One raft tick. Elections and heartbeats count in these.</summary>
    public int TickMs { get; init; } = 100;

    public int ElectionTicks { get; init; } = 10;

    public int HeartbeatTicks { get; init; } = 3;

    /// <summary>
    /// No parallel commit begins for so long after a step that opens a view. That is longer than the wait between two
    /// attempts at a view, or two steps of a standby.
    /// </summary>
    public long StagingAfterViewMs { get; init; } = 10_000;

    /// <summary>D of the Lease law. A cluster constant: fixed when the cluster is founded.</summary>
    public long LeaseMs { get; init; } = 800;

    public long LeaseDriftMs { get; init; } = 100;

    /// <summary>
    /// Interval of heartbeats between stores. No shorter than that of a region's heartbeats, so that they go along with
    /// these.
    /// </summary>
    public int StoreHeartbeatMs { get; init; } = 300;

    /// <summary>
    /// Silence after which a store counts as dead for waking what slept under it. Above lease plus drift.
    /// </summary>
    public int StoreSilenceMs { get; init; } = StoreTimes.SilenceMs;

    /// <summary>No heartbeat is sent when the newest log sync is older than this (Progress law).</summary>
    public int ProgressMs { get; init; } = 5_000;

    /// <summary>
    /// A store whose log or apply loop has not moved for so long transfers its leaderships. That is done before a
    /// client's first attempt times out.
    /// </summary>
    public int HandOverMs { get; init; } = 1_000;

    /// <summary>Quiet time after which a region goes to sleep.</summary>
    public int SleepAfterMs { get; init; } = 3_000;

    /// <summary>Regions woken per tick by a silent store, so that they do not all elect in the same instant.</summary>
    public int WakePerTickMax { get; init; } = 200;

    /// <summary>From so many awake peers on, they take turns at ticks, and appends replace heartbeats.</summary>
    public int ManyAwakePeers { get; init; } = 256;

    /// <summary>A follower lets committed writes gather for so long at most before it applies them.</summary>
    public int ApplyDelayMs { get; init; } = 500;

    /// <summary>
    /// Bytes that apply keeps in memory: of a batch's rows, of its recorded changes, and of entries that wait for it.
    /// What is applied does not depend on it (Memory law).
    /// </summary>
    public long ApplyBytesMax { get; init; } = 128L * 1024 * 1024;

    /// <summary>Client requests waiting in the raft loop's mailbox before the door answers ServerIsBusy.</summary>
    public int RequestsWaitingMax { get; init; } = 20_000;

    /// <summary>Memory of the requests and responses of a tenant that is alone (Share law).</summary>
    public long RequestBytesMax { get; init; } = 1L * 1024 * 1024 * 1024;

    /// <summary>Bytes of stored values that the appends and touches of one write may write again.</summary>
    public long RewriteBytesMax { get; init; } = 256L * 1024 * 1024;

    /// <summary>Memory of the outcomes of all regions. They also use the memory that requests leave free.</summary>
    public long LoadedOutcomeBytesMax { get; init; } = 256L * 1024 * 1024;

    /// <summary>Memory of the intents of all regions, beyond which transactions wait.</summary>
    public long IntentBytesMax { get; init; } = 256L * 1024 * 1024;

    /// <summary>Watches and lock waits that the store routes for a tenant that is alone.</summary>
    public long RoutedWatchesMax { get; init; } = 100_000;

    /// <summary>Bytes of a lone tenant's proposals that were taken in and not yet applied, over all regions.</summary>
    public long ProposalBytesMax { get; init; } = 128L * 1024 * 1024;

    /// <summary>
    /// The same for one region, so that one cannot starve the others; the system region has its own share.
    /// </summary>
    public long ProposalBytesPerRegionMax { get; init; } = 64L * 1024 * 1024;

    /// <summary>The rate of flow control at the lowest write pressure. At the highest it is a 512th of this.</summary>
    public long ThrottledBytesPerSecondMax { get; init; } = 512L * 1024 * 1024;

    /// <summary>Bytes of messages from other stores waiting; beyond it they are dropped.</summary>
    public long EnvelopeBytesMax { get; init; } = 128L * 1024 * 1024;

    /// <summary>
    /// Appends to one store are sent in envelopes of about this many bytes of entries: a transport takes an envelope
    /// whole or not at all.
    /// </summary>
    public long AppendEnvelopeBytesTarget { get; init; } = 768L * 1024;

    /// <summary>Bytes of entries that wait to be sent to one store. Further entries stay in the log.</summary>
    public long SendBytesMax { get; init; } = 32L * 1024 * 1024;

    /// <summary>
    /// Bytes of entries that gather for one write of the log; beyond it appends are dropped and writes refused. Far
    /// enough below the largest frame of the log for what still comes on top: the entry that passes the bound, the
    /// system region's share, and what frames each entry.
    /// </summary>
    public long LogWriteBytesMax { get; init; } = 64L * 1024 * 1024;

    /// <summary>Entries are cut below this where commands allow (Bytes law).</summary>
    public int EntryBytesTarget { get; init; } = 60 * 1024;

    /// <summary>Scans, ReadIndex reads and gets from the disk waiting for each read loop.</summary>
    public int ReadsWaitingMax { get; init; } = 4_096;

    /// <summary>Loops that run scans, confirmed reads and gets from the disk.</summary>
    public int ReadLoops { get; init; } = 4;

    /// <summary>So many of them share the scans while the data fits in memory.</summary>
    public int ScanLoops { get; init; } = 1;

    /// <summary>Loops that apply committed entries, each for a part of the regions.</summary>
    public int ApplyLoops { get; init; } = 1;

    /// <summary>
    /// Interval and bytes after which the engine's write-ahead log is synced and the raft log cut (Cut law).
    /// </summary>
    public int DurableIntervalMs { get; init; } = 1_000;

    public long DurableBytes { get; init; } = 64L * 1024 * 1024;

    /// <summary>
    /// The raft log is purged towards this, and at most three quarters of what is kept for peers on silent stores.
    /// </summary>
    public long LogBytesTarget { get; init; } = 256L * 1024 * 1024;

    /// <summary>
    /// The log is kept for peers on silent stores up to this size; who comes back later gets a snapshot.
    /// </summary>
    public long LogBytesKept { get; init; } = 1L * 1024 * 1024 * 1024;

    /// <summary>Above this, writes are refused by name until the log could be cut.</summary>
    public long LogBytesMax { get; init; } = 4L * 1024 * 1024 * 1024;

    /// <summary>
    /// Free space of the volume that log and engine may need at any moment to go on in order: new segments, memory
    /// tables that are written, what is under way. 0 = the disk's room is not looked at.
    /// </summary>
    public long DiskTightBytes { get; init; }

    /// <summary>
    /// On top of that room for a compaction, which needs as much as it rewrites before it gives anything back: as much
    /// as all data, and at most this. With less than both free the store is full.
    /// </summary>
    public long DiskCompactionBytesMax { get; init; }

    /// <summary>The store is full below this, though it may need less.</summary>
    public long DiskFullBytes { get; init; }

    /// <summary>With less than this free it is crowded and takes no new peers.</summary>
    public long DiskCrowdedBytes { get; init; }

    /// <summary>Less than that free for so long is no compaction that gives it back in a moment.</summary>
    public int DiskFullAfterMs { get; init; } = 3_000;

    /// <summary>
    /// Age after which outcomes of writes are forgotten (Once law), in milliseconds of region time. Apply computes with
    /// this and the next one (Apply law): they are the same on all stores, for which reason a store has no setting for
    /// them.
    /// </summary>
    public long OutcomeAgeMs { get; init; } = 10 * 60 * 1000;

    /// <summary>Bytes of outcomes one region keeps before its floor rises.</summary>
    public long OutcomeBytesMax { get; init; } = 8L * 1024 * 1024;

    /// <summary>Most time a request waits in the store when the caller names none.</summary>
    public int RequestTimeoutMs { get; init; } = 10_000;

    /// <summary>A watcher that returns within this time finds the deletes that it has missed.</summary>
    public long WatchKeepMs { get; init; } = 3_600_000;

    /// <summary>In access mode on, no data is served after so long without placement; 0 = no limit.</summary>
    public long PolicyStaleMsMax { get; init; }

    /// <summary>Recent changes of all watched regions that stay in memory.</summary>
    public long WatchRingBytes { get; init; } = 64L << 20;

    /// <summary>How long a request waits whose caller has so much time; 0 = he did not say.</summary>
    public int TimeOf(uint timeoutMs) =>
        timeoutMs == 0 ? RequestTimeoutMs : (int)Math.Min(timeoutMs, (uint)RequestTimeoutMs);

    /// <summary>Interval of reports to placement when nothing changed.</summary>
    public int ReportIntervalMs { get; init; } = StoreTimes.ReportMs;

    /// <summary>Most regions told of in one report; the next one goes on.</summary>
    public int RegionsPerReportMax { get; init; } = 4_096;

    /// <summary>Bytes of a snapshot in one message.</summary>
    public int SnapshotChunkBytes { get; init; } = 256 * 1024;

    /// <summary>Most bytes of snapshots that are in flight to one store.</summary>
    public long SnapshotWindowBytes { get; init; } = 4L * 1024 * 1024;

    /// <summary>Without news of a snapshot for so long, the sender asks what has arrived.</summary>
    public int SnapshotAnswerMs { get; init; } = 1_000;

    /// <summary>Time after which a refused or failed snapshot is tried again.</summary>
    public int SnapshotRetryMs { get; init; } = 1_000;

    /// <summary>
    /// Without news for so long, both sides give a snapshot up. Above the time that an install may take.
    /// </summary>
    public int SnapshotGiveUpMs { get; init; } = 60_000;

    /// <summary>Snapshots sent at once; others wait. The system region's do not (Queue law).</summary>
    public int SnapshotSendsMax { get; init; } = 2;

    /// <summary>Snapshots taken in at once; others are refused for now. The system region's are not.</summary>
    public int SnapshotReceivesMax { get; init; } = 4;

    /// <summary>Over all snapshots that are sent.</summary>
    public long SnapshotBytesPerSecond { get; init; } = 64L * 1024 * 1024;

    /// <summary>
    /// A folder that others have refused as an older copy of itself starts all the same: its peers vote for nobody, are
    /// replaced where others are left, and may be chosen by a recovery where none are.
    /// </summary>
    public bool AcceptsOldCopy { get; init; }

    /// <summary>
    /// The peers of each region are compared once in this time, which also reads all of their data; 0 = never.
    /// </summary>
    public long CompareIntervalMs { get; init; } = 24L * 60 * 60 * 1_000;

    /// <summary>Read for that, over all regions of the store.</summary>
    public long CompareBytesPerSecond { get; init; } = 16L * 1024 * 1024;

    /// <summary>A snapshot that claims more is refused.</summary>
    public long SnapshotBytesMax { get; init; } = 256L * 1024 * 1024 * 1024;
}
