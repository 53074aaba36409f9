// Owns one simulated store: its disks and its machine outlive its lives. A life opens the shipped store and placement
// on them and drives their pumps by events; an end of life leaves of the disks what such an end leaves.
using Google.Protobuf;
using Kv.Base;
using Kv.Engine;
using Kv.Engine.Files;
using Kv.Engine.Log;
using Kv.Engine.Memory;
using Kv.Placement;
using Kv.Placement.Driver;
using Kv.Protocol;
using Kv.Protocol.Placement.V1;
using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;
using Kv.Raft;
using Kv.Simulation.Checks;
using Kv.Simulation.Faults;
using Kv.Simulation.Threads;
using Kv.Store;
using Kv.Store.Access;
using Kv.Store.Lives;
using Kv.Store.Loop;
using Kv.Store.Meta;
using Kv.Store.Offline;
using Kv.Store.Regions;
using Kv.Store.Requests;
using Kv.Store.Sharing;
using Kv.Store.Timing;
using Kv.Testing.Files;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Simulation;

/// <summary>How a life ends, and with it what the disks keep.</summary>
public enum LifeEnd
{
    /// <summary>The process is killed: the kernel keeps everything that was written.</summary>
    ProcessKill,

    /// <summary>Power goes: what was not synced is kept, lost or torn as the seed has it.</summary>
    PowerCut,

    /// <summary>Power goes, and of what was not synced nothing is kept.</summary>
    PowerCutToDurable,
}

public sealed class SimStore
{
    private const int LoopDelayNs = 50_000;
    private const int DiskDelayNs = 2_000_000;
    private const int MailWhilePausedMax = 10_000;
    private const int CpuNsBetweenReadings = 200_000;

    /// <summary>So that gets take the read loops' way too.</summary>
    private const int UncachedEvery = 4;

    /// <summary>So far behind what others have heard of, a log cannot be taken for the newest.</summary>
    private const ulong FramesBehind = 3;

    private readonly EventQueue _events;
    private readonly DeterministicRandom _random;
    private readonly SimNetwork _network;
    private readonly RaftChecker _checker;
    private readonly MemoryFileSystem _files = new();
    private SimEngineDisk _engineDisk;
    private bool _isOldCopy;
    private bool _hasOldLog;
    private bool _wasHarmed;
    private int _images;
    private long _threadNs;
    private readonly ClusterId _cluster;
    private readonly IReadOnlyList<StoreInfo> _founders;
    private readonly List<SimPump> _pumps = [];
    private readonly List<Action> _mailWhilePaused = [];
    private readonly SortedDictionary<StoreId, (SimStore By, int Life, ulong Frame)> _heardBy = [];
    private readonly SortedDictionary<ulong, ulong> _rounds = [];
    private readonly PlacementSeed _seed;
    private readonly ILogger _logger;
    private bool _losesMail;
    private readonly SimOptions _options;
    private LocalStore? _store;
    private SimProcess? _process;
    private ReadStateCheck? _reads;
    private TraceCheck? _traces;
    private PlacementDriver? _driver;
    private AdvisoryFailures? _failures;
    private MemoryEngine? _engine;
    private SharedLog? _log;
    private AccessGuard? _guard;
    private readonly Dictionary<string, Caller> _callers = [];

    public SimStore(
        StoreInfo info, IReadOnlyList<StoreInfo> founders, ClusterId cluster, PlacementSeed seed, SimOptions options,
        SimClock world, EventQueue events, DeterministicRandom random, SimNetwork network, RaftChecker checker)
    {
        _options = options;
        Info = info;
        _founders = founders;
        _cluster = cluster;
        _seed = seed;
        _logger = options.StoreLog is { } output
            ? new SimLogger(new StoreId(info.Id), world, output)
            : NullLogger.Instance;
        _events = events;
        _random = random;
        _network = network;
        _checker = checker;
        Program = NextProgram = options.RolledBackWithinMs > 0 ? ProtocolVersion.Oldest : ProtocolVersion.Newest;
        Clock = new StoreClock(world);
        Volume = options.HasUnequalDisks
            ? new SimVolume(new DeterministicRandom(options.Seed ^ (info.Id << 48)), world, options.FaultSeconds)
            : null;
        Promises = new SimPromises(options.Store.LeaseMs, this, checker);
        _engineDisk = new SimEngineDisk(_files) { UncachedEvery = UncachedEvery };
    }

    public StoreInfo Info { get; private set; }

    public StoreId Id => new(Info.Id);

    public StoreClock Clock { get; }

    /// <summary>Null = its space has no limit.</summary>
    public SimVolume? Volume { get; }

    public SimMachine Machine { get; } = new();

    /// <summary>The newest protocol version that its program knows.</summary>
    public uint Program { get; private set; }

    /// <summary>The same for its next start.</summary>
    public uint NextProgram { get; set; }

    /// <summary>The store's own verdict; null = ready.</summary>
    public string? WhyNotReady { get; private set; }

    public bool IsUp => _store is not null;

    /// <summary>Why the store must not serve any more; null = it may.</summary>
    public string? Refusal { get; private set; }

    /// <summary>Counts lives, so that what was planned for one does not strike the next.</summary>
    public int Life { get; private set; }

    /// <summary>Hears of a loop that the disk has failed. The other loops run on until the life is ended.</summary>
    public required Action<SimStore, Exception> DiskFailed { get; init; }

    /// <summary>Hears of anything that ends a loop and should not have.</summary>
    public required Action<string> Problem { get; init; }

    /// <summary>Hears of every write that takes effect, over all lives.</summary>
    public required Action<SimStore, AppliedCommand> Applied { get; init; }

    public required Preempter Preempter { get; init; }

    /// <summary>Null in a world without watchers.</summary>
    public EffectBook? Effects { get; init; }

    /// <summary>Null in a world without access control.</summary>
    public AccessBook? Access { get; init; }

    public bool WasHarmed => _wasHarmed;

    /// <summary>Requests that begin a parallel commit.</summary>
    public int StagedCount { get; private set; }

    public int ProbeCount { get; private set; }

    public SimPromises Promises { get; }

    /// <summary>Envelopes sent.</summary>
    public long Sent { get; private set; }

    /// <summary>Envelopes received by a life that could take them.</summary>
    public long Received { get; private set; }

    /// <summary>Votes it was asked for while it was up.</summary>
    public long VotesAsked { get; private set; }

    public long LateCallCount => _files.Faults.LateCallCount;

    /// <summary>The life's shipped store; null while it is down.</summary>
    public LocalStore? Store => _store;

    public MemoryEngine? Engine => _engine;

    /// <summary>The life's placement driver, whether it leads or not; null while the store is down.</summary>
    public PlacementDriver? Placement => _driver;

    /// <summary>The last term in which it has led region 1.</summary>
    public ulong PlacementTerm { get; private set; }

    public Kv.Store.Links.LinkNumbers Links => Status()!.Links;

    public SharedLog? Log => _log;

    /// <summary>What founding makes durable before the store serves (Truth law).</summary>
    public void Found(IReadOnlyList<RegionDescriptor> regions)
    {
        using MemoryEngine engine = MemoryEngine.Open(_engineDisk);
        using IEngineBatch batch = engine.NewBatch();
        StoreMeta.AddBirths(batch, regions.Where(region => region.PeerOn(Id) is not null), Program);
        var identity = new IdentityRecord { ClusterId = _cluster.Value, StoreId = Info.Id };
        batch.Put(ColumnFamily.Meta, "I"u8, identity.ToByteArray());
        engine.Write(batch, sync: true);
    }

    /// <summary>
    /// While it is down: its peer of the region will be found damaged (Damage law). Returns that peer.
    /// </summary>
    public PeerId Quarantine(RegionId region)
    {
        Invariant.Require(!IsUp);
        _wasHarmed = true;
        using MemoryEngine engine = MemoryEngine.Open(_engineDisk);
        using IEngineBatch batch = engine.NewBatch();
        PeerRecord record = StoreMeta.ReadRegions(engine).Single(record => record.Descriptor.Id == region);
        batch.Put(
            ColumnFamily.Meta, MetaKeys.Region(region), (record with { Life = PeerLife.Quarantined }).Encode());
        engine.Write(batch, sync: true);
        return record.Descriptor.PeerOn(Id)!.Value.Id;
    }

    /// <summary>Begins a life. Throws what the disk throws; then the store stays down.</summary>
    public void Start()
    {
        Invariant.Require(_store is null);
        Life++;
        Program = NextProgram;
        WhyNotReady = "starting";
        Info = Info.Clone();
        Info.Incarnation++;
        try
        {
            Open();
        }
        catch (Exception e) when (e is StorageException or EngineException or PowerCutException or LogDamagedException)
        {
            _store = null;
            LeaveDisks(e is PowerCutException ? LifeEnd.PowerCut : LifeEnd.ProcessKill);
            throw;
        }
    }

    private void Open()
    {
        RelieveEngine();
        MemoryEngine engine = DrawShortcuts().OpenEngine(_engineDisk);
        _engine = engine;
        MetaRescue.Run(engine);
        SharedLog log = RaftLogFolder.Open(
            _files, "log", _options.Log with { LogId = Info.Id + ((ulong)Life << 32) }, engine, Id, _logger);
        _log = log;
        _traces = new TraceCheck(Id, Clock, Problem);
        var listener = new Listener(this);
        var ender = new StoreEnder(
            this, [.. _founders.Select(static founder => founder.ClientAddress)], Clock, _random, _network);
        _failures = _options.OnAdvisoryFailure is { } onFailed ? new(_random.NextUInt64(), onFailed) : null;
        var context = new StoreContext
        {
            Cluster = _cluster,
            Self = Info,
            Options = Options,
            Engine = engine,
            Log = log,
            Files = _files,
            SnapshotFolder = "snapshots",
            Transport = _network.TransportOf(this),
            Protocol = ProtocolInForce.Load(engine, Program),
            Clock = Clock,

            // A pause uses no CPU time.
            ThreadNanoseconds = () => _threadNs += CpuNsBetweenReadings,
            Seed = _random.NextUInt64(),
            Logger = _logger,
            Advisory = _failures?.WorkOn(Clock) ?? AdvisoryWork.Strict,
            SystemListener = listener,
            OnTracedAppend = _traces.OnAppended,
            OnReadiness = _options.ChecksReadiness ? why => WhyNotReady = why : null,
            WaitsForPlacement = true,
            FreeBytes = Volume is null ? null : () => Volume.FreeBytes(engine),
            TransactionLeft = ender.Pump.EndTransaction,
        };
        LocalStore store = OpenChecked(context, engine, log);
        foreach (StoreInfo founder in _founders)
        {
            store.LearnStore(founder);
        }

        ObserveApply(store);
        if (!_isOldCopy)
        {
            // What a copy has forgotten was durable here when others counted on it.
            store.Observe(_checker.OnStart(this));
        }

        _driver = new PlacementDriver(_options.Placement, Clock, listener, listener, _seed, _logger, context.Advisory);
        _store = store;
        _guard = new AccessGuard(store.Policy, Clock, static _ => { }, ender.Pump.EndTransaction, store.Shares)
        {
            DescribeWait = ender.Pump.Abandoned.DescribeWait,
        };
        _callers.Clear();
        BeginProcess(store, engine);
        AddPumps(store, context.Advisory.NewLoop(_driver, _driver.Reset), ender);
    }

    private LocalStore OpenChecked(StoreContext context, MemoryEngine engine, SharedLog log)
    {
        if (context.Protocol.Current > Program)
        {
            Problem($"store {Id} supports protocol {Program}, and its data needs {context.Protocol.Current}");
        }

        var inspected = OfflineStore.Read(engine, log, _files, context.SnapshotFolder);
        LocalStore store = LocalStore.Open(context);
        if (InspectionCheck.WhyWrong(inspected, store, _wasHarmed) is { } wrong)
        {
            Problem($"store {Id}: {wrong}");
        }

        if (!_wasHarmed && FalseDamageCheck.WhatWasFound(engine) is { } found)
        {
            Problem($"nothing has harmed the folder of store {Id}, and {found}");
        }

        if (!_isOldCopy)
        {
            Promises.Check(Id, log, LivePeers(engine), Problem);
        }

        return store;
    }

    /// <summary>
    /// In every fourth world the stores have different, tiny bounds, and must still agree (Memory law). Writes
    /// beyond the bound reach watchers folded.
    /// </summary>
    private long ApplyBytesMax => _options.Seed % 4 == 1 && !_options.ExpectsEveryChange
        ? 16L << (int)(2 * (Id.Value % 4))
        : _options.Store.ApplyBytesMax;

    /// <summary>In another fourth, regions have to take turns at sending entries.</summary>
    private long SendBytesMax => _options.Seed % 4 == 3 ? 512 : _options.Store.SendBytesMax;

    /// <summary>The writes of a simulation are small and few, so flow control has a low rate.</summary>
    private StoreOptions Options => (Volume is null ? _options.Store : SimVolume.Fit(_options.Store)) with
    {
        ApplyBytesMax = ApplyBytesMax,
        SendBytesMax = SendBytesMax,
        ThrottledBytesPerSecondMax = 256 * 1024,
    };

    /// <summary>The cache has from one row to all of them.</summary>
    private ShortcutOptions DrawShortcuts() => new(72 << _random.Next(8), GapEvery: 2 << _random.Next(4));

    private void BeginProcess(LocalStore store, MemoryEngine engine)
    {
        _reads = new ReadStateCheck(Id, engine, Problem);
        var published = new PublicationCheck(Id, store.Table, engine, Problem);
        _process = new SimProcess($"{Id}", Machine, store, Preempter) { OnPause = OnPause, ForcedPause = ForcedPause };

        long? ForcedPause(string thread, string place) =>
            (thread, place) is ("snapshot", "engine.snapshot.iterate") ? SnapshotBegun?.Invoke() : null;

        void OnPause()
        {
            published.Run();
            RangesWritten?.Invoke(
                PublicationCheck.RangesAhead(engine.Inspect(), id => store.Table.Find(id)?.Descriptor));
        }
    }

    private void AddPumps(LocalStore store, Pump placement, StoreEnder ender)
    {
        foreach (Pump pump in store.Pumps.Where(one => one.Name != "access" || Access is not null))
        {
            bool usesDisk = pump.Name is "log" or "durable" or "flush" or "snapshot" or "access";
            bool reads = pump.Name.StartsWith("read", StringComparison.Ordinal);
            int readDelayNs = reads ? _options.ReadDelayMs * 1_000_000 : 0;
            AddPump(pump, pump.Name, (usesDisk ? DiskDelayNs : LoopDelayNs) + readDelayNs, usesDisk);
        }

        AddPump(placement, "placement", LoopDelayNs, usesDisk: false);
        AddPump(ender.Pump, "ender", LoopDelayNs, usesDisk: false);
    }

    /// <summary>
    /// The counting of quotas catches the exception that ends a paused thread with its process. That thread then runs
    /// until it needs the engine, and nothing that it does counts.
    /// </summary>
    private void ObserveApply(LocalStore store)
    {
        store.ApplyObserver = OnApplied;
        store.ObserveEffects(Effects is null ? null : OnEffect);

        void OnApplied(AppliedCommand command)
        {
            if (store == _store)
            {
                Applied(this, command);
            }
        }

        void OnEffect(ulong revision, byte[] key, byte[]? end, byte[]? stored)
        {
            if (store != _store)
            {
                return;
            }

            // Null = a snapshot is replacing the peer, so no reader finds it.
            RegionHandle? region = store.Table.FindByKey(key);
            LogIndex? index = region?.Applying;
            Effects!.OnEffect(_events.Now, revision, key, end, stored, isPublished: () => region?.Applied >= index);
        }
    }

    private HashSet<(ulong Region, ulong Peer)> LivePeers(MemoryEngine engine) =>
    [
        .. StoreMeta.ReadRegions(engine).Where(static record => record.Life == PeerLife.Live)
            .Select(record => (record.Descriptor.Id.Value, record.Descriptor.PeerOn(Id)?.Id.Value ?? 0)),
    ];

    /// <summary>From now on the disk fails at a site.</summary>
    public void FailDisk(SimDiskFault fault)
    {
        switch (fault.Site)
        {
            case SimDiskFault.EngineWrite:
                _engineDisk.FailNext(MemoryEngineSite.Write);
                break;
            case SimDiskFault.EngineSync:
                _engineDisk.FailNext(MemoryEngineSite.SyncWal);
                break;
            default:
                _files.Faults.Arm(new SiteFault(fault.Site, fault.Error, After: 0, Times: long.MaxValue));
                break;
        }
    }

    /// <summary>Damages a few neighbouring keys of its engine; null when it has none.</summary>
    /// <param name="random">Chooses the keys.</param>
    /// <param name="inCompaction">The table spans all keys, as one of level 0 does, and is found at once.</param>
    public string? DamageData(DeterministicRandom random, bool inCompaction)
    {
        ColumnFamily family = random.Chance(0.8) ? ColumnFamily.Data : ColumnFamily.Aux;
        var keys = new List<byte[]>();
        using (IEngineSnapshot view = _engine!.Snapshot())
        {
            try
            {
                using IEngineIterator rows = view.Iterate(family, KeySpace.UserStart, KeySpace.UserEnd);
                for (rows.SeekToFirst(); rows.Valid; rows.Next())
                {
                    keys.Add(rows.Key.ToArray());
                }
            }
            catch (EngineDamagedException)
            {
                return null;
            }
        }

        if (keys.Count == 0)
        {
            return null;
        }

        int first = inCompaction ? 0 : random.Next(keys.Count);
        int last = inCompaction ? keys.Count - 1 : Math.Min(keys.Count - 1, first + random.Next(4));
        _wasHarmed = true;
        _engineDisk.Damage(family, keys[first], keys[last], isFound: inCompaction);
        return $"{last - first + 1} keys in {family}";
    }

    /// <summary>Null when its disk does not take one.</summary>
    public SimFolderImage? TakeImage()
    {
        string name = $"image {++_images}";
        try
        {
            _engineDisk.Checkpoint(name);
        }
        catch (EngineException)
        {
            return null;
        }

        return new SimFolderImage(
            _engineDisk.OpenCheckpoint(name)!, _files.Clone(), EngineTick.Read(_engine!).Number, _log!.LastFrame);
    }

    /// <summary>Another store has heard how far this one's log has come. It forgets that with its life.</summary>
    public void NoteHeard(SimStore by, ulong frame) => _heardBy[by.Id] = (
        by, by.Life, _heardBy.TryGetValue(by.Id, out (SimStore, int Life, ulong Frame) known) && known.Life == by.Life
            ? Math.Max(known.Frame, frame)
            : frame);

    /// <summary>Whether another store knows how its log has gone on.</summary>
    public bool HasMovedSince(SimFolderImage image) => _heardBy.Values.Any(heard =>
        heard.By.IsUp && heard.By.Life == heard.Life && heard.Frame >= image.Frame + FramesBehind);

    /// <summary>
    /// Whether engine and log have named each other since in a way that shows one of them to be older.
    /// </summary>
    public bool HasTickedSince(SimFolderImage image, bool engine) =>
        engine ? _log!.EngineTick > image.Tick : EngineTick.Read(_engine!).Frame > image.Frame;

    /// <summary>While it is down: engine, log or both are what they were.</summary>
    public void PutBack(SimFolderImage image, bool engine, bool log)
    {
        Invariant.Require(!IsUp);
        _wasHarmed = true;
        _isOldCopy = engine && log;
        _hasOldLog = log;
        _engineDisk = engine ? image.Engine : _engineDisk;
        if (log)
        {
            _files.PutBack(image.Files, "log");
        }
    }

    /// <summary>
    /// While it is down, a table of meta rots, or a bit that the log must miss. Returns what; null = there is none.
    /// </summary>
    public string? Rot(bool inMeta)
    {
        Invariant.Require(!IsUp);
        string? place = inMeta ? MetaRot.Strike(_engineDisk, _random) : BitRot.Flip(_files, "log", _random);
        _wasHarmed |= place is not null;
        return place;
    }

    /// <summary>
    /// Its life ends in the middle of a turn: at the log's change that comes so many after this one, and mostly between
    /// a write and its sync.
    /// </summary>
    public void EndAfter(int mutations, LifeEnd end)
    {
        _files.PowerCutAtMutation = _files.MutationCount + mutations;
        EndMidWrite = end;
    }

    /// <summary>What ends it there.</summary>
    public LifeEnd EndMidWrite { get; private set; } = LifeEnd.PowerCut;

    /// <summary>Told once, when this store sends the first message of a new ReadIndex round.</summary>
    public Action? RoundBegun { get; set; }

    /// <summary>Called before the store reads rows for a snapshot. Returns the nanoseconds of a pause there.</summary>
    public Func<long?>? SnapshotBegun { get; set; }

    /// <summary>Gets <see cref="PublicationCheck.RangesAhead"/> whenever a thread pauses.</summary>
    public Action<List<RegionDescriptor>>? RangesWritten { get; set; }

    public void HealDisk()
    {
        _files.Faults.Disarm();
        _engineDisk.Heal();
        _files.PowerCutAtMutation = null;
    }

    public void NoteSent(SimStore to, StoreEnvelope envelope)
    {
        Sent++;
        NoteRounds(envelope);
        Promises.Note(Id, to.Clock, envelope, _log!, Problem);
    }

    private void NoteRounds(StoreEnvelope envelope)
    {
        foreach (RaftMessage message in envelope.Messages)
        {
            if (message.Kind == (uint)MessageKind.Heartbeat
                && message.ReadId > _rounds.GetValueOrDefault(message.RegionId))
            {
                _rounds[message.RegionId] = message.ReadId;
                Action? begun = RoundBegun;
                RoundBegun = null;
                begun?.Invoke();
            }
        }
    }

    public void End(LifeEnd end)
    {
        if (!IsUp)
        {
            return;
        }

        StopPumps();
        _rounds.Clear();
        _checker.OnEnd(this);
        _store = null;
        LeaveDisks(end);
        _mailWhilePaused.Clear();
        Machine.IsPaused = false;
        Machine.DiskIsStuck = false;
        Machine.CpuFactor = 1;
        Machine.DiskDelayNs = 0;
    }

    /// <summary>
    /// The process is stopped. What is sent to it waits in the kernel, or is lost with the connections.
    /// </summary>
    public void Pause(bool losesMail)
    {
        Machine.IsPaused = true;
        _losesMail = losesMail;
    }

    /// <summary>One loop, by its place, turns no more; 0 is that of raft.</summary>
    public void Stall(int loop) => _pumps[loop % _pumps.Count].IsStalled = true;

    /// <summary>The engine is under heavy writes, so it also skips its WAL.</summary>
    public void BurdenEngine(EngineBacklog backlog, bool stalls)
    {
        _engineDisk.Backlog = backlog;
        _engineDisk.SkipsWal = true;
        foreach (SimPump pump in _pumps.Where(pump => stalls && pump.WritesEngine))
        {
            pump.IsStalled = true;
        }
    }

    public void RelieveEngine() => _engineDisk.Backlog = EngineBacklog.None;

    public void EndStalls()
    {
        foreach (SimPump pump in _pumps.Where(static pump => pump.IsStalled))
        {
            pump.IsStalled = false;
            pump.Resume();
        }
    }

    /// <summary>Undoes <see cref="Pause"/> and whatever slowed the machine.</summary>
    public void Resume()
    {
        Machine.IsPaused = false;
        foreach (SimPump pump in _pumps)
        {
            pump.Resume();
        }

        Action[] mail = [.. _mailWhilePaused];
        _mailWhilePaused.Clear();
        foreach (Action each in mail)
        {
            each();
        }
    }

    public void Receive(StoreId from, Incarnation incarnation, StoreEnvelope envelope)
    {
        if (_store is null)
        {
            return;
        }

        if (Machine.IsPaused)
        {
            KeepMail(() => Receive(from, incarnation, envelope));
            return;
        }

        if (ProtocolCheck.WhyNotFor(envelope, Program) is { } unknown)
        {
            Problem($"store {Id} was sent by store {from} what it does not know: {unknown}");
        }

        Received++;
        VotesAsked += envelope.Messages.Count(message => message.Kind == (uint)MessageKind.Vote);
        _store.OnEnvelope(from, incarnation, envelope);
    }

    /// <summary>Regions this store leads now, in the loop's own words.</summary>
    public int CountLeaders() => Ask(status => status.LeaderCount);

    /// <summary>Peers that tick now, in the loop's own words.</summary>
    public long CountAwake() => Ask(status => status.AwakeCount);

    /// <summary>Keys at which transactions have left something, in the regions it leads.</summary>
    public long CountMarkedKeys() => Ask(status => status.MarkedKeyCount);

    /// <summary>Gets of this life that were not in memory.</summary>
    public long CountDiskReads() => Ask(status => (int)status.DiskReadCount);

    /// <summary>Peers that stopped or were quarantined, with the reason.</summary>
    public IReadOnlyList<(ulong Region, string Reason)> Stopped() => Status()?.Stopped ?? [];

    /// <summary>The consensus of its present peer of the region; null = it has none.</summary>
    public RaftPeer? FindCore(RegionId region) => ((RaftLoop)_store!.Pumps[0]).Parts.Peers.Find(region)?.Core;

    /// <summary>Whether the store leads the region.</summary>
    public bool Leads(ulong region)
    {
        bool leads = false;
        _store?.DescribeRegion(new RegionId(region), answer => leads = answer?.Status.LeaderStoreId == Info.Id);
        _store?.Pumps[0].RunOnce();
        return leads;
    }

    /// <summary>A request from a client; nothing happens when the store is down.</summary>
    public void Submit(string token, Request request, Action<Response> answer)
    {
        if (_store is null)
        {
            return;
        }

        if (Machine.IsPaused)
        {
            KeepMail(() => Submit(token, request, answer));
            return;
        }

        StagedCount += request.Step is { Staged.Count: > 0 } ? 1 : 0;
        ProbeCount += request.Step is { Kind: StepKind.Probe } ? 1 : 0;
        LocalPolicy policy = _store.Policy;
        ulong? versionAfterSubmit = null;
        Action<Response>? checkRights = Access?.OnRequest(this, token, request, () => versionAfterSubmit);
        Action<Response>? check = Access?.CheckSecrets(policy, token) + _reads!.OnRequest(request);
        var memory = new RequestMemory(_store.Shares);
        _callers.TryAdd(token, new Caller(_guard!, "", token, []));
        RequestTimes? times = _traces!.Begin(request, out Action<Response>? checkTimes);
        var sink = new Sink(checkRights + checkTimes, _callers[token].Filter + check + answer, Preempter)
        {
            Memory = memory,
            Times = times,
        };
        _process!.Run("request", () =>
        {
            _callers[token].Submit(_store.Door, request, sink);
            versionAfterSubmit = policy.Current.Version;
        });
    }

    private void KeepMail(Action mail)
    {
        if (!_losesMail && _mailWhilePaused.Count < MailWhilePausedMax)
        {
            _mailWhilePaused.Add(mail);
        }
    }

    private int Ask(Func<Kv.Store.StoreStatus, int> number) => Status() is { } status ? number(status) : 0;

    /// <summary>Null = the store is down.</summary>
    private Kv.Store.StoreStatus? Status()
    {
        Kv.Store.StoreStatus? status = null;
        _store?.Describe(described => status = described);
        while (_store is not null && status is null)
        {
            _store.Pumps[0].RunOnce();
        }

        return status;
    }

    private void AddPump(Pump pump, string name, int delayNs, bool usesDisk) =>
        _pumps.Add(new SimPump(
            pump, _events, _random, $"{Id}.{name}", delayNs, usesDisk, Machine, Clock, failure => Fail(name, failure))
        {
            Process = _process,
        });

    private void Fail(string loop, Exception failure)
    {
        if (failure is StorageException or EngineException or PowerCutException)
        {
            if (loop == "raft")
            {
                _checker.OnBroken(this, _store!.Regions());
            }

            DiskFailed(this, failure);
            return;
        }

        if (failure is StoreLostException && _hasOldLog)
        {
            // As it has to be. The store itself may find no fault with a log that is a frame older: an image holds what
            // was written and not yet counted.
            Refusal = failure.Message;
            End(LifeEnd.ProcessKill);
            return;
        }

        Problem($"store {Id}, loop {loop}: {failure}");
        StopPumps();
    }

    private void LeaveDisks(LifeEnd end)
    {
        switch (end)
        {
            case LifeEnd.ProcessKill:
                _files.KillProcess();
                _engineDisk.ProcessKill(_random);
                break;
            case LifeEnd.PowerCut:
                _files.Crash(_random);
                _engineDisk.PowerCut(_random);
                break;
            case LifeEnd.PowerCutToDurable:
                _files.CrashToDurable();
                _engineDisk.PowerCut(_random);
                break;
            default:
                throw Invariant.Unreachable(end);
        }

        _driver = null;
        _log = null;
        _engine = null;
    }

    private void StopPumps()
    {
        _process!.HasEnded = true;
        foreach (SimPump pump in _pumps)
        {
            pump.Kill();
        }

        _pumps.Clear();
    }

    private sealed class Sink(Action<Response>? checkAtOnce, Action<Response> answer, Preempter preempter)
        : IResponseSink
    {
        public RequestMemory? Memory { get; init; }

        public RequestTimes? Times { get; init; }

        public void OnResponse(Response response)
        {
            checkAtOnce?.Invoke(response);
            Preemption.At("response.before");
            byte[] bytes = (Memory?.End(response) ?? response).ToByteArray();
            preempter.RunWhole(() => answer(Response.Parser.ParseFrom(bytes)));
            Preemption.At("response.after");
        }
    }

    /// <summary>Binds placement to the system region of the store beside it, as the server does.</summary>
    private sealed class Listener(SimStore owner) : ISystemRegionListener, IPlacementState, IPlacementOutbox
    {
        public void OnLeadership(Term term)
        {
            owner.PlacementTerm = term.Value;
            owner._driver!.OnLeadership(term.Value);
        }

        public void OnLeadershipLost() => owner._driver!.OnLeadershipLost();

        public void OnLeaderHint(StoreInfo? leader) => owner._driver!.OnLeaderHint(leader);

        public void OnContact(StoreId store, bool silent) => owner._driver!.OnContact(store, silent);

        public void OnReport(StoreReport report) => owner._driver!.OnReport(report);

        public void OnRoutes(RoutesRequest request, Action<RoutesResponse> answer) =>
            owner._driver!.Submit(request, answer);

        public void Load(Action<IReadOnlyList<(byte[] Key, byte[] Value)>?> done) =>
            owner._store!.LoadSystemRegion(rows => done(rows?.Select(row => (row.Key, row.Value)).ToList()));

        public void Propose(IReadOnlyList<Mutation> mutations, ulong term, Action<bool> done)
        {
            owner._store!.WriteSystemRegion(mutations, new Term(term), done);
            owner._failures?.MaybeThrow("placement's write");
        }

        public bool IsLost(StoreId store) => owner._store!.IsLost(store);

        public uint ProtocolInForce => owner._store!.Protocol.Current;

        public AccessPolicy Policy
        {
            get => owner._store!.Policy.Current.Message;
            set => owner._store!.Policy.Offer(value);
        }

        public void RaiseProtocol(uint version) => owner._store!.Protocol.Hear(version);

        public void Send(StoreId store, PlacementOrders orders)
        {
            owner._store!.SendOrders(store, orders);
            owner._failures?.MaybeThrow("placement's order");
        }
    }
}
