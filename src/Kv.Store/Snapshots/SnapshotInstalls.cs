using Kv.Base;
using Kv.Engine.Log;
using Kv.Protocol;
using Kv.Store.Meta;

namespace Kv.Store.Snapshots;

/// <summary>
/// Peers that are made from a snapshot: new ones, and those that the log does not reach any more (Snapshot law). The
/// snapshot replaces the peer: between taking the old one away and making the new one, nobody here speaks for it.
/// </summary>
internal sealed class SnapshotInstalls(LoopParts loop) : ISnapshotOwner
{
    private const int IngestAgainMs = 500;

    /// <summary>Regions whose peer is being replaced.</summary>
    private readonly Dictionary<RegionId, InstallUnderWay> _installs = [];

    /// <summary>Whether the region's peer is being replaced.</summary>
    public bool IsUnderWay(RegionId region) => _installs.ContainsKey(region);

    /// <summary>Whether an install may rely on keys of the table. One whose ingest has failed begins again.</summary>
    public bool Touch(Engine.TableDamage table) => _installs.Values.Any(install =>
        install.IngestDue == Instant.Never && install.Ranges.Any(region => DataDamage.Touches(table, region)));

    public void IngestAgainWhenDue()
    {
        foreach (InstallUnderWay install in _installs.Values)
        {
            if (loop.Now >= install.IngestDue && !install.Ranges.Any(loop.Healing.IsDroppingIn))
            {
                install.IngestDue = Instant.Never;
                loop.Snapshots!.IngestAgain(install.Snapshot);
            }
        }
    }

    void ISnapshotOwner.OnIngestFailed(ReceivedSnapshot snapshot) =>
        loop.Post(now => _installs[snapshot.Region].IngestDue = now.PlusMs(IngestAgainMs));

    void ISnapshotOwner.OnSnapshotSent(RegionId region, PeerId to, LogIndex index, bool ok) => loop.Post(_ =>
    {
        if (loop.Peers.Find(region) is { } peer)
        {
            peer.Core.OnSnapshotReport(to, ok);
            loop.Peers.Touch(peer);
        }
    });

    void ISnapshotOwner.OnLogReleased(RegionId region) => loop.Post(_ =>
    {
        // It may have come to rest meanwhile, and nothing else would cut it then (Purge law).
        if (loop.Peers.Find(region) is { } peer)
        {
            loop.Cuts.MaybeCut(peer);
        }
    });

    void ISnapshotOwner.OnSnapshotBlocked(RegionId by) => loop.Post(_ =>
    {
        if (loop.Peers.Find(by) is { } peer)
        {
            loop.Sleep.Wake(peer);
        }
    });

    void ISnapshotOwner.OnSnapshotReceived(ReceivedSnapshot snapshot) => loop.Post(_ => Admit(snapshot));

    void ISnapshotOwner.OnSnapshotIngested(ReceivedSnapshot snapshot) => loop.Post(_ =>
    {
        LogHardState? known = _installs[snapshot.Region].Known;
        SnapshotInstall.AddLogReset(loop.Log.Batch, snapshot.Content, known, loop.Context.Log);
        loop.Log.AfterWrite(() => loop.Snapshots!.Finish(snapshot));
    });

    void ISnapshotOwner.OnSnapshotInstalled(ReceivedSnapshot snapshot, PeerRecord record, AppliedState applied) =>
        loop.Post(_ => Revive(snapshot, record, applied));

    private void Admit(ReceivedSnapshot snapshot)
    {
        StorePeer? peer = loop.Peers.Find(snapshot.Region);
        if (peer is not null && peer.Handle.Self == snapshot.ToPeer && HoldsAll(peer, snapshot))
        {
            loop.Snapshots!.Decline(snapshot, alreadyHeld: true, "the peer holds all of it");
            return;
        }

        if (peer?.Handle.Damage is not null && peer.Handle.Applied > snapshot.Index)
        {
            loop.Snapshots!.Decline(snapshot, alreadyHeld: false, "the peer had applied more of it than that");
            return;
        }

        if (loop.Healing.IsDroppingIn(snapshot.Descriptor)
            || (peer is not null && loop.Healing.IsDroppingIn(peer.Handle.Descriptor)))
        {
            loop.Snapshots!.Decline(snapshot, alreadyHeld: false, "a corrupt table of its range is being removed");
            return;
        }

        if (WhyNotInstall(snapshot, peer) is { } reason)
        {
            loop.Snapshots!.Decline(snapshot, alreadyHeld: false, reason);
            return;
        }

        StoreLog.SnapshotInstall(
            loop.Context.Logger,
            snapshot.Region.Value,
            snapshot.ToPeer.Value,
            snapshot.Index.Value,
            snapshot.From.Value);
        loop.Stopped.Remove(snapshot.Region);
        if (peer is null)
        {
            BeginInstall(snapshot);
            return;
        }

        // What its core promised last may not be in the log yet.
        var known = new LogHardState(peer.Core.Term.Value, peer.Core.Vote.Value, peer.Core.Committed.Value);
        List<PeerRecord> absorbed = [];
        foreach (StorePeer ended in loop.Peers.All.Where(ended => ended.Handle.MergedInto == snapshot.Region).ToArray())
        {
            absorbed.Add(ended.Applier.Record.Bury(PeerLife.Merged, ended.Handle.Descriptor.Epoch));
            Replace(ended, snapshot.Region, then: static () => { });
        }

        _installs.Add(snapshot.Region, new InstallUnderWay(snapshot, known, peer.Handle.Descriptor, absorbed));

        Replace(peer, snapshot.Region, () => loop.Snapshots!.Install(snapshot, absorbed));
    }

    /// <summary>
    /// Takes a peer out of service, for a snapshot to take its place. <paramref name="then"/> runs when nothing of it
    /// is under way any more.
    /// </summary>
    private void Replace(StorePeer peer, RegionId by, Action then)
    {
        peer.Handle.IsGone = true;
        loop.Table.Remove(peer.Handle.Id);
        loop.Life.Bury(peer, Errors.NotReady($"region {by} is re-created from a snapshot on this store"));
        loop.Log.AfterWrite(() => loop.Apply.Post(new RetirePeer(peer.Applier, then)));
    }

    /// <summary>
    /// For a peer that does not live here. One that was quarantined is replaced under a new id: what its damaged log
    /// may have promised was promised by a peer that is no member any more (Damage law).
    /// </summary>
    private void BeginInstall(ReceivedSnapshot snapshot)
    {
        if (!loop.Log.IsDamaged(snapshot.Region))
        {
            LogHardState? known = loop.Context.Log.Find(snapshot.Region.Value)?.HardState;
            _installs.Add(snapshot.Region, new InstallUnderWay(snapshot, known, null, []));
            loop.Snapshots!.Install(snapshot, []);
            return;
        }

        _installs.Add(snapshot.Region, new InstallUnderWay(snapshot, null, null, []));
        loop.Log.Batch.Destroy(snapshot.Region.Value);
        loop.Log.AfterWrite(() => loop.Snapshots!.Install(snapshot, []));
    }

    /// <summary>
    /// Whether the snapshot would bring nothing. A log that agrees with it must never be thrown away for it: what lies
    /// behind may have been acknowledged (Raft §7).
    /// </summary>
    private static bool HoldsAll(StorePeer peer, ReceivedSnapshot snapshot) =>
        peer.Handle.Damage is null
        && (peer.Core.Committed >= snapshot.Index
            || (peer.Core.TryTermAt(snapshot.Index, out Term term) && term == snapshot.Term));

    private string? WhyNotInstall(ReceivedSnapshot snapshot, StorePeer? peer)
    {
        if (_installs.ContainsKey(snapshot.Region))
        {
            return "another snapshot of the region is being installed";
        }

        if (loop.Tombstones.All.TryGetValue(snapshot.Region, out PeerId dead) && snapshot.ToPeer.Value <= dead.Value)
        {
            return $"peer {snapshot.ToPeer} was removed from this store";
        }

        if (peer is not null && (peer.Handle.Self != snapshot.ToPeer || peer.IsGoing))
        {
            return $"peer {peer.Handle.Self} of the region has yet to go";
        }

        if (loop.Stopped.All.GetValueOrDefault(snapshot.Region) is { IsGoing: true } stopped)
        {
            return $"peer {stopped.Id} of the region, which has stopped here, has yet to go";
        }

        if (peer?.Merge is { Stage: MergeStage.Prepared } merge
            && !loop.Merges.HasDecided(merge.Other, snapshot.Region, merge.Attempt))
        {
            // The neighbour's log may yet want this very peer.
            return $"the peer is prepared to be taken over by region {merge.Other}";
        }

        RegionDescriptor region = snapshot.Descriptor;
        foreach (RegionHandle other in loop.Table.All)
        {
            if (other.Id != region.Id && other.Descriptor.Overlaps(region)
                && (peer is null || other.MergedInto != region.Id))
            {
                // It may have to split first, or to go.
                return $"its range is held by {other.Descriptor}";
            }
        }

        // Looked for last: a split that comes in between shows either here or above, by the range it is taken from.
        if (peer is null && loop.Table.FindAfterChange(snapshot.Region) is not null)
        {
            return "a split has just made its peer";
        }

        if (loop.Stopped.FindIn(region) is { } holder)
        {
            return $"its range is held by {holder.Region}, which has stopped here";
        }

        foreach (InstallUnderWay other in _installs.Values)
        {
            if (other.Overlaps(region))
            {
                return $"its range is being installed for {other.Snapshot.Descriptor}";
            }
        }

        return null;
    }

    private void Revive(ReceivedSnapshot snapshot, PeerRecord record, AppliedState applied)
    {
        _installs.Remove(snapshot.Region, out InstallUnderWay? install);
        foreach (PeerRecord ended in install!.Absorbed)
        {
            StoreLog.RegionMerged(loop.Context.Logger, ended.Descriptor.Id.Value, snapshot.Region.Value);
            PeerId here = ended.Descriptor.PeerOn(loop.Context.Id)!.Value.Id;
            loop.Tombstones.Add(ended.Descriptor.Id, here, isMerged: true);
        }

        loop.Newcomers.Remove(snapshot.Region);
        loop.Healing.NoteHealed(snapshot.Region);
        PeerDescriptor self = record.Descriptor.PeerOn(loop.Context.Id)
            ?? throw Invariant.Unreachable(record.Descriptor);
        StorePeer peer = loop.Factory.Load(record, self, applied);
        loop.Life.Add(peer, record);
        loop.Table.Add([peer.Handle]);
        loop.Observer?.OnOpened(record.Descriptor, peer.Core);
        loop.Peers.Touch(peer);
    }

    /// <param name="Snapshot">What takes the peer's place.</param>
    /// <param name="Known">Newest term and vote of the peer before; null = there was none.</param>
    /// <param name="Before">That peer's region: until the install is marked, a crash brings it back.</param>
    /// <param name="Absorbed">Regions that end here with the install, since this one has taken them over.</param>
    private sealed record InstallUnderWay(
        ReceivedSnapshot Snapshot, LogHardState? Known, RegionDescriptor? Before, IReadOnlyList<PeerRecord> Absorbed)
    {
        /// <summary>When a failed ingest is tried again; never = none waits.</summary>
        public Instant IngestDue { get; set; } = Instant.Never;

        public IEnumerable<RegionDescriptor> Ranges =>
            [Snapshot.Descriptor, Before ?? Snapshot.Descriptor, .. Absorbed.Select(static ended => ended.Descriptor)];

        public bool Overlaps(RegionDescriptor region) => Ranges.Any(region.Overlaps);
    }
}
