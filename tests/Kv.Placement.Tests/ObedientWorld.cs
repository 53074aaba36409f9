using System.Text;
using Kv.Base;
using Kv.Placement.Driver;
using Kv.Protocol;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;
using RegionEpoch = Kv.Protocol.V1.RegionEpoch;

namespace Kv.Placement.Tests;

/// <summary>
/// A driver with stores that do at once what they are ordered, and tell everything every second. Tests change the
/// tables to say what happens.
/// </summary>
internal sealed class ObedientWorld
{
    private readonly SortedDictionary<ulong, TestStore> _stores = [];
    private readonly SortedDictionary<ulong, RegionReport> _regions = [];

    public ObedientWorld(int stores, PlacementOptions? options = null)
    {
        World = new DriverWorld(stores, options);
        for (ulong id = 1; id <= (ulong)stores; id++)
        {
            _stores.Add(id, new TestStore());
        }
    }

    public DriverWorld World { get; }

    /// <summary>Orders are dropped, as if no store got them.</summary>
    public bool OrdersAreLost { get; set; }

    /// <summary>Leaders stay where they are, whatever is ordered.</summary>
    public bool LeadersStay { get; set; }

    /// <summary>Reasons that orders gave, whether or not they were obeyed.</summary>
    public HashSet<string> OrderReasons { get; } = [];

    /// <summary>Merges that were ordered: none is made.</summary>
    public List<MergeOrder> Merges { get; } = [];

    public TestStore this[ulong store] => _stores[store];

    public IEnumerable<RegionReport> Regions => _regions.Values;

    public RegionReport Region(ulong id) => _regions[id];

    /// <summary>Region 10, 11, … from key "a" on, a key wide each; the first store leads.</summary>
    public RegionReport Add(params ulong[] stores)
    {
        ulong id = 10 + (ulong)_regions.Count;
        var region = new Region
        {
            Id = id,
            StartKey = Google.Protobuf.ByteString.CopyFrom(Key(id)),
            EndKey = Google.Protobuf.ByteString.CopyFrom(Key(id + 1)),
            Epoch = new RegionEpoch { ConfVersion = 1, Version = 1 },
        };
        region.Peers.AddRange(stores.Select(store => new Peer { Id = (id * 1_000) + store, StoreId = store }));
        var report = new RegionReport
        {
            Region = region,
            LeaderPeerId = (id * 1_000) + stores[0],
            Term = 5,
            Committed = 100,
            Applied = 100,
        };
        _regions.Add(id, report);
        return report;
    }

    /// <summary>The regions so far hold all keys, the system region among them, as in a real cluster.</summary>
    public ObedientWorld Cover()
    {
        RegionReport system = Add(1, 2, 3);
        _regions.Remove(system.Region.Id);
        (system.Region.Id, system.Region.StartKey, system.Region.EndKey) = (
            1, Google.Protobuf.ByteString.CopyFrom(KeySpace.SystemStart),
            Google.Protobuf.ByteString.CopyFrom(KeySpace.SystemEnd));
        _regions.First().Value.Region.StartKey = Google.Protobuf.ByteString.CopyFrom(KeySpace.UserStart);
        _regions.Last().Value.Region.EndKey = Google.Protobuf.ByteString.CopyFrom(KeySpace.UserEnd);
        _regions.Add(1, system);
        return this;
    }

    /// <summary>Placement begins to run here, and hears everybody.</summary>
    public ObedientWorld Start(ulong term = 3)
    {
        if (World.Term == 0)
        {
            World.TakeOver(term);
        }
        else
        {
            World.MoveTo(World.NewDriver(), term);
        }

        Tell();
        return this;
    }

    /// <summary>Each second: a round of placement, the stores obey, then they report.</summary>
    public void Run(int seconds, Action? afterOrders = null)
    {
        for (int i = 0; i < seconds; i++)
        {
            World.AdvanceMs(1_000);
            Obey();
            afterOrders?.Invoke();
            Tell();
        }
    }

    /// <summary>
    /// A store with an empty folder asks to join at this address. When it is taken in it tells from then on.
    /// </summary>
    public JoinAnswer Join(string address, ulong attempt)
    {
        JoinAnswer? answer = null;
        var info = new StoreInfo { PeerAddress = address };
        var request = new JoinRequest
        {
            Store = info,
            Attempt = attempt,
            NewestProtocol = Protocol.ProtocolVersion.Newest,
        };
        World.Driver.Join(request, given => answer = given);
        World.Run();
        if (answer!.Value.Response is { StoreId: > 0 } welcome)
        {
            StoreInfo told = info.Clone();
            told.Id = welcome.StoreId;
            _stores[told.Id] = new TestStore { Change = report => report.Info = told };
        }

        return answer.Value;
    }

    /// <summary>
    /// The store is killed, other stores hear no heartbeats of it any more, and regions that it led elect if they can.
    /// </summary>
    public void Kill(ulong store)
    {
        _stores[store].IsUp = false;
        foreach (RegionReport region in _regions.Values.Where(region => LeaderStore(region) == store))
        {
            Peer[] living = [.. region.Region.Peers.Where(
                peer => peer.Role == PeerRole.Voter && _stores[peer.StoreId].IsUp)];
            if (living.Length * 2 > region.Region.Peers.Count(static peer => peer.Role == PeerRole.Voter))
            {
                region.LeaderPeerId = living[0].Id;
                region.Term++;
            }
        }

        World.Driver.OnContact(new StoreId(store), silent: true);
        World.Run();
    }

    public int PeersOn(ulong store) => _regions.Values.Count(region => region.Region.Peers.Any(
        peer => peer.StoreId == store));

    public int LedBy(ulong store) => _regions.Values.Count(region => LeaderStore(region) == store);

    public static ulong LeaderStore(RegionReport region) =>
        region.Region.Peers.FirstOrDefault(peer => peer.Id == region.LeaderPeerId)?.StoreId ?? 0;

    public Answer<T> Ask<T>(Action<PlacementDriver, Action<Answer<T>>> ask)
        where T : class => World.Ask(ask);

    public ExplainResponse Explain(ExplainRequest request) =>
        Ask<ExplainResponse>((driver, done) => driver.Ask(request, done)).Value!;

    /// <summary>Every store that is up tells all it holds.</summary>
    public void Tell()
    {
        foreach ((ulong id, TestStore store) in _stores)
        {
            if (!store.IsUp)
            {
                continue;
            }

            World.Report(id, store.Complete, _regions.Values.Where(region => region.Region.Peers.Any(
                peer => peer.StoreId == id)).Select(region =>
                {
                    RegionReport told = region.Clone();
                    told.Leads = LeaderStore(region) == id;
                    return told;
                }));
        }
    }

    private static byte[] Key(ulong id) => KeySpace.ToInternal(Encoding.UTF8.GetBytes($"k{id:D6}"));

    private void Obey()
    {
        PlacementOrders[] orders =
            [.. World.Sent.Where(sent => _stores[sent.Store.Value].IsUp).Select(static sent => sent.Orders)];
        World.Sent.Clear();
        foreach (PlacementOrders order in orders)
        {
            OrderReasons.UnionWith(order.Transfers.Select(static one => one.Reason));
            Merges.AddRange(order.Merges);
            if (OrdersAreLost)
            {
                continue;
            }

            foreach (TransferOrder transfer in LeadersStay ? [] : order.Transfers)
            {
                RegionReport region = _regions[transfer.RegionId];
                if (region.Region.Peers.Any(peer => peer.Id == transfer.ToPeerId && _stores[peer.StoreId].IsUp))
                {
                    region.LeaderPeerId = transfer.ToPeerId;
                    region.Term++;
                }
            }

            foreach (ChangePeersOrder change in order.PeerChanges)
            {
                Region region = _regions[change.RegionId].Region;
                if (change.Epoch.Equals(region.Epoch) && !change.Steps.Any(
                    step => step.Kind == PeerStepKind.Promote && !_stores[step.Peer.StoreId].TakesSnapshots))
                {
                    foreach (PeerStep step in change.Steps)
                    {
                        Change(region, step);
                    }

                    region.Epoch.ConfVersion++;
                }
            }
        }
    }

    private static void Change(Region region, PeerStep step)
    {
        Peer? known = region.Peers.FirstOrDefault(peer => peer.Id == step.Peer.Id);
        switch (step.Kind)
        {
            case PeerStepKind.AddLearner:
                Assert.DoesNotContain(region.Peers, peer => peer.StoreId == step.Peer.StoreId);
                region.Peers.Add(new Peer
                {
                    Id = step.Peer.Id,
                    StoreId = step.Peer.StoreId,
                    Role = PeerRole.Learner,
                });
                break;
            case PeerStepKind.Promote:
                known!.Role = PeerRole.Voter;
                break;
            default:
                Assert.True(region.Peers.Remove(known!));
                break;
        }
    }

    /// <summary>What a store says of itself.</summary>
    internal sealed class TestStore
    {
        public bool IsUp { get; set; } = true;

        /// <summary>Else its learners stay behind, so that no leader promotes them.</summary>
        public bool TakesSnapshots { get; set; } = true;

        /// <summary>Changes what it would report.</summary>
        public Action<StoreReport> Change { get; set; } = static _ => { };

        public void Complete(StoreReport report)
        {
            report.NewestProtocol = Protocol.ProtocolVersion.Newest;
            Change(report);
        }
    }
}
