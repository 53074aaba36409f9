using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Raft.V1;
using Kv.Raft;
using Kv.Store.Meta;

namespace Kv.Store.Changes;

/// <summary>
/// Regions that are merged (Merge law). Both have their peers on the same stores, so all that one has to know of the
/// other lies here: each store looks at its two peers, moves on what it leads, and tells the target's leader what it
/// sees. The target's log alone decides.
/// </summary>
internal sealed class Merges(LoopParts loop)
{
    /// <summary>
    /// The source takes no writes while it waits: rather give the merge up than wait for a slow store.
    /// </summary>
    private const int MergePatienceMs = 5_000;

    /// <summary>Regions that neighbours have taken over here since the start.</summary>
    public long MergeCount { get; private set; }

    /// <summary>Null when the merge was begun, else why not.</summary>
    public string? Propose(StorePeer target, RegionId sourceId, Protocol.V1.RegionEpoch? sourceEpoch)
    {
        if (WhyMerging(target) is { } merging)
        {
            return merging;
        }

        if (loop.Peers.Find(sourceId) is not { } source)
        {
            return $"store {loop.Context.Id} has no peer of region {sourceId}";
        }

        RegionDescriptor region = source.Handle.Descriptor;
        if (sourceEpoch is null || sourceEpoch.Version != region.Epoch.Version
            || sourceEpoch.ConfVersion != region.Epoch.ConfVersion)
        {
            return $"{region} is not the epoch that the order was made for";
        }

        if ((WhyMerging(source) ?? RegionMerge.WhyNot(target.Handle.Descriptor, region) ?? WhyNotAllUp(target))
            is { } refusal)
        {
            return refusal;
        }

        if (target.Handle.IsLost || source.Handle.IsLost)
        {
            return "the keys of one of the regions are lost";
        }

        return loop.Changes.Propose(target, new RegionCommand
        {
            TargetBeginsMerge = new TargetBeginsMerge
            {
                Epoch = EpochOf(target.Handle.Descriptor),
                Source = region.ToMessage(),
            },
        });
    }

    /// <summary>Why nothing else may change the region now; null = something may.</summary>
    public static string? WhyMerging(StorePeer peer) => peer.Merge is { } merge
        ? $"region {peer.Handle.Id} is being merged with region {merge.Other}"
        : null;

    private string? WhyNotAllUp(StorePeer peer)
    {
        foreach (PeerDescriptor other in peer.Handle.Descriptor.Peers)
        {
            string? trouble = other.Store == loop.Context.Id ? null
                : !loop.Contacts.IsAlive(other.Store) ? "is unreachable"
                : loop.Links.IsCongested(other.Store) ? "has a congested link"
                : null;
            if (trouble is not null)
            {
                return $"store {other.Store} {trouble}: regions are merged on all their stores or not at all";
            }
        }

        return null;
    }

    public void OnMergeStep(StorePeer peer, MergeChange change)
    {
        peer.Merging.Enter(change.Merge, loop.Now);
        if (!peer.MayRead)
        {
            peer.Rounds.Fail(loop.Healing.RefuseReads(peer));
        }

        if (peer.Merge is { } merge)
        {
            AdvanceMerge(merge.Stage == MergeStage.Prepared ? loop.Peers.Find(merge.Other) : peer);
        }
    }

    /// <summary>
    /// What a prepared region answers. Only its leader bids callers wait: any other peer may have missed how the merge
    /// ended, and be cut off from whoever could tell it, so it sends them on.
    /// </summary>
    public Protocol.V1.RegionError RefusePrepared(StorePeer peer) => peer.Core.IsLeader
        ? Errors.Merging(peer.Handle)
        : Errors.NotLeader(peer.Handle, loop.Stores.Find, maybeApplied: false);

    /// <summary>A neighbour has taken the region over: its peer here has ended, its keys are the neighbour's.</summary>
    public void BuryAbsorbed(RegionHandle absorbed, RegionDescriptor joined)
    {
        MergeCount++;
        StoreLog.RegionMerged(loop.Context.Logger, absorbed.Id.Value, joined.Id.Value);
        if (loop.Peers.Find(absorbed.Id) is { } peer && peer.Handle == absorbed)
        {
            loop.Life.Bury(peer, loop.Table.Find(joined.Id) is { } now
                ? Errors.RegionEnded(absorbed.Id.Value, now)
                : Errors.RegionNotFound(absorbed.Id.Value));
        }

        loop.Tombstones.Add(absorbed.Id, absorbed.Self, isMerged: true);
    }

    public void Tick(StorePeer peer)
    {
        if (peer.Merge is not null && !peer.IsPrepared)
        {
            AdvanceMerge(peer);
        }

        if (peer.Merging.IsAway)
        {
            LeaveMerged(peer);
        }
    }

    /// <summary>What this store can do now for the region that takes its neighbour over.</summary>
    private void AdvanceMerge(StorePeer? target)
    {
        if (target?.Merge is not { Source: { } named } merge)
        {
            return;
        }

        StorePeer? source = loop.Peers.Find(merge.Other);
        bool isReady = source?.Merge?.IsPreparedFor(target.Handle.Id, merge.Attempt) == true;
        bool isOver = source is null
            ? named.PeerOn(loop.Context.Id) is { } known
                && loop.Tombstones.All.GetValueOrDefault(merge.Other).Value >= known.Id.Value
            : !isReady && source.Handle.Descriptor.Epoch.IsNewerThan(named.Epoch);
        if (!isOver && source is not null && source.Core.IsLeader && !source.IsRangeChanging)
        {
            AdvanceSource(source, target, merge, named, isReady);
        }

        if (merge.Stage == MergeStage.GivenUp && !isOver && source?.Core.IsLeader == false
            && source.Handle.Descriptor.PeerOf(source.Core.Leader) is { } leads)
        {
            // The store that leads the source may be cut off from the target's leader, or have no target's peer that
            // works: then it has not heard it.
            loop.Outbox.Notify(
                source, leads, NoticeKind.MergeGivenUp, new LogIndex(merge.Attempt), target.Handle.Id,
                version: named.Epoch.Version);
        }

        if (target.Core.IsLeader)
        {
            Decide(target, merge, isReady, isOver);
        }
        else if ((isReady || isOver) && target.Handle.Descriptor.PeerOf(target.Core.Leader) is { } leader)
        {
            loop.Outbox.Notify(
                target, leader, isReady ? NoticeKind.SourceReady : NoticeKind.SourceChanged,
                new LogIndex(merge.Attempt));
        }
    }

    private void AdvanceSource(
        StorePeer source, StorePeer target, MergeState merge, RegionDescriptor named, bool isReady)
    {
        if (merge.Stage == MergeStage.GivenUp)
        {
            if (source.IsPrepared && !isReady)
            {
                // For another neighbour, whose log decides first.
                return;
            }

            RollBack(source, named, target.Handle.Id, merge.Attempt);
        }
        else if (!isReady && source.Merge is null && source.Handle.Descriptor.Epoch == named.Epoch
            && WhyNotAllUp(source) is null && IsReplicatedEverywhere(source))
        {
            loop.Changes.Propose(source, new RegionCommand
            {
                SourcePreparesMerge = new SourcePreparesMerge
                {
                    Epoch = EpochOf(named),
                    TargetId = target.Handle.Id.Value,
                    Attempt = merge.Attempt,
                },
            });
        }
    }

    /// <summary>
    /// A peer that has yet to be made, or lags far behind, would keep the region waiting without writes: rather the
    /// merge waits, and is given up.
    /// </summary>
    private static bool IsReplicatedEverywhere(StorePeer source)
    {
        RaftStatus status = source.Core.Status();
        return status.Progress.All(
            peer => peer.Peer == status.Id
                || (peer.State == ProgressState.Replicate && source.Core.IsAnswering(peer.Peer)));
    }

    /// <summary>
    /// Another store has applied that the neighbour gave the merge up, which this one may not hear from it: the region
    /// goes on. One that was not prepared yet must never be for this attempt: the neighbour waits for that.
    /// </summary>
    public void OnMergeGivenUp(StorePeer source, RegionNotice notice)
    {
        var target = new RegionId(notice.OtherRegionId);
        if (source.Core.IsLeader && !source.IsRangeChanging
            && (source.IsPrepared
                ? source.Merge!.IsPreparedFor(target, notice.Index)
                : source.Handle.Descriptor.Epoch.Version == notice.Version))
        {
            RollBack(source, source.Handle.Descriptor, target, notice.Index);
        }
    }

    private void RollBack(StorePeer source, RegionDescriptor named, RegionId target, ulong attempt) =>
        loop.Changes.Propose(source, new RegionCommand
        {
            SourceRollsBackMerge = new SourceRollsBackMerge
            {
                Epoch = EpochOf(named),
                TargetId = target.Value,
                Attempt = attempt,
            },
        });

    private void Decide(StorePeer target, MergeState merge, bool isReady, bool isOver)
    {
        if (isReady)
        {
            target.Merging.Ready.Add(target.Handle.Self);
        }

        var attempt = new MergeAttempt { SourceId = merge.Other.Value, Attempt = merge.Attempt };
        RegionCommand? decision =
            isOver ? new RegionCommand { TargetEndsMerge = attempt }
            : merge.Stage != MergeStage.Open ? null
            : IsReadyEverywhere(target) ? new RegionCommand { TargetCommitsMerge = attempt }
            : loop.Now.MsSince(target.Merging.Since) >= MergePatienceMs || WhyNotAllUp(target) is not null
                || Buggify.At("store.merge.giveUp")
                ? new RegionCommand { TargetAbortsMerge = attempt }
            : null;
        if (decision is not null && !target.IsRangeChanging)
        {
            loop.Changes.Propose(target, decision);
        }
    }

    private static bool IsReadyEverywhere(StorePeer target)
    {
        return target.Handle.Descriptor.Peers.All(peer => target.Merging.Ready.Contains(peer.Id));
    }

    public void OnSourceWord(StorePeer target, PeerDescriptor sender, RegionNotice notice)
    {
        if (!target.Core.IsLeader || target.Merge is not { Source: not null } merge || notice.Index != merge.Attempt)
        {
            return;
        }

        if (notice.Kind == NoticeKind.SourceReady)
        {
            target.Merging.Ready.Add(sender.Id);
        }

        Decide(target, merge, isReady: false, isOver: notice.Kind == NoticeKind.SourceChanged);
    }

    /// <summary>Answers whoever speaks for a region that a neighbour has taken over; false = it was not.</summary>
    public bool AnswerForMerged(StoreId from, ulong region, ulong fromPeer, ulong toPeer)
    {
        if (!loop.Tombstones.IsMerged(new RegionId(region)))
        {
            return false;
        }

        loop.Outbox.To(from, Lane.Control).Notices.Add(new RegionNotice
        {
            RegionId = region,
            FromPeer = toPeer,
            ToPeer = fromPeer,
            Kind = NoticeKind.Merged,
        });
        return true;
    }

    public void OnMerged(RegionNotice notice)
    {
        if (loop.Stopped.Find(notice) is { } stopped)
        {
            // Whoever takes the region over here by its log finds it broken either way.
            loop.Removals.Destroy(stopped, PeerLife.Merged, stopped.Region.Epoch.ConfVersion);
            return;
        }

        if (loop.Peers.Find(new RegionId(notice.RegionId)) is not { } peer || notice.ToPeer != peer.Handle.Self.Value)
        {
            return;
        }

        loop.Sleep.Wake(peer);
        peer.Merging.NoteAway();
        peer.Handle.MergedInto = peer.Merge is { Stage: MergeStage.Prepared } merge ? merge.Other : default;
        LeaveMerged(peer);
    }

    /// <summary>
    /// Takes the peer of a region away that ended elsewhere. If the neighbour's peer here has yet to apply that, it
    /// needs this one: it comes to the merge by its log, or a snapshot takes the place of both.
    /// </summary>
    private void LeaveMerged(StorePeer peer)
    {
        if (peer.Merge is { Stage: MergeStage.Prepared } merge
            && !HasDecided(merge.Other, peer.Handle.Id, merge.Attempt))
        {
            return;
        }

        loop.Removals.Destroy(peer, peer.Handle.Descriptor.Epoch.ConfVersion);
    }

    /// <summary>Whether no peer here may still come to the end of that merge by its log.</summary>
    public bool HasDecided(RegionId target, RegionId source, ulong attempt)
    {
        if (loop.Peers.Find(target) is { } peer)
        {
            return peer.Core.Applied.Value >= attempt
                && !(peer.Merge is { Stage: MergeStage.Open } open && open.Other == source && open.Attempt == attempt);
        }

        return !loop.Installs.IsUnderWay(target) && !loop.Stopped.All.ContainsKey(target);
    }

    private static Protocol.V1.RegionEpoch EpochOf(RegionDescriptor region) =>
        new() { ConfVersion = region.Epoch.ConfVersion, Version = region.Epoch.Version };
}
