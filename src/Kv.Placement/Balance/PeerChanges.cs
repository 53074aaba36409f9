// Decides which changes of a region's peers are allowed and which step each needs next: pure, so that tables test it.
// The next step follows from the reported state of the region, never from what was ordered: so no step is done twice
// when its order only seemed lost.
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Placement.Balance;

public static class PeerChanges
{
    /// <summary>Why the changes cannot be made in this order; null = they can.</summary>
    /// <param name="region">The region as it is.</param>
    /// <param name="changes">At least one.</param>
    /// <param name="refuseStore">Why a store can take no peer now; null = it can.</param>
    public static string? Refuse(
        RegionDescriptor region, IReadOnlyList<PeerChange> changes, Func<StoreId, string?> refuseStore)
    {
        if (region.IsJoint)
        {
            return $"the peers of region {region.Id} are being changed already";
        }

        var roles = new SortedDictionary<StoreId, PeerRole>();
        foreach (PeerDescriptor peer in region.Peers)
        {
            roles[peer.Store] = peer.Role;
        }

        foreach (PeerChange change in changes)
        {
            if (Refuse(region.Id, roles, change, refuseStore) is string refusal)
            {
                return refusal;
            }

            var store = new StoreId(change.StoreId);
            if (change.Kind == PeerChangeKind.Remove)
            {
                roles.Remove(store);
            }
            else
            {
                roles[store] = change.Kind == PeerChangeKind.AddLearner ? PeerRole.Learner : PeerRole.Voter;
            }
        }

        return null;
    }

    /// <summary>The next step of one of the changes, given the present state of the region.</summary>
    public static PeerNeed Next(RegionDescriptor region, PeerId leader, IReadOnlyList<PeerChange> changes, int at)
    {
        PeerNeed need = Next(region, leader, changes[at]);
        if (need != PeerNeed.Promote || at + 1 == changes.Count || changes[at + 1].Kind != PeerChangeKind.Remove
            || region.PeerOn(new StoreId(changes[at + 1].StoreId)) is not { Role: PeerRole.Voter } leaving)
        {
            return need;
        }

        return leaving.Id != leader ? PeerNeed.Replace
            : region.Peers.Count(static peer => peer.Role == PeerRole.Voter) > 1 ? PeerNeed.MoveLeader
            : PeerNeed.Promote;
    }

    private static PeerNeed Next(RegionDescriptor region, PeerId leader, PeerChange change)
    {
        if (region.IsJoint)
        {
            return PeerNeed.Patience;
        }

        PeerDescriptor? peer = region.PeerOn(new StoreId(change.StoreId));
        return change.Kind switch
        {
            PeerChangeKind.Remove when peer is null => PeerNeed.Nothing,
            PeerChangeKind.Remove when peer.Value.Id == leader => PeerNeed.MoveLeader,
            PeerChangeKind.Remove => PeerNeed.Remove,
            PeerChangeKind.Promote when peer is null => PeerNeed.Impossible,
            _ when peer is null => PeerNeed.AddLearner,
            PeerChangeKind.AddLearner => PeerNeed.Nothing,
            _ => peer.Value.Role == PeerRole.Voter ? PeerNeed.Nothing : PeerNeed.Promote,
        };
    }

    private static string? Refuse(
        RegionId region,
        SortedDictionary<StoreId, PeerRole> roles,
        PeerChange change,
        Func<StoreId, string?> refuseStore)
    {
        var store = new StoreId(change.StoreId);
        PeerRole? role = roles.TryGetValue(store, out PeerRole known) ? known : null;
        string what = role == PeerRole.Learner ? "learner" : "voter";
        return change.Kind switch
        {
            PeerChangeKind.AddVoter or PeerChangeKind.AddLearner when role is not null =>
                $"region {region} has a {what} on store {store} already",
            PeerChangeKind.AddVoter or PeerChangeKind.AddLearner => refuseStore(store),
            PeerChangeKind.Promote or PeerChangeKind.Remove when role is null =>
                $"region {region} has no peer on store {store}",
            PeerChangeKind.Promote when role == PeerRole.Voter =>
                $"the peer of region {region} on store {store} is a voter already",
            PeerChangeKind.Promote => refuseStore(store),
            PeerChangeKind.Remove => role == PeerRole.Voter ? RefuseRemoval(region, roles, store, refuseStore) : null,
            _ => $"a change of kind {(int)change.Kind} is not known",
        };
    }

    /// <summary>If most of the remaining voters were on silent stores, the region could not commit any more.</summary>
    private static string? RefuseRemoval(
        RegionId region,
        SortedDictionary<StoreId, PeerRole> roles,
        StoreId store,
        Func<StoreId, string?> refuseStore)
    {
        int left = 0;
        int able = 0;
        foreach ((StoreId other, PeerRole role) in roles)
        {
            if (role == PeerRole.Voter && other != store)
            {
                left++;
                able += refuseStore(other) is null ? 1 : 0;
            }
        }

        return left == 0 ? $"the peer on store {store} is the last voter of region {region}"
            : able * 2 <= left
                ? $"without its voter on store {store} region {region} would have {left} voters, {able} of them on "
                    + "stores that are up: too few for a quorum"
            : null;
    }
}
