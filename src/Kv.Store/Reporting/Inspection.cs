using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Raft;

namespace Kv.Store.Reporting;

/// <summary>
/// What administrators and tests ask of the loop.
/// </summary>
internal sealed class Inspection(LoopParts loop)
{
    /// <summary>Everything this store knows of one of its regions; null when it has no peer here.</summary>
    public RegionShowResponse? Describe(RegionId region)
    {
        if (loop.Peers.Find(region) is not { } peer)
        {
            return null;
        }

        RaftStatus status = peer.Core.Status();
        RegionDescriptor descriptor = peer.Handle.Descriptor;
        LeaderHint leader = peer.Handle.Leader;
        Instant leaseEnd = peer.Handle.Gate?.LeaseEnd ?? Instant.Zero;
        var response = new RegionShowResponse
        {
            Status = new RegionStatus
            {
                Region = descriptor.ToUserMessage(),
                LeaderPeerId = leader.Peer.Value,
                LeaderStoreId = leader.Store.Value,
                Term = status.Term.Value,
                Bytes = peer.Handle.EstimatedBytes,
                Keys = peer.Handle.EstimatedKeys,
                System = descriptor.IsSystem,
                Asleep = peer.Sleep == SleepPhase.Asleep,
                IsLost = peer.Handle.IsLost,
                Committed = status.Committed.Value,
                Applied = peer.Handle.Applied.Value,
            },
            LogFirst = status.FirstIndex.Value,
            LogLast = status.LastIndex.Value,
            LeaseMsLeft = leaseEnd > loop.Now ? (ulong)leaseEnd.MsSince(loop.Now) : 0,
        };
        foreach (PeerDescriptor other in descriptor.Peers)
        {
            response.Peers.Add(StatusOf(other, peer, status));
        }

        return response;
    }

    private PeerStatus StatusOf(PeerDescriptor other, StorePeer peer, RaftStatus status)
    {
        var result = new PeerStatus
        {
            Peer = new Kv.Protocol.V1.Peer { Id = other.Id.Value, StoreId = other.Store.Value, Role = other.Role },
            State = other.Id == peer.Handle.Leader.Peer ? "leader" : "follower",
        };
        if (other.Id == status.Id)
        {
            result.Match = status.Persisted.Value;
            result.Next = status.LastIndex.Value + 1;
            result.Active = true;
            return result;
        }

        foreach (PeerProgress progress in status.Progress)
        {
            if (progress.Peer == other.Id && status.Role == Role.Leader)
            {
                result.State = progress.State.ToString().ToLowerInvariant();
                result.Match = progress.Match.Value;
                result.Next = progress.Next.Value;
                result.Active = loop.Contacts.IsAlive(other.Store) && peer.Core.IsAnswering(other.Id);
                result.BytesLeft = BytesLeft(peer, progress);
            }
        }

        return result;
    }

    private ulong BytesLeft(StorePeer peer, PeerProgress progress)
    {
        if (loop.Context.Log.Find(peer.Handle.Id.Value) is not { } log)
        {
            return 0;
        }

        // A leader knows no match before a peer's first answer, but sends from where it expects it.
        ulong held = progress.Match == LogIndex.Zero ? progress.Next.Value - 1 : progress.Match.Value;
        bool needsSnapshot = progress.State == ProgressState.Snapshot || held < log.TruncatedIndex;
        ulong entries = log.LastIndex - log.TruncatedIndex;
        ulong heldAfterSnapshot = Math.Max(held, progress.PendingSnapshot.Value);
        ulong missing = log.LastIndex - Math.Clamp(heldAfterSnapshot, log.TruncatedIndex, log.LastIndex);
        ulong logBytes = missing == 0 ? 0 : (ulong)((double)log.Bytes * missing / entries);
        return logBytes + (needsSnapshot ? SnapshotBytesLeft(peer, progress) : 0);
    }

    private ulong SnapshotBytesLeft(StorePeer peer, PeerProgress progress) =>
        (ulong?)loop.Snapshots!.BytesLeftToSend(peer.Handle.Id, progress.Peer) ?? peer.Handle.EstimatedBytes;
}
