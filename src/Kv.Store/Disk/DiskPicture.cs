// Owns what a store knows of the room on its own disk and on those of the others, and the one question about it: would
// a quorum of a region take a user's write? The raft loop makes a new picture when something has changed; any thread
// reads the newest one. Invariant: a picture never changes.
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;

namespace Kv.Store.Disk;

/// <summary>How a store's disk stands, and which other stores have said that theirs is full.</summary>
public sealed record DiskPicture
{
    /// <summary>Nothing is known to be short of room.</summary>
    public static readonly DiskPicture Roomy = new();

    /// <summary>Of this store's own disk.</summary>
    public DiskState State { get; init; }

    /// <summary>Free space of the volume; MaxValue = it is not looked at.</summary>
    public long FreeBytes { get; init; } = long.MaxValue;

    /// <summary>With less than this free the store is full.</summary>
    public long FullBytes { get; init; }

    /// <summary>With less than this free, it is not certain that log and engine can go on.</summary>
    public long TightBytes { get; init; }

    /// <summary>
    /// Less is free than shall be, for a moment only: a compaction gives back what it takes. Writes wait for that.
    /// </summary>
    public bool IsPaused { get; init; }

    /// <summary>
    /// With less than this free, log, engine and a compaction cannot all go on: this store must take no user data from
    /// other leaders either.
    /// </summary>
    public long NeededBytes { get; init; }

    /// <summary>The data that it can take and stay clear of being crowded; negative = it holds too much.</summary>
    public long SpareBytes { get; init; }

    /// <summary>The data beyond <see cref="SpareBytes"/> that it can take before it is crowded.</summary>
    public long MarginBytes { get; init; }

    /// <summary>Stores whose disks are full, this one included, by rising id.</summary>
    public IReadOnlyList<StoreId> Full { get; init; } = [];

    /// <summary>Stores that were not heard lately.</summary>
    public IReadOnlyList<StoreId> Silent { get; init; } = [];

    /// <summary>
    /// As it is for the writes of queue workers, which a full store accepts for longer; null = the same.
    /// </summary>
    public DiskPicture? ForWorkers { get; init; }

    /// <summary>Whether everything can be taken without a closer look.</summary>
    public bool IsClear => Full.Count == 0 && !IsPaused;

    /// <summary>Whether a quorum of the region is on stores that are heard and not full.</summary>
    internal bool HasWritableQuorum(RegionDescriptor region) =>
        region.HasQuorum(voter => !Full.Contains(voter.Store) && !Silent.Contains(voter.Store));

    /// <summary>Why a write that needs room would find none; null = it would.</summary>
    internal RegionError? WhyNoRoom(RegionDescriptor region, StoreId self) =>
        IsClear ? null : CheckQuorum(region, self);

    private RegionError? CheckQuorum(RegionDescriptor region, StoreId self)
    {
        List<StoreId> full =
        [
            .. region.Peers.Where(peer => peer.Role != PeerRole.Learner && Full.Contains(peer.Store))
                .Select(static peer => peer.Store),
        ];
        bool isOwn = State == DiskState.Full && full.Contains(self);
        if (!region.HasQuorum(voter => !full.Contains(voter.Store)))
        {
            return Errors.DiskFull(full, isOwn ? self : default, FreeBytes, FullBytes);
        }

        if (full.Count > 0 && !HasWritableQuorum(region))
        {
            // A silent store may be back in a moment.
            return Errors.Busy(
                $"the disks of {Errors.Name(full)} are full, and too many of the region's other stores are unreachable",
                200);
        }

        // However long it has been full: it may have won an election a moment ago, or its successor may be slow.
        return isOwn ? Errors.Busy("its disk is full, and another store takes the region over", 50)
            : IsPaused ? Errors.Busy("its disk is low on space until a compaction finishes", 100)
            : null;
    }
}
