using Kv.Base;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.V1;

namespace Kv.Placement.Tests.Oracle;

/// <summary>
/// The real driver over a small random cluster with unequal disks. For <see cref="EventSeconds"/> its data grows, its
/// disks shrink, and stores are drained, lost or slowed. Snapshots take time, and so does freeing space.
/// </summary>
internal sealed class GeneratedCluster
{
    public const int EventSeconds = 30;
    public const int StoreDownSeconds = 12;
    public const int Voters = 3;

    private const long MiB = 1 << 20;

    private readonly DeterministicRandom _random;
    private readonly Dictionary<ulong, long> _growth = [];
    private readonly List<(int Second, Action Happen)> _events = [];

    public GeneratedCluster(ulong seed)
    {
        _random = new DeterministicRandom(seed);
        int storeCount = _random.Next(3, 9);
        World = new ObedientWorld(storeCount, new PlacementOptions
        {
            RegionBytesMax = 0,
            RegionBytesMin = 0,
            StoreDownMs = StoreDownSeconds * 1_000,
            PatrolMs = 10_000,
            PeerMovesOpenMax = _random.Next(1, 9),
        });
        AddRegions(storeCount);
        AddStores(storeCount);
        NotePeers();
        World.Start();
        AddRules();
        foreach (ModelStore store in Stores.Where(_ => _random.Chance(0.3)))
        {
            _events.Add((_random.Next(EventSeconds), ChooseEvent(store)));
        }
    }

    public ObedientWorld World { get; }

    public List<ModelStore> Stores { get; } = [];

    public int Second { get; private set; }

    /// <summary>The last second in which a region had other replicas or another leader than before.</summary>
    public int ChangedAt { get; private set; }

    /// <summary>What placement did that it must never do.</summary>
    public List<string> Faults { get; } = [];

    public IEnumerable<ModelStore> StoresOf(RegionReport region) =>
        region.Region.Peers.Select(peer => Stores[(int)peer.StoreId - 1]);

    public bool IsWritable(RegionReport region) => region.Region.Peers.Count(
        peer => peer.Role == PeerRole.Voter && World[peer.StoreId].IsUp && !Stores[(int)peer.StoreId - 1].IsFull) >= 2;

    public void RunSecond()
    {
        long before = SumOfVersions();
        foreach ((_, Action happen) in _events.Where(one => one.Second == Second))
        {
            happen();
        }

        foreach (RegionReport region in Second < EventSeconds ? World.Regions.Where(IsWritable).ToArray() : [])
        {
            region.Bytes += (ulong)_growth[region.Region.Id];
        }

        Second++;
        World.Run(1, afterOrders: NotePeers);
        ChangedAt = SumOfVersions() == before ? ChangedAt : Second;
    }

    public override string ToString() => string.Join(
        '\n',
        Stores.Select(store => $"{store}, holds {store.UsedBytes >> 20} MiB").Concat(World.Regions.Select(region =>
            $"region {region.Region.Id}: {region.Bytes >> 20} MiB on "
                + string.Join(' ', region.Region.Peers.Select(static peer => peer.StoreId)))));

    private long SumOfVersions() =>
        World.Regions.Sum(static region => (long)(region.Term + region.Region.Epoch.ConfVersion));

    private void CountUsedBytes(ModelStore store)
    {
        store.Unreclaimed.RemoveAll(one => one.Until <= Second);
        store.UsedBytes = store.Unreclaimed.Sum(static one => one.Bytes)
            + store.Arrivals.Where(one => one.Value <= Second).Sum(one => (long)World.Region(one.Key).Bytes);
    }

    private void AddRegions(int storeCount)
    {
        // Some clusters have just been given their last stores.
        int used = _random.Chance(0.3) ? _random.Next(Voters, storeCount + 1) : storeCount;
        for (int count = _random.Next(4 * storeCount, 7 * storeCount); count > 0; count--)
        {
            RegionReport region = World.Add(
                [.. Enumerable.Range(1, used).OrderBy(_ => _random.NextUInt64()).Take(Voters).Select(id => (ulong)id)]);
            region.Bytes = (ulong)(_random.Next(33) * MiB);
            _growth[region.Region.Id] = _random.Chance(0.5) ? _random.Next(33) * MiB / EventSeconds : 0;
        }
    }

    private void AddStores(int storeCount)
    {
        int zones = _random.Chance(0.5) ? 0 : _random.Next(2, 5);
        int[] shares = [.. Enumerable.Range(0, storeCount).Select(_ => _random.Next(2, 9))];
        long bytes = Voters * World.Regions.Sum(one => (long)one.Bytes + (_growth[one.Region.Id] * EventSeconds));
        double capacity = bytes * (0.9 + (2.1 * _random.NextDouble()));
        for (int i = 0; i < storeCount; i++)
        {
            var store = new ModelStore
            {
                Id = (ulong)i + 1,
                Zone = zones == 0 ? "" : $"z{i % zones}",
                CapacityBytes = (long)(capacity * shares[i] / shares.Sum()),
                DelaySeconds = _random.Next(4),
            };
            Stores.Add(store);
            World[store.Id].Change = report => Describe(store, report);
        }
    }

    private void AddRules()
    {
        var rules = new Rules { SpreadBy = { "zone" }, Required = { ["disk"] = "ssd" } };
        if (_random.Chance(0.2))
        {
            rules.LeadersPrefer["zone"] = "z0";
        }

        foreach (ModelStore store in Stores)
        {
            Label(store, "zone", store.Zone);
            Label(store, "disk", "ssd");
        }

        var request = new SetRulesRequest { Rules = rules };
        Assert.Null(World.Ask<SetRulesResponse>((driver, done) => driver.Ask(request, done)).Refusal);
    }

    private void Label(ModelStore store, string name, string value)
    {
        var request = new ChangeStoreRequest { StoreId = store.Id, Labels = { [name] = value } };
        Assert.Null(World.Ask<ChangeStoreResponse>((driver, done) => driver.Ask(request, done)).Refusal);
    }

    private Action ChooseEvent(ModelStore store)
    {
        var drain = new DrainStoreRequest { StoreId = store.Id };
        double part = _random.NextDouble();
        return _random.Next(8) switch
        {
            0 or 1 => () => store.CapacityBytes = (long)(store.CapacityBytes * part),
            2 => () => store.CapacityBytes = -2 * ModelStore.FullMarginBytes,
            3 => Ban(store, () => Assert.Null(
                World.Ask<DrainStoreResponse>((driver, done) => driver.Ask(drain, done)).Refusal)),
            4 => Ban(store, () => Label(store, "disk", "hdd")),
            5 => () => Lose(store),
            6 => () => store.IsSlow = true,
            _ => () => store.LagsUntil = Second + (int)(part * 20),
        };
    }

    private static Action Ban(ModelStore store, Action ban) => () =>
    {
        store.IsBanned = true;
        ban();
    };

    /// <summary>A second lost store could take a quorum along, which no placement brings back.</summary>
    private void Lose(ModelStore store)
    {
        if (Stores.TrueForAll(other => World[other.Id].IsUp))
        {
            store.IsBanned = true;
            World.Kill(store.Id);
        }
    }

    private void Describe(ModelStore store, StoreReport report)
    {
        report.SpareBytes = store.CapacityBytes - ModelStore.LowMarginBytes - store.UsedBytes;
        report.FreeBytes = (ulong)Math.Max(1, report.SpareBytes + (2_048 * MiB));
        report.MarginBytes = ModelStore.LowMarginBytes;
        report.Crowded = report.SpareBytes + report.MarginBytes < 0;
        report.DiskFull = store.IsFull;
        report.CatchesUp = Second < store.LagsUntil;
        report.Slowness = store.IsSlow ? new Slowness { Cause = SlownessCause.Disk, IsSevere = true } : null;
        foreach (RegionReport region in report.Regions.Where(one => store.Arrivals[one.Region.Id] > Second).ToArray())
        {
            report.Regions.Remove(region);
        }
    }

    /// <summary>Replicas that were added begin their way, and those that were removed free their space later.</summary>
    private void NotePeers()
    {
        HashSet<ulong>[] heldByStore = [.. Stores.Select(static _ => new HashSet<ulong>())];
        foreach (Region region in World.Regions.Select(static one => one.Region))
        {
            foreach (Peer peer in region.Peers)
            {
                heldByStore[peer.StoreId - 1].Add(region.Id);
            }
        }

        foreach ((ModelStore store, HashSet<ulong> held) in Stores.Zip(heldByStore))
        {
            foreach (ulong gone in store.Arrivals.Keys.Where(id => !held.Contains(id)).ToArray())
            {
                long bytes = store.Arrivals[gone] <= Second ? (long)World.Region(gone).Bytes : 0;
                store.Unreclaimed.Add((Second + store.DelaySeconds, bytes));
                store.Arrivals.Remove(gone);
            }

            foreach (ulong added in held.Where(id => !store.Arrivals.ContainsKey(id)))
            {
                store.Arrivals[added] = Second == 0 ? 0 : Math.Max(Second + store.DelaySeconds, store.LagsUntil);
                CheckNotCrowded(store, added);
            }

            CountUsedBytes(store);
        }
    }

    /// <summary>Only after the events, since data may grow and a disk may shrink just after a decision.</summary>
    private void CheckNotCrowded(ModelStore store, ulong added)
    {
        long bytes = store.Arrivals.Keys.Sum(id => (long)World.Region(id).Bytes);
        if (Second > EventSeconds + 2 && bytes > store.CapacityBytes)
        {
            Faults.Add($"in second {Second}, region {added} brought {store} to {bytes >> 20} MiB");
        }
    }
}
