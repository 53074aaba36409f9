// Owns a run in which the first store finds one of its peers damaged when it starts anew: the shipped placement has to
// replace it while clients write.
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Simulation;

public sealed partial class SimCluster
{
    private PeerId _damagedPeer;

    private void ScheduleDamage()
    {
        if (_options.DamagedRegion is { } id)
        {
            _events.At(_clock.Now.PlusMs(DiskFailsAfterMs), $"a peer of region {id} is damaged", () =>
            {
                _stores[0].End(LifeEnd.PowerCut);
                _damagedPeer = _stores[0].Quarantine(new RegionId(id));
                _stores[0].Start();
                if (_stores[0].Stopped().Count != 1)
                {
                    AddProblem("the damaged peer was not noticed");
                }
            });
        }
    }

    /// <summary>The region has as many peers as before, and not that one.</summary>
    private void CheckDamage()
    {
        if (_options.DamagedRegion is not { } id)
        {
            return;
        }

        RegionDescriptor? newest = _stores.SelectMany(static store => store.Store!.Regions())
            .Where(region => region.Id.Value == id).MaxBy(static region => region.Epoch.ConfVersion);
        if (_damagedPeer.IsNone || newest is null || newest.PeerOf(_damagedPeer) is not null
            || newest.Peers.Count(static peer => peer.Role == PeerRole.Voter) != VotersPerRegion(_options))
        {
            AddProblem($"peer {_damagedPeer} was damaged and is not replaced: {newest}");
        }
    }

    /// <summary>
    /// A peer has to stop rather than merge with a corrupt neighbour (Damage law). Placement cannot replace it on a
    /// store that stays broken.
    /// </summary>
    private bool IsMergeBeyondRepair(SimStore store, string reason) =>
        store.WasHarmed
        && _driver!.Broken.Contains(store.Id)
        && reason.EndsWith("is not whole on this store", StringComparison.Ordinal);
}
