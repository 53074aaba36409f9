// Owns the store's verdict on whether it is in contact with its cluster and has caught up. A follower cannot tell that
// from its own log, so it asks its leader for a ReadIndex and waits until it has applied that much. A sleeping peer
// agreed with its leader before it slept, and is not asked.
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Store.Reporting;

internal sealed class ReadinessCheck(
    StoreContext context, KnownStores stores, StoreContacts contacts, PeerSet peers, IndexReads reads)
{
    private const int IntervalMs = 1_000;

    /// <summary>A follower whose log grows is asked again after this time.</summary>
    private const int ProbeAgainMs = 5_000;

    /// <summary>An election, a split or a slow write must not make a ready store unready.</summary>
    private const int GraceMs = 3_000;

    private const int ProbesPerCheckMax = 512;

    private readonly Instant _startedAt = Instant.Now(context.Clock);
    private Instant _due;
    private string? _whyNot = "starting";

    /// <summary>Replicas of other stores at its address; null = not known. Once it is 0, it stays so.</summary>
    private uint? _unreplaced = context.WaitsForPlacement ? null : 0;

    /// <summary>Null = the store is ready, or does not check.</summary>
    public string? WhyNot => context.OnReadiness is null ? null : _whyNot;

    /// <summary>Whether some followers lacked committed entries at the last check.</summary>
    public bool CatchesUp { get; private set; } = context.OnReadiness is not null;

    public void OnUnreplaced(uint count)
    {
        if (_unreplaced != 0)
        {
            _unreplaced = count;
        }
    }

    /// <summary>Checks when due, and reports a changed verdict to <see cref="StoreContext.OnReadiness"/>.</summary>
    /// <param name="now">The time of this turn.</param>
    /// <param name="isStalled">The log or the apply loop does not move (Progress law).</param>
    /// <param name="stoppedCount">Peers that are stopped or quarantined.</param>
    public void Tick(Instant now, bool isStalled, int stoppedCount)
    {
        if (context.OnReadiness is not { } report || now < _due)
        {
            return;
        }

        string? whyNot = isStalled ? NotReadyReasons.DiskStalls : WhyNotInCluster(now, stoppedCount);
        bool isStarting = whyNot is not null && now.MsSince(_startedAt) < ProbeAgainMs;
        _due = now.PlusMs(isStarting ? 0 : IntervalMs);
        if (whyNot != _whyNot)
        {
            _whyNot = whyNot;
            report(whyNot);
        }
    }

    /// <summary>Whether the peer has yet to show that it holds what its leader has committed.</summary>
    public bool IsBehind(StorePeer peer, Instant now) =>
        context.OnReadiness is not null && Follows(peer)
        && ((_whyNot is not null && peer.CatchUp.Generation != contacts.Generation)
            || (peer.CatchUp.ProbedSince is { } since && now.MsSince(since) >= GraceMs));

    private static bool Follows(StorePeer peer) =>
        !peer.Core.IsLeader && !peer.IsGoing && peer.Sleep != SleepPhase.Asleep
        && peer.Handle.Descriptor.PeerOf(peer.Handle.Self) is { Role: not PeerRole.Learner };

    private string? WhyNotInCluster(Instant now, int stoppedCount)
    {
        StoreId[] others = [.. stores.Others().Select(static one => new StoreId(one.Id)).Where(IsCurrent)];
        int behind = others.Length == 0 ? 0 : ProbeFollowers(now);
        CatchesUp = behind > 0;
        if (others.Length == 0)
        {
            return null;
        }

        StoreId[] unheard = [.. others.Where(store => !contacts.Hears(store))];
        int cutOff = unheard.Length == 0 ? 0 : peers.All.Count(peer => !ReachesQuorum(peer.Handle.Descriptor));
        string names = string.Join(", ", unheard);
        return unheard.Length == others.Length && (cutOff > 0 || peers.Count == 0)
                ? $"no contact with any other store ({names}); if all their addresses have changed, restart with "
                    + "--join and a new one"
            : cutOff > 0 ? $"{cutOff} of {peers.Count} regions have no quorum: no contact with stores {names}"
            : stoppedCount > 0 ? $"{stoppedCount} replicas are stopped and have yet to be replaced"
            : behind > 0 ? $"{behind} of {peers.Count} {NotReadyReasons.CatchingUp}"
            : now.MsSince(_startedAt) < context.Options.LeaseMs + context.Options.LeaseDriftMs
                ? "it does not vote yet"
            : _unreplaced is null ? "it has not heard from placement yet"
            : _unreplaced == 1 ? "1 replica of the store that it replaces is not re-created yet"
            : _unreplaced > 1 ? $"{_unreplaced} replicas of the store that it replaces are not re-created yet"
            : null;
    }

    private bool IsCurrent(StoreId store) => !stores.IsLost(store);

    private bool ReachesQuorum(RegionDescriptor region) =>
        region.HasQuorum(peer => contacts.Hears(peer.Store));

    /// <summary>Returns the number of followers that are behind.</summary>
    private int ProbeFollowers(Instant now)
    {
        var probes = new List<ReadRequest>();
        int behind = 0;
        foreach (StorePeer peer in peers.Awake)
        {
            CatchUpState state = peer.CatchUp;
            bool isDue = state.Generation != contacts.Generation || state.ProbedSince is not null
                || peer.Handle.Leader.Peer.IsNone
                || (peer.Core.Committed != state.Committed && now.MsSince(state.CaughtUpAt) >= ProbeAgainMs);
            if (peer.Core.IsLeader)
            {
                state.OnCaughtUp(contacts.Generation, peer.Core.Committed, now);
            }
            else if (isDue && Follows(peer) && !state.IsProbing && probes.Count < ProbesPerCheckMax)
            {
                state.BeginProbe(now);
                probes.Add(NewProbe(peer, now));
            }

            behind += IsBehind(peer, now) ? 1 : 0;
        }

        reads.Take(probes);
        return behind;
    }

    private ReadRequest NewProbe(StorePeer peer, Instant now)
    {
        long generation = contacts.Generation;
        return new ReadRequest
        {
            RequestId = 0,
            Sink = peer.CatchUp,
            Region = peer.Handle,
            Version = 0,
            Deadline = now.PlusMs(GraceMs),
            AnyPeer = true,
            Then = () => peer.CatchUp.OnCaughtUp(generation, peer.Core.Committed, now),
        };
    }
}
