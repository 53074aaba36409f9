using Kv.Base;
using Kv.Protocol.Commands;
using Kv.Protocol.Raft.V1;
using Kv.Raft;

namespace Kv.Store.Loop;

/// <summary>
/// Whether the disk of this store has room for more. A full store gives its leaderships to stores that have room,
/// keeps its votes, and takes from other leaders what it can.
/// </summary>
internal sealed class StoreRoom(LoopParts loop)
{
    /// <summary>Between two estimates of what all data takes, and two rounds of giving leaderships away.</summary>
    private const int RoomIntervalMs = 1_000;

    /// <summary>While the disk is full the log is purged towards this part of its usual size.</summary>
    private const int PurgedPartWhenFull = 4;

    /// <summary>Of the room that log and engine need to go on, this part may still be filled with user data.</summary>
    private const int TakenPartWhenTight = 4;

    private Instant _roomEstimatedAt;
    private Instant _ledAwayAt;
    private long _dataBytes;

    /// <summary>
    /// Taken from other leaders since the last estimate, and between the two before it: the engine has yet to write it.
    /// </summary>
    private long _takenLately;

    private long _takenBefore;

    /// <summary>User data taken from other leaders since the disk became tight.</summary>
    private long _takenWhileTight;

    /// <summary>Whether there is room for a leader's entries; if not, raft sends them again (Queue law).</summary>
    public bool TryTakeIn(StorePeer peer, IReadOnlyList<Entry> entries)
    {
        peer.NoteActive(loop.Now);
        long bytes = 0;
        for (int i = 0; i < entries.Count; i++)
        {
            bytes += entries[i].Data.Length;
        }

        if (!loop.Log.HasRoom(peer) || !HasDiskRoom(peer, entries, bytes))
        {
            return false;
        }

        loop.Log.NoteTaken(bytes);
        return true;
    }

    /// <summary>
    /// On a disk without room for more, some user data is taken all the same: what frees space comes behind it in the
    /// log, and may need this store's word. Beyond that the region goes on with the others.
    /// </summary>
    private bool HasDiskRoom(StorePeer peer, IReadOnlyList<Entry> entries, long bytes)
    {
        DiskPicture room = loop.Context.Room.Picture;
        if (room.FreeBytes - (DiskRoom.WrittenTimes * (_takenLately + _takenBefore + bytes)) >= room.NeededBytes)
        {
            _takenWhileTight = 0;
            _takenLately += bytes;
            return true;
        }

        if (peer.Handle.Id == RegionId.System || !HoldUserData(entries))
        {
            return true;
        }

        // A small store on a disk that others have filled has only short segments, and a reserve of their size.
        long backed = Math.Min(loop.Options.DiskTightBytes, room.FreeBytes + loop.Context.Log.SizeBytes);
        if (_takenWhileTight + bytes > backed / TakenPartWhenTight)
        {
            return false;
        }

        _takenWhileTight += bytes;
        return true;
    }

    /// <summary>What another store says of its disk.</summary>
    public void Note(StoreContact contact, StoreHeartbeat heartbeat) =>
        (contact.Disk, contact.AcceptsWorkers) = (heartbeat.Disk, heartbeat.AcceptsWorkers);

    /// <summary>What this store says of its disk.</summary>
    public void Tell(StoreHeartbeat heartbeat)
    {
        DiskPicture disk = loop.Context.Room.Picture;
        heartbeat.Disk = disk.State;
        heartbeat.AcceptsWorkers = disk is { State: DiskState.Full, ForWorkers.State: not DiskState.Full };
    }

    /// <summary>
    /// Entries that put something. Changes of regions and of peers, and what only deletes, free space in the end.
    /// </summary>
    private static bool HoldUserData(IReadOnlyList<Entry> entries)
    {
        foreach (Entry entry in entries)
        {
            if (entry.Kind == EntryKind.Normal && !entry.Data.IsEmpty && entry.Data.Span[0] == EntryCodec.EntryFormat
                && HoldsUserData(entry))
            {
                return true;
            }
        }

        return false;
    }

    private static bool HoldsUserData(Entry entry)
    {
        try
        {
            var commands = new EntryReader(entry.Data.Span);
            while (commands.TryRead(out CommandReader command))
            {
                while (command.TryRead(out CommandMutation mutation))
                {
                    if (!DiskRoom.AddsNoData(mutation.Kind))
                    {
                        return true;
                    }
                }
            }

            return false;
        }
        catch (Exception e) when (e is UnknownCommandException or MalformedDataException)
        {
            // Whoever applies it says what is wrong with it (Apply law).
            return true;
        }
    }

    /// <summary>Looks at the disk, tells what has changed, and does what a full store has to.</summary>
    public void Tick()
    {
        DiskRoom room = loop.Context.Room;
        long free = loop.Options.DiskTightBytes == 0 ? long.MaxValue
            : loop.Context.FreeBytes?.Invoke() ?? loop.Context.Files.FreeBytes(loop.Context.SnapshotFolder);
        long level0Bytes = loop.Context.Engine.Level0CompactionBytes;
        if (free < long.MaxValue && loop.Now.MsSince(_roomEstimatedAt) >= RoomIntervalMs)
        {
            (_takenLately, _takenBefore) = (0, _takenLately);

            // Only where it makes a difference: an estimate walks a part of the memory tables.
            _roomEstimatedAt = loop.Now;
            bool matters = free < 3 * (loop.Options.DiskTightBytes + loop.Options.DiskCompactionBytesMax + level0Bytes);
            _dataBytes = matters ? DataSize.Estimate(loop.Context.Engine, [], [], _dataBytes) : 0;
        }

        StoreId[] full = [.. loop.Contacts.All.Where(static one => one.Value is { Silent: false, Disk: DiskState.Full })
            .Select(static one => one.Key)];
        StoreId[] silent = [.. loop.Contacts.All.Where(static one => one.Value.Silent).Select(static one => one.Key)];
        StoreId[] accepting =
            [.. loop.Contacts.All.Where(static one => one.Value.AcceptsWorkers).Select(static one => one.Key)];
        if (room.Look(loop.Now, loop.Options, free, _dataBytes, loop.Context.Id, full, silent, level0Bytes, accepting))
        {
            DiskPicture now = room.Picture;
            DiskLog.Changed(loop.Context.Logger, now);

            // Placement and the other stores hear of it at once.
            loop.Reports.Hurry();
            _ledAwayAt = Instant.Zero;
        }

        if (room.Picture.State != DiskState.Full)
        {
            return;
        }

        if (loop.Context.Log.SizeBytes > loop.Cuts.PurgedBytes / PurgedPartWhenFull)
        {
            loop.Log.Purge(loop.Cuts.PurgedBytes / PurgedPartWhenFull);
        }

        if (loop.Now.MsSince(_ledAwayAt) >= RoomIntervalMs)
        {
            _ledAwayAt = loop.Now;
            LeadAway(room.Picture);
        }
    }

    /// <summary>
    /// Regions that this store leads go on elsewhere where a quorum has room. Some at a time: each transfer wakes its
    /// region.
    /// </summary>
    private void LeadAway(DiskPicture room)
    {
        bool MayLead(StoreId store) => loop.Contacts.IsAlive(store) && !room.Full.Contains(store);

        int begun = 0;
        foreach (StorePeer peer in loop.Peers.All)
        {
            if (!peer.Core.IsLeader || peer.Handle.Id == RegionId.System
                || !room.HasWritableQuorum(peer.Handle.Descriptor)
                || Successors.Choose(Successors.Of(peer, loop.Contacts, MayLead), peer.Handle.Id) is not { } next)
            {
                continue;
            }

            StoreLog.LeaderTransfer(
                loop.Context.Logger, peer.Handle.Id.Value, next.Peer.Value, "the disk of this store is full");
            loop.Transfers.Transfer(peer.Handle.Id, next.Store);
            if (++begun == loop.Options.WakePerTickMax)
            {
                return;
            }
        }
    }
}
