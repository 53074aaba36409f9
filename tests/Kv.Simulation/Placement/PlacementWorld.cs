// Owns a run: virtual time, the shipped driver with its replicated state in memory, and the stores it talks to. One
// thread, one seed: the same orders at the same times.
using Google.Protobuf;
using Kv.Base;
using Kv.Placement;
using Kv.Placement.Driver;
using Kv.Protocol;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Simulation.Placement;

internal sealed class PlacementWorld : IPlacementState, IPlacementOutbox
{
    private const ulong Term = 7;
    private const int WireMs = 1;
    private const int CommitMs = 3;
    private const int TurnsMax = 1_000;
    private const double LostOrderChance = 0.001;
    private const double LostReportChance = 0.000_01;

    private readonly SortedDictionary<string, byte[]> _records = new(StringComparer.Ordinal);
    private readonly Timeline _time = new();
    private readonly DeterministicRandom _random;
    private readonly PlacementDriver _driver;
    private bool _hasMail;

    public PlacementWorld(PlacementSimOptions options)
    {
        var seeds = new DeterministicRandom(options.Seed);
        _random = seeds.Fork();
        var fill = new ClusterFill(options, seeds.Fork());
        Cluster = new VirtualCluster(
            _time, seeds.Fork(), new RegionBook(options.Regions, fill.FirstRegionId),
            new LoadCurve(wanders: options.Scenario == PlacementScenario.Day))
        {
            PlacementTerm = Term,
            SweepMsPerPeer = options.SweepMsPerPeer,
            SnapshotBytesPerSecond = (long)options.SnapshotMiBPerSecond << 20,
            DiskBytes = (ulong)Math.Max(1, options.Regions / options.Stores) << 30,
            Send = Report,
            Contact = (store, isSilent) => _driver!.OnContact(new StoreId(store.Info.Id), isSilent),
        };
        fill.Found(Cluster);
        var seed = new PlacementSeed(
            new ClusterId(77), [.. Cluster.Stores.Select(static store => store.Info.Clone())], fill.NextId,
            LeaseMs: 800, LeaseDriftMs: 100);
        _driver = new PlacementDriver(
            PlacementOptions.Default, _time.Clock, this, this, seed, NullLogger.Instance);
        _driver.SetWake(() => _hasMail = true);
    }

    public VirtualCluster Cluster { get; }

    public DriverWatch Watch { get; } = new();

    public long NowMs => _time.NowMs;

    /// <summary>Of all orders that ask for something.</summary>
    public ulong OrderHash { get; private set; } = 14_695_981_039_346_656_037;

    public long OrderedMs { get; private set; }

    /// <summary>Placement takes over, and the stores begin to tell, not all at once.</summary>
    public void Begin()
    {
        _driver.OnLeadership(Term);
        foreach (VirtualStore store in Cluster.Stores)
        {
            Cluster.TellAt(store, _time.NowMs + _random.Next(1_000));
        }
    }

    public void RunFor(long ms)
    {
        long end = _time.NowMs + ms;
        while (true)
        {
            Instant due = _driver.NextDue;
            long dueMs = due == Instant.Never ? long.MaxValue
                : Math.Max(_time.NowMs, (due.Nanoseconds + 999_999) / 1_000_000);
            long next = _hasMail ? _time.NowMs : Math.Min(dueMs, _time.NextMs);
            if (next > end)
            {
                break;
            }

            _time.MoveTo(next);
            if (_hasMail || dueMs <= next)
            {
                _hasMail = false;
                RunDriver();
            }
            else
            {
                while (_time.TryRunNext())
                {
                    // All that is due together is one batch of mail.
                }
            }
        }

        _time.MoveTo(end);
    }

    public void After(long ms, Action what) => _time.After(ms, what);

    public void Join(int number)
    {
        StoreInfo info = ClusterFill.Info(0, number);
        var join = new JoinRequest { Store = info, Attempt = (ulong)number, NewestProtocol = ProtocolVersion.Newest };
        _driver.Join(join, answer =>
        {
            Invariant.Require(answer.Response is not null);
            info = info.Clone();
            info.Id = answer.Response!.StoreId;
            Cluster.TellAt(Cluster.AddStore(info), _time.NowMs);
        });
    }

    public void Drain(VirtualStore store)
    {
        store.IsLeaving = true;
        Cluster.Moves.OnStoreChanged();
        _driver.Ask(
            new DrainStoreRequest { StoreId = store.Info.Id },
            static answer => Invariant.Require(answer.Refusal is null));
    }

    public void Load(Action<IReadOnlyList<(byte[] Key, byte[] Value)>?> done) =>
        done([.. _records.Select(static r => (System.Text.Encoding.Latin1.GetBytes(r.Key), r.Value))]);

    public void Propose(IReadOnlyList<Mutation> mutations, ulong term, Action<bool> done) =>
        _time.After(CommitMs, () =>
        {
            foreach (Mutation mutation in mutations)
            {
                _records[System.Text.Encoding.Latin1.GetString(mutation.Key.Span)] = mutation.Value.ToByteArray();
            }

            done(true);
        });

    public AccessPolicy Policy { get; set; } = new();

    public uint ProtocolInForce { get; private set; } = ProtocolVersion.Oldest;

    public void RaiseProtocol(uint version) => ProtocolInForce = Math.Max(ProtocolInForce, version);

    public bool IsLost(StoreId store) => false;

    public void Send(StoreId store, PlacementOrders orders)
    {
        bool asks = orders.Transfers.Count + orders.PeerChanges.Count + orders.Splits.Count + orders.Merges.Count > 0;
        if (!asks && !orders.ReportAll)
        {
            return;
        }

        if (asks)
        {
            OrderedMs = _time.NowMs;
            Note(store.Value);
            Note((ulong)_time.NowMs);
            foreach (byte one in orders.ToByteArray())
            {
                Note(one);
            }
        }

        if (!_random.Chance(LostOrderChance) && Cluster.FindStore(store.Value) is { } to)
        {
            _time.After(WireMs, () => Cluster.Obey(to, orders));
        }
    }

    private void Report(StoreReport report)
    {
        bool isMute = Cluster.FindStore(report.StoreId)!.IsMute;
        if (!isMute && !_random.Chance(LostReportChance))
        {
            _time.After(WireMs, () => _driver.OnReport(report));
        }
    }

    private void RunDriver()
    {
        for (int turns = 0; Watch.Measure(_driver); turns++)
        {
            Invariant.Require(turns < TurnsMax);
        }
    }

    private void Note(ulong value) => OrderHash = (OrderHash ^ value) * 1_099_511_628_211;
}
