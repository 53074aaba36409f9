using Kv.Base;
using Kv.Engine.Log;
using Kv.Placement;
using Kv.Simulation.Faults;
using Kv.Simulation.Features;
using Kv.Simulation.Lines;
using Kv.Simulation.Workload;
using Kv.Store;

namespace Kv.Simulation;

/// <summary>
/// What a run is made of; everything else follows from the seed. <see cref="Draw"/> makes a world from a seed, tests
/// set what they need.
/// </summary>
public sealed record SimOptions
{
    public required ulong Seed { get; init; }

    public int Stores { get; init; } = 3;

    /// <summary>User regions, beside the system region.</summary>
    public int Regions { get; init; } = 4;

    /// <summary>Peers that a region is founded with; 0 = one on every store.</summary>
    public int PeersPerRegion { get; init; }

    /// <summary>Mean time between two splits or changes of peers that somebody asks for; 0 = nobody does.</summary>
    public int RegionChangeMs { get; init; }

    /// <summary>
    /// Regions lie on some stores only, or change them: then two stores that never come back may be a quorum of one.
    /// </summary>
    public bool MovesPeers => (PeersPerRegion > 0 && PeersPerRegion < Stores)
        || (RegionChangeMs > 0 && (Stores > 3 || Features is { ChangesSettings: true }));

    public PlacementOptions Placement { get; init; } = PlacementOptions.Default;

    /// <summary>Virtual seconds with faults; after them a majority is healed and must answer everything.</summary>
    public int FaultSeconds { get; init; } = 20;

    /// <summary>Which faults may happen.</summary>
    public IReadOnlySet<FaultKind> Faults { get; init; } = new SortedSet<FaultKind>();

    /// <summary>Kinds the schedule is drawn from, whether on or not; null = those that are on.</summary>
    public IReadOnlySet<FaultKind>? ScheduleKinds { get; init; }

    /// <summary>Mean time between two faults of the schedule.</summary>
    public int FaultIntervalMs { get; init; } = 4_000;

    /// <summary>Faults of the schedule that are left out, by number: how a failing run is made smaller.</summary>
    public IReadOnlySet<int> LeftOut { get; init; } = new SortedSet<int>();

    /// <summary>How often each fault of the network strikes a message, where its kind is on.</summary>
    public NetworkRates Rates { get; init; } = NetworkRates.Usual;

    /// <summary>While faults strike, threads of stores pause in the middle of their work.</summary>
    public bool Preempts { get; init; }

    /// <summary>Share of the places in the code that may take their rarer way in this run.</summary>
    public double BuggifyArmed { get; init; }

    /// <summary>How often an armed place takes it.</summary>
    public double BuggifyFires { get; init; } = 0.25;

    /// <summary>Most that a store's clock runs fast or slow, as a share.</summary>
    public double ClockDrift { get; init; }

    /// <summary>Most that a store's wall clock is off when it starts and after a jump.</summary>
    public int WallOffsetMinutes { get; init; }

    /// <summary>After the faults a minority stays broken for ever.</summary>
    public bool MinorityStaysBroken { get; init; }

    /// <summary>After the faults two whole stores never hear each other again, and everybody else hears both.</summary>
    public bool LinkStaysCut { get; init; }

    /// <summary>What falls sick for good after all other checks, if every store was healed.</summary>
    public Sickness Sickness { get; init; }

    /// <summary>Most time that a read loop waits for its turn, besides what is usual; 0 = none.</summary>
    public int ReadDelayMs { get; init; }

    /// <summary>Time that every message takes on its way, besides what is drawn.</summary>
    public int NetworkDelayMs { get; init; }

    public LoadOptions Load { get; init; } = new();

    /// <summary>A checker is told a lie that it must find: shows that the harness is alive.</summary>
    public bool Canary { get; init; }

    /// <summary>Where the stores' own log lines go; null = nowhere. It changes nothing in the run.</summary>
    public TextWriter? StoreLog { get; init; }

    /// <summary>
    /// Stores begin with the previous protocol, and are upgraded, restarted and rolled back within this time; 0 = no.
    /// </summary>
    public int RolledBackWithinMs { get; init; }

    /// <summary>Stores check their readiness, and must be ready after the healing.</summary>
    public bool ChecksReadiness { get; init; }

    /// <summary>While faults strike, each store has a <see cref="SimVolume"/> of its own size.</summary>
    public bool HasUnequalDisks { get; init; }

    /// <summary>Requests pass the guard, and the access policy changes.</summary>
    public bool ChangesPolicy { get; init; }

    /// <summary>What a tenant and administrators do beside the clients' load; null = there are none.</summary>
    public FeatureOptions? Features { get; init; }

    /// <summary>Readers that keep a copy of a key range.</summary>
    public int Watchers { get; init; }

    /// <summary>The services of a standby follow the cluster, and the standby is promoted.</summary>
    public bool HasStandby { get; init; }

    public bool HasArchive { get; init; }

    public bool SwitchesOver { get; init; }

    /// <summary>Clients commit in parallel whenever stores offer it, also where that is not worthwhile.</summary>
    public bool PrefersParallelCommits { get; init; }

    /// <summary>Range deletes would remove their lock, so the load must have none.</summary>
    public int FairLockCallers { get; init; }

    /// <inheritdoc cref="SimWatcher.ExpectsEveryChange"/>
    public bool ExpectsEveryChange { get; init; }

    /// <summary>A disk that begins to fail; null = none does.</summary>
    public SimDiskFault? DiskFault { get; init; }

    /// <summary>The region whose peer on the first store is found damaged after some seconds; null = none is.</summary>
    public ulong? DamagedRegion { get; init; }

    /// <summary>If it is set, the stores' advisory work throws now and then, and this gets each failure.</summary>
    public Action<Base.AdvisoryFailure>? OnAdvisoryFailure { get; init; }

    public StoreOptions Store { get; init; } = StoreOptions.Default;

    public SharedLogOptions Log { get; init; } = new() { SegmentBytes = 256 * 1024 };

    /// <summary>Draws a world: which faults, how often, how many stores and regions, what load, which limits.</summary>
    public static SimOptions Draw(ulong seed, int? stores = null, int? regions = null, int? faultSeconds = null)
    {
        var random = new DeterministicRandom(seed ^ 0x5157_4152_4d00_0000);
        int drawnStores = random.Next(3, 6);
        int drawnRegions = random.Next(1, 9);
        bool leases = random.Chance(0.9);
        long target = 16 * 1024 << random.Next(0, 6);
        double drift = random.Chance(0.5) ? 0 : leases ? 0.05 : 0.5;
        var world = new SimOptions
        {
            Seed = seed,
            Stores = stores ?? drawnStores,
            Regions = regions ?? drawnRegions,
            FaultSeconds = faultSeconds ?? 40,
            Faults = DrawFaults(random, new DeterministicRandom(seed ^ 0x4c49_4e45_4c49_4e45)),
            FaultIntervalMs = random.Next(1_000, 8_000),
            Rates = NetworkRates.Draw(random),
            BuggifyArmed = random.Chance(0.7) ? 0.25 : 0,
            ClockDrift = drift,
            WallOffsetMinutes = random.Chance(0.5) ? 60 : 0,
            MinorityStaysBroken = random.Chance(0.5),
            NetworkDelayMs = random.Chance(0.2) ? random.Next(5, 120) : 0,
            Load = LoadOptions.Draw(random),
            Log = new SharedLogOptions
            {
                SegmentBytes = 4096 << random.Next(0, 7),
                SparesMax = random.Next(0, 3),
                CacheBytesMax = random.Chance(0.5) ? 0 : 1024 * 1024,
            },
            Store = StoreOptions.Default with
            {
                CompareIntervalMs = 8_000,
                LeaseMs = leases ? StoreOptions.Default.LeaseMs : 0,
                LogBytesTarget = target,
                LogBytesKept = target,
                DurableIntervalMs = random.Next(100, 1_500),
                SleepAfterMs = random.Next(1_000, 5_000),
                EntryBytesTarget = random.Chance(0.3) ? 200 : StoreOptions.Default.EntryBytesTarget,
            },
            LinkStaysCut = random.Chance(0.25),
            ReadDelayMs = random.Chance(0.2) ? random.Next(1, 200) : 0,
            PeersPerRegion = random.Chance(0.5) ? 3 : 0,
            RegionChangeMs = random.Chance(0.7) ? random.Next(300, 5_000) : 0,
            Placement = PlacementOptions.Default with
            {
                RegionBytesMax = random.Chance(0.3) ? (ulong)random.Next(500, 5_000) : 0,
                RegionKeysMax = random.Chance(0.2) ? (ulong)random.Next(10, 100) : 0,
                RegionRequestsMax = random.Chance(0.3) ? (ulong)random.Next(10, 30) : 0,
                RegionBusyMs = 2_000,
                SplitRestMs = random.Next(1_000, 10_000),
                StepRetryMs = random.Next(500, 5_000),
            },
        };

        world = DrawRaces(DrawSickness(DrawScans(DrawWatchers(DrawLast(world, random)))));
        world = world.Load.TransactionShare > 0 && world.Seed % 2 == 0 ? world.WithParallelCommits() : world;
        bool hasUnequalDisks = new DeterministicRandom(seed ^ 0x564f_4c55_4d45_5321).Chance(0.25);
        world = world with { ChangesPolicy = world.Seed % 3 == 0, HasUnequalDisks = hasUnequalDisks };
        int applyLoops = Math.Max(1, new DeterministicRandom(seed ^ 0x4150_504c_594c_4f4f).Next(0, 5));
        world = world with { Store = world.Store with { ApplyLoops = applyLoops } };
        if (world.Load.RangeShare == 0 && world.Seed % 5 < 2)
        {
            world = world with { FairLockCallers = 4 };
        }

        world = DrawFeatures(stores is null ? DrawCorruptionDuringMoves(world) : world);
        // Few regions count as many, all the time or as they wake and sleep.
        return random.Chance(0.6) ? world
            : world with { Store = world.Store with { ManyAwakePeers = random.Next(0, 6) } };
    }

    /// <summary>The same world, healed completely, in which a store or line then falls sick.</summary>
    public SimOptions WithSickness()
    {
        // Clocks that drift by percents measure no round trips.
        Sickness last = ClockDrift == 0 ? Sickness.AllLinksSlow : Sickness.NarrowRepair;
        var sickness = (Sickness)(1 + new DeterministicRandom(Seed ^ 0x5349_434b_5349_434b).Next((int)last));
        bool mayLoseRegion = this is { Stores: > 3, PeersPerRegion: 3, Regions: > 2 };
        return this with
        {
            Sickness = mayLoseRegion && Seed % 4 < 2 ? Sickness.LostRegion : sickness,
            MinorityStaysBroken = false,
            LinkStaysCut = false,
            NetworkDelayMs = 0,
            Store = Store with { OutcomeBytesMax = StoreOptions.Default.OutcomeBytesMax },
        };
    }

    /// <summary>The same world, healed completely, in which some regions then lose their quorum.</summary>
    public SimOptions WithOutage() => WithSickness() with
    {
        Sickness = Sickness.LostRegion,
        Stores = 5,
        PeersPerRegion = 3,
        Regions = Math.Max(Regions, 5),
    };

    /// <summary>The same world with transactions that scan. They need their rows.</summary>
    public SimOptions WithScans() => this with
    {
        Load = Load with { ScanningShare = 0.15 + (Seed % 11 * 0.05), RangeShare = 0 },
    };

    /// <summary>The same world with parallel commits, also soon after views.</summary>
    public SimOptions WithParallelCommits() => this with
    {
        PrefersParallelCommits = true,
        Load = Load with { TransactionShare = Math.Max(Load.TransactionShare, 0.2), RangeShare = 0 },
        Store = Store with { StagingAfterViewMs = 50L << (int)(Seed % 5) },
    };

    /// <summary>
    /// The same world with a standby, which needs the newest protocol. Stores forget changes early in some.
    /// </summary>
    public SimOptions WithStandby() => this with
    {
        HasStandby = true,
        RolledBackWithinMs = 0,
        Store = Store with { WatchRingBytes = 256L << (int)(Seed % 13), WatchKeepMs = 1_000L << (int)(Seed % 5) },
    };

    /// <summary>The same world with an archive. Every fourth has a standby beside it.</summary>
    public SimOptions WithArchive() => WithStandby() with { HasArchive = true, HasStandby = Seed % 4 == 0 };

    /// <summary>The same world with a switchover to a standby. Its operator needs every right.</summary>
    public SimOptions WithSwitchover() => WithStandby() with
    {
        SwitchesOver = true,
        ChangesPolicy = false,
        Features = Features is null ? null : Features with { HasMaintenance = false },
    };

    /// <summary>Where regions change anyway, placement also merges small ones and balances load by itself.</summary>
    private static SimOptions DrawFeatures(SimOptions world)
    {
        var random = new DeterministicRandom(world.Seed ^ 0x4645_4154_5552_4553);
        world = world with { Features = FeatureOptions.Draw(random) };
        return world.RegionChangeMs == 0 || random.Chance(0.7) ? world : world with
        {
            Placement = world.Placement with { MergeAfterMs = random.Next(2_000, 15_000), HotRequestsMin = 3 },
        };
    }

    /// <summary>
    /// Other worlds seldom make a snapshot during this fault, and soon rewrite the few keys that a replica lacks (Drop
    /// law).
    /// </summary>
    private static SimOptions DrawCorruptionDuringMoves(SimOptions world)
    {
        bool isChosen = world.Seed % 12 == 7 && world.RolledBackWithinMs == 0;
        return !isChosen ? world : world with
        {
            Stores = 5,
            PeersPerRegion = 3,
            RegionChangeMs = 700,
            Faults = new SortedSet<FaultKind> { FaultKind.DataDamage },
            FaultIntervalMs = 6_000,
            Sickness = Sickness.None,
            HasUnequalDisks = false,
            Load = world.Load with { Keys = 200, RangeShare = 0 },
        };
    }

    /// <summary>What came later, so that all else stays what it was for each seed.</summary>
    private static SimOptions DrawLast(SimOptions world, DeterministicRandom random)
    {
        world = random.Chance(0.7) ? world : world with
        {
            Store = world.Store with { OutcomeBytesMax = 2_048 << random.Next(0, 5) },
        };
        double expiring = random.Chance(0.3) ? 0 : random.NextDouble() * 0.6;
        double growth = random.NextDouble() * 0.1;
        double locks = random.NextDouble() * 0.2;
        world = world with
        {
            Load = world.Load with { StaleShare = random.NextDouble(), ClockDrift = world.ClockDrift },
        };
        var operation = new DeterministicRandom(world.Seed ^ 0x524f_4c4c_4241_434b);
        world = world with { ChecksReadiness = operation.Chance(0.5) };
        return DrawViews(DrawTransactions(world with
        {
            RolledBackWithinMs = random.Chance(0.8) ? 0 : operation.Next(1, world.FaultSeconds + 1) * 1_000,
            Load = world.Load with { ExpiringShare = expiring, GrowthShare = growth, LockShare = locks },
        }));
    }

    /// <summary>Their keys lie between the others: ranges would be deleted under them.</summary>
    private static SimOptions DrawTransactions(SimOptions world)
    {
        var random = new DeterministicRandom(world.Seed ^ 0x5452_414e_5341_4354);
        return random.Chance(0.4) ? world : world with
        {
            Load = world.Load with { TransactionShare = 0.05 + (random.NextDouble() * 0.5), RangeShare = 0 },
        };
    }

    private static SimOptions DrawRaces(SimOptions world)
    {
        var random = new DeterministicRandom(world.Seed ^ 0x5241_4345_5241_4345);
        bool isNarrow = random.Chance(0.35);
        LoadOptions wide = world.Load with
        {
            ReadBackShare = random.NextDouble() * 0.6,
            KeepShare = world.Load.TransactionShare > 0 ? 0.01 : 0,
        };
        return world with { Preempts = true, Load = isNarrow ? NarrowMixes.Draw(wide, random) : wide };
    }

    private static SimOptions DrawSickness(SimOptions world) =>
        world is { MinorityStaysBroken: false, LinkStaysCut: false, NetworkDelayMs: 0 }
        && world.Store.OutcomeBytesMax == StoreOptions.Default.OutcomeBytesMax
            ? world.WithSickness()
            : world;

    private static SimOptions DrawScans(SimOptions world) =>
        world.Load.TransactionShare > 0 && world.Seed % 7 < 3 ? world.WithScans() : world;

    private static SimOptions DrawWatchers(SimOptions world)
    {
        var random = new DeterministicRandom(world.Seed ^ 0x5741_5443_4845_5253);
        return random.Chance(0.6) ? world : world with
        {
            Watchers = random.Next(1, 4),
            Store = world.Store with
            {
                WatchRingBytes = 256L << random.Next(0, 12),
                WatchKeepMs = 1_000L << random.Next(0, 6),
            },
        };
    }

    private static SimOptions DrawViews(SimOptions world)
    {
        var random = new DeterministicRandom(world.Seed ^ 0x5649_4557_5649_4557);
        return random.Chance(0.4) ? world : world with
        {
            Load = world.Load with { ViewShare = 0.002 + (random.NextDouble() * 0.05) },
        };
    }

    private static SortedSet<FaultKind> DrawFaults(DeterministicRandom random, DeterministicRandom ofLines)
    {
        // Now and then a world without faults: then nothing may fail at all.
        var kinds = new SortedSet<FaultKind>();
        double share = random.Chance(0.03) ? 0 : 0.1 + (random.NextDouble() * 0.5);
        foreach (FaultKind kind in FaultKinds.All)
        {
            if ((kind < FaultKind.NarrowLinks ? random : ofLines).Chance(share))
            {
                kinds.Add(kind);
            }
        }

        return kinds;
    }
}

/// <summary>How often a fault strikes one message, each where its kind is on.</summary>
public sealed record NetworkRates
{
    public static readonly NetworkRates Usual = new();

    public double Loss { get; init; } = 0.02;

    public double Duplicate { get; init; } = 0.01;

    /// <summary>A message that takes up to <see cref="DelayMsMax"/> longer.</summary>
    public double Delay { get; init; } = 0.01;

    public int DelayMsMax { get; init; } = 50;

    /// <summary>A message that is kept back a little, so that later ones overtake it.</summary>
    public double Reorder { get; init; } = 0.05;

    /// <summary>A message that comes a second time, seconds later, whatever happened to its sender since.</summary>
    public double Replay { get; init; } = 0.002;

    public double Corrupt { get; init; } = 0.01;

    public double Refused { get; init; } = 0.02;

    /// <summary>A connection between a client and a store that breaks at a message.</summary>
    public double Reset { get; init; } = 0.005;

    /// <summary>An answer to a client that is lost with its connection.</summary>
    public double ReplyLost { get; init; } = 0.02;

    public static NetworkRates Draw(DeterministicRandom random) => new()
    {
        Loss = random.NextDouble() * random.NextDouble() * 0.3,
        Duplicate = random.NextDouble() * random.NextDouble() * 0.5,
        Delay = random.NextDouble() * 0.05,
        DelayMsMax = random.Next(10, 3_000),
        Reorder = random.NextDouble() * 0.3,
        Replay = random.NextDouble() * 0.01,
        Corrupt = random.NextDouble() * 0.03,
        Refused = random.NextDouble() * 0.1,
        Reset = random.NextDouble() * 0.01,
        ReplyLost = random.NextDouble() * random.NextDouble() * 0.5,
    };
}
