using Kv.Base;
using Kv.Protocol.Placement.V1;
using Kv.Raft;

namespace Kv.Store.Changes;

/// <summary>
/// Leadership that is handed over: by an administrator, by placement, or because this store stops or is stuck.
/// Nobody gets it who does not answer: a silent store is refused here, and the core asks a peer that it has not heard
/// of a moment ago.
/// </summary>
internal sealed class LeaderTransfers(LoopParts loop)
{
    /// <summary>
    /// Regions that a store which stops hands over at once: each costs an election, and with thousands at once those
    /// that are written to would wait for all others. Enough for a few thousand per second.
    /// </summary>
    private const int HandOversMax = 64;

    /// <summary>For so many ticks a core waits until its order to campaign is taken.</summary>
    private const int OrderTicksMax = RaftConfig.DefaultTransferTicks;

    private bool _stopping;

    /// <summary>Whom leadership was offered because this store stops or is stuck, and who did not take it.</summary>
    private readonly HashSet<(RegionId Region, PeerId Peer)> _offered = [];

    /// <summary>This store stops, and hands its leaderships away.</summary>
    public bool IsStopping => _stopping;

    /// <summary>Starts a transfer; null when it was started, else why not.</summary>
    public string? Transfer(RegionId region, StoreId store)
    {
        if (loop.Peers.Find(region) is not { } peer)
        {
            return $"region {region} has no peer on store {loop.Context.Id}";
        }

        if (!peer.Core.IsLeader)
        {
            return $"store {loop.Context.Id} does not lead region {region}";
        }

        if (peer.Handle.Descriptor.PeerOn(store) is not { } target)
        {
            return $"region {region} has no peer on store {store}";
        }

        if (target.Id == peer.Handle.Self)
        {
            return null;
        }

        if (!IsReachable(store))
        {
            return $"store {store} is unreachable: it cannot take over region {region}";
        }

        HandOver(peer, target.Id);
        return null;
    }

    /// <summary>
    /// Hands every leadership away before the process stops. To be called again and again: each call goes on with as
    /// many regions as may be under way, and offers those that were not taken to the next successor.
    /// </summary>
    public void BeginStop()
    {
        if (!_stopping)
        {
            _stopping = true;
            loop.Reports.Hurry();
        }

        HandOverSome(loop.Peers.All, HandOversMax, IsReachable);
    }

    /// <summary>
    /// As <see cref="BeginStop"/>, for a store that is stuck: regions with callers go first. Where all stores are
    /// stuck, as on one slow disk, nothing moves. True = a transfer was begun.
    /// </summary>
    public bool HandOverToMovingStores()
    {
        StorePeer[] awakeFirst = [.. loop.Peers.All.OrderBy(static peer => peer.Sleep == SleepPhase.Asleep)];
        return HandOverSome(awakeFirst, loop.Options.WakePerTickMax, loop.Contacts.MakesProgress);
    }

    private bool IsReachable(StoreId store) => loop.Contacts.IsAlive(store) && !loop.Links.Blocked.Contains(store);

    private bool HandOverSome(IEnumerable<StorePeer> peers, int atOnceMax, Func<StoreId, bool> mayLead)
    {
        int room = atOnceMax - loop.Peers.All.Count(static peer => peer.Core.IsHandingOver);
        int begun = 0;
        foreach (StorePeer peer in peers)
        {
            if (begun < room && peer.Core.IsLeader && !peer.Core.IsHandingOver
                && NextSuccessor(peer, mayLead) is { } target)
            {
                begun++;
                _offered.Add((peer.Handle.Id, target));
                HandOver(peer, target);
            }
        }

        return begun > 0;
    }

    /// <summary>The store moves again. A later hand-over begins with all successors.</summary>
    public void ForgetOffers()
    {
        if (!_stopping)
        {
            _offered.Clear();
        }
    }

    private void HandOver(StorePeer peer, PeerId target)
    {
        loop.Sleep.Wake(peer);

        // Asleep it would hear no answer.
        peer.NoteActive(loop.Now);
        peer.Core.TransferLeadership(target, loop.Now);
        loop.Peers.Touch(peer);
    }

    /// <summary>A voter that did not take the leadership is asked again when all others have been.</summary>
    private PeerId? NextSuccessor(StorePeer peer, Func<StoreId, bool> mayLead)
    {
        List<Successor> able = Successors.Of(peer, loop.Contacts, mayLead);
        if (able.TrueForAll(one => _offered.Contains((peer.Handle.Id, one.Peer))))
        {
            able.ForEach(one => _offered.Remove((peer.Handle.Id, one.Peer)));
        }

        able.RemoveAll(one => _offered.Contains((peer.Handle.Id, one.Peer)));
        return Successors.Choose(able, peer.Handle.Id)?.Peer;
    }

    public void OnOrder(TransferOrder order)
    {
        Protocol.PeerDescriptor? target = null;
        string? refusal = loop.Orders.WhyNotObey(order.RegionId, order.Epoch, out StorePeer? peer);
        bool passes = refusal is not null;
        if (refusal is null)
        {
            // Awake, a leader resigns if its links are blocked (Link law).
            loop.Sleep.Wake(peer!);
            target = peer!.Handle.Descriptor.PeerOf(new PeerId(order.ToPeerId));
            refusal = target is not { } found ? $"region {order.RegionId} has no peer {order.ToPeerId}"
                : IsReachable(found.Store) ? null : $"store {found.Store} is unreachable";
        }

        if (refusal is not null)
        {
            loop.Orders.Refuse(order.OperatorId, order.RegionId, refusal, passes);
            return;
        }

        StoreLog.LeaderTransfer(loop.Context.Logger, order.RegionId, order.ToPeerId, order.Reason);

        // A far store may never get the target caught up. The others do that quickly (Link law).
        bool isFar = loop.Slowness.Current?.Cause == Protocol.V1.SlownessCause.Distance;
        bool resigns = isFar && loop.Links.IsTooLate(target!.Value.Store);
        if (!resigns || !loop.Resignations.TryResign(peer!))
        {
            HandOver(peer!, target!.Value.Id);
            peer!.Departure = isFar && peer.Core.IsHandingOver ? (peer.Core.Term, target.Value.Id) : null;
        }
    }

    /// <summary>
    /// Whether an order to campaign at once is of the past. Only who answers is given one: it has waited here for about
    /// as long as this loop did not run, and who gave it has given up. What comes later, from a connection that waited
    /// as well, does no harm: another one leads in a new term by then.
    /// </summary>
    public bool IsOutdated(Message message) =>
        message.Kind == MessageKind.TimeoutNow && loop.Contacts.LastTick != Instant.Zero
        && loop.Now.MsSince(loop.Contacts.LastTick) >= (long)OrderTicksMax * loop.Options.TickMs;
}
