// Owns the judgement of who is alive: from reports, from heartbeats between stores, and from peers that have stopped.
// Invariant: nothing counts as silent or missing before it has had one full lease to report to this leadership.
using Kv.Base;
using Kv.Placement.Balance;
using Kv.Placement.Driver;
using Kv.Protocol;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;
using Microsoft.Extensions.Logging;

namespace Kv.Placement.Cluster;

/// <summary>Which stores are up, which regions have a leader, and whether all stores have reported.</summary>
internal sealed class Liveness(Leadership lead)
{
    /// <summary>A store that runs reports several times within this.</summary>
    private const int StallReportMsMax = 3 * StoreTimes.ReportMs;

    /// <summary>Peers that have stopped because of damage, on stores that are up, and why.</summary>
    private readonly Dictionary<PeerId, string> _stoppedPeers = [];

    private bool _isComplete;
    private Instant? _lastTurn;

    /// <summary>How long a store that has not reported yet has left to do so.</summary>
    public long LeaseMsLeft => lead.Options.StoreLeaseMs - lead.Now.MsSince(lead.TookOver);

    /// <summary>Regions without a leader on a store that is up.</summary>
    public int LeaderlessCount => lead.Regions.LeaderlessCount
        + lead.Stores.All.Where(store => !Runs(store)).Sum(store => lead.Regions.HoldingOf(store.Id).Led.Count);

    /// <summary>Begins a turn. The time for which this process did not run says nothing about other stores.</summary>
    public void ForgiveOwnPause()
    {
        long pausedMs = lead.Now.MsSince(_lastTurn ?? lead.Now);
        _lastTurn = lead.Now;
        if (pausedMs < StallReportMsMax)
        {
            return;
        }

        foreach (StoreEntry store in lead.Stores.All)
        {
            store.LastSign = LastSign(store).PlusMs(pausedMs);
        }
    }

    /// <summary>Whether the store is up, or only out of placement's reach. For what administrators are shown.</summary>
    public bool Runs(StoreEntry store) => IsUp(store) || lead.Links.IsCutFromPlacement(store);

    /// <summary>As <see cref="HasLeader"/>, but a leader out of placement's reach counts too.</summary>
    public bool IsLed(RegionEntry region) =>
        lead.Stores.TryFind(region.LeaderStore, out StoreEntry? store) && Runs(store);

    /// <summary>
    /// Whether the store reported within its lease, or has not yet had one full lease to do so. A store that sends no
    /// heartbeats is not up either: to leave it out until it is heard again loses nothing.
    /// </summary>
    public bool IsUp(StoreEntry store) => !store.IsGivenUp
        && lead.Now.MsSince(LastSign(store)) < lead.Options.StoreLeaseMs
        && !lead.Driver.SilentSince.ContainsKey(store.Id);

    /// <summary>
    /// Whether the store has been silent for so long that its peers are re-created elsewhere. Silence from before this
    /// leadership counts, else a cluster whose placement moves often would never repair itself; but every store has one
    /// full lease. A store that was given up is down at once.
    /// </summary>
    public bool IsDown(StoreEntry store) => store.IsGivenUp
        || (MsUntilDown(store) <= 0 && lead.Now.MsSince(lead.TookOver) >= lead.Options.StoreLeaseMs);

    /// <summary>Whether there is no such store, or it is down.</summary>
    public bool IsLost(StoreId id) => !lead.Stores.TryFind(id, out StoreEntry? store) || IsDown(store);

    /// <summary>Whether there is no such store, or it is not up.</summary>
    public bool IsSilent(StoreId id) => !lead.Stores.TryFind(id, out StoreEntry? store) || !IsUp(store);

    /// <summary>Why a store that is up says that it is not ready; null = it is ready, or not up.</summary>
    public string? WhyNotReady(StoreEntry store) =>
        IsUp(store) && store.Load is { NotReady.Length: > 0 } report ? report.NotReady : null;

    public long MsUntilDown(StoreEntry store) => lead.Options.StoreDownMs - SilentMs(store);

    /// <summary>
    /// A store whose disk hangs still reports but sends no heartbeats (Progress law): it counts as silent.
    /// </summary>
    public long SilentMs(StoreEntry store) => Math.Max(
        lead.Now.MsSince(LastSign(store)),
        lead.Driver.SilentSince.TryGetValue(store.Id, out Instant since) ? lead.Now.MsSince(since) : 0);

    /// <summary>The store runs, and says that its disk hangs.</summary>
    public bool ReportsAStall(StoreEntry store) =>
        (store.Stalled || store.Load is { Hangs: true }) && HasJustReported(store);

    /// <summary>Whether its last report still holds. A store that has ended is neither stopping nor stalled.</summary>
    public bool IsReportCurrent(StoreEntry store) => IsUp(store) || HasJustReported(store);

    public Instant LastSign(StoreEntry store) =>
        store.LastSign > lead.TookOver ? store.LastSign : lead.TookOver;

    /// <summary>
    /// Whether the region's last known leader is on a store that is up. If its other peers could elect one of them,
    /// they have reported that.
    /// </summary>
    public bool HasLeader(RegionEntry region) =>
        lead.Stores.TryFind(region.LeaderStore, out StoreEntry? store) && IsUp(store);

    /// <summary>Why a region can change nothing now, its peers included; null = it can.</summary>
    public Why? WhyStuck(RegionEntry region)
    {
        return !region.Descriptor.HasQuorum(peer => !IsLostVoter(peer)) ? MajorityLost(region.Descriptor)
            : !HasLeader(region) ? new Why(Reason.NoLeader)
            : null;
    }

    /// <summary>Why the peer has stopped though its store is up; null = it has not.</summary>
    public string? WhyStopped(PeerId peer) => _stoppedPeers.GetValueOrDefault(peer);

    private bool HasJustReported(StoreEntry store) => lead.Now.MsSince(store.LastSign) < StallReportMsMax;

    /// <summary>Takes the store's stopped peers as it reports them.</summary>
    public void TakeStoppedPeers(StoreEntry store, IReadOnlyList<StoppedPeer> told)
    {
        if (told.SequenceEqual(store.StoppedPeers))
        {
            return;
        }

        foreach (StoppedPeer peer in store.StoppedPeers)
        {
            _stoppedPeers.Remove(new PeerId(peer.PeerId));
        }

        foreach (StoppedPeer peer in told)
        {
            _stoppedPeers[new PeerId(peer.PeerId)] = peer.Reason;
            lead.Rounds.CheckSoon(new RegionId(peer.RegionId));
        }

        store.StoppedPeers = told;
    }

    /// <summary>Whether every store that is up has reported all its regions. Once true it stays so.</summary>
    public bool CheckComplete()
    {
        if (_isComplete)
        {
            return true;
        }

        foreach (StoreEntry store in lead.Stores.All)
        {
            if (!store.ReportedInFull && IsUp(store))
            {
                return false;
            }
        }

        _isComplete = true;
        lead.Driver.Log.LogInformation(
            "all stores have reported: {Regions} regions on {Stores} "
                + "stores", lead.Regions.Count, lead.Stores.All.Count);
        return true;
    }

    /// <summary>Why nothing can be decided while <see cref="CheckComplete"/> is false.</summary>
    public CurrentReason WhyIncomplete() => new(
        new Why(Reason.PictureIncomplete)
        {
            Count = lead.Stores.All.Count(static store => !store.ReportedInFull),
        },
        Blocks: true,
        LeaseMsLeft);

    private bool IsLostVoter(PeerDescriptor peer) =>
        peer.Role != PeerRole.Learner && (IsSilent(peer.Store) || _stoppedPeers.ContainsKey(peer.Id));

    /// <summary>A recovery has to name every silent store of the cluster, not only the region's.</summary>
    private Why MajorityLost(RegionDescriptor region) => new(Reason.MajorityLost)
    {
        Count = region.Peers.Count(IsLostVoter),
        Of = region.Peers.Count(static peer => peer.Role != PeerRole.Learner),
        Name = string.Join(',', lead.Stores.All.Where(store => !IsUp(store)).Select(static store => store.Id)),
    };
}
