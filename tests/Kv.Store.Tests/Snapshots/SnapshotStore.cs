using System.Text;
using Kv.Base;
using Kv.Engine;
using Kv.Engine.Files;
using Kv.Engine.Log;
using Kv.Engine.Memory;
using Kv.Engine.RocksDb;
using Kv.Protocol;
using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;
using Kv.Store.Compare;
using Kv.Store.Meta;
using Kv.Store.Regions;
using Kv.Store.Snapshots;
using Kv.Testing.Files;
using Microsoft.Extensions.Logging;

namespace Kv.Store.Tests.Snapshots;

/// <summary>
/// One store of a <see cref="SnapshotRig"/>: disks that outlive its lives, the shipped snapshot loop, and an owner that
/// installs whatever comes unless the test decides otherwise.
/// </summary>
internal sealed class SnapshotStore : ISnapshotOwner, ITransport, ILogger, IDisposable
{
    private readonly SnapshotRig _rig;
    private readonly string? _root;
    private readonly SimEngineDisk? _engineDisk;
    private RegionTable _table = new();
    private ulong _incarnation;
    private SharedLog? _log;

    public SnapshotStore(SnapshotRig rig, ulong id, bool rocksDb)
    {
        _rig = rig;
        Id = id;
        if (rocksDb)
        {
            OptionalTool.Require(RocksDbLibrary.TryLoad(out string? reason), reason);
            _root = Directory.CreateTempSubdirectory("kv-snapshots-").FullName;
        }
        else
        {
            _engineDisk = new SimEngineDisk(Files);
        }

        Start();
    }

    public ulong Id { get; }

    /// <summary>Holds the log, and in memory the engine's tables too.</summary>
    public MemoryFileSystem Files { get; } = new();

    public IFileSystem TableFiles => _root is null ? Files : new PosixFileSystem();

    public string Folder => _root is null ? "/snapshots" : Path.Combine(_root, "snapshots");

    public IEngine Engine { get; private set; } = null!;

    public ISharedLog Log => _log!;

    public SimEngineDisk EngineDisk => _engineDisk!;

    public StoreContext Context { get; private set; } = null!;

    public SnapshotLoop Loop { get; private set; } = null!;

    public List<(ulong Region, ulong To, ulong Index, bool Ok)> Sent { get; } = [];

    public List<ReceivedSnapshot> Received { get; } = [];

    public List<(ReceivedSnapshot Snapshot, PeerRecord Record, AppliedState Applied)> Installed { get; } = [];

    /// <summary>What to do with a snapshot that came; null = install it.</summary>
    public Action<ReceivedSnapshot>? Decide { get; set; }

    /// <summary>Installs that a start of this store had to finish.</summary>
    public int FinishedAtStart { get; private set; }

    /// <summary>Called when the power went in a turn, and the next life has begun.</summary>
    public Action? Restarted { get; set; }

    /// <summary>A connection that takes nothing.</summary>
    public bool IsBlocked { get; set; }

    public static byte[] Key(string text) => [KeySpace.UserPrefix, .. Encoding.UTF8.GetBytes(text)];

    public void Start()
    {
        _incarnation++;
        Engine = _engineDisk is not null
            ? MemoryEngine.Open(_engineDisk)
            : RocksDbEngine.Open(new RocksDbEngineOptions
            {
                Folder = Path.Combine(_root!, "engine"),
                CreateIfMissing = _incarnation == 1,
            });
        _log = SharedLog.Open(Files, "/log", new SharedLogOptions { LogId = Id, SegmentBytes = 1 << 16 });
        SnapshotRecovery.Finish(Engine, _log, TableFiles, Folder, apart: null, this);
        _table = new RegionTable();
        _table.Add([.. StoreMeta.ReadRegions(Engine).Where(r => r.Life == PeerLife.Live).Select(HandleOf)]);
        Context = new StoreContext
        {
            Cluster = new ClusterId(7),
            Self = new StoreInfo { Id = Id, Incarnation = _incarnation },
            Options = _rig.Options,
            Engine = Engine,
            Log = _log,
            Files = TableFiles,
            SnapshotFolder = Folder,
            Transport = this,
            Protocol = ProtocolInForce.Load(Engine),
            Clock = _rig.Clock,
            Seed = Id,
            Logger = this,
        };
        Loop = new SnapshotLoop(Context, _table, this);
    }

    /// <summary>Power goes, as the random numbers have it; memory engine only. The store stays down.</summary>
    public void Crash(DeterministicRandom random)
    {
        Files.Crash(random);
        _engineDisk!.PowerCut(random);
    }

    public void Dispose()
    {
        Loop.Dispose();
        Engine.Dispose();
        if (_root is not null)
        {
            Directory.Delete(_root, recursive: true);
        }
    }

    /// <summary>A live peer of the region at this index, with some content that depends on the seed.</summary>
    public RegionHandle Add(RegionDescriptor region, ulong index, int keys, int seed = 1, int valueBytes = 20)
    {
        using IEngineBatch batch = Engine.NewBatch();
        for (int i = 0; i < keys; i++)
        {
            byte[] key = [.. region.Start, .. Encoding.UTF8.GetBytes($"{i * seed:d6}")];
            byte[] value = new byte[valueBytes];
            new DeterministicRandom((ulong)(i + seed)).Fill(value);
            batch.Put(ColumnFamily.Data, key, value);
            if (i % 3 == 0)
            {
                batch.Put(ColumnFamily.Aux, key, [1, 1, (byte)seed]);
            }

            if (i % 5 == 0 && index > (ulong)i + 1)
            {
                batch.Put(ColumnFamily.Meta, MetaKeys.Outcomes(region.Id, new LogIndex(index - (ulong)i)), value);
            }
        }

        byte[] applied = new byte[AppliedState.BytesMax];
        new AppliedState(new LogIndex(index), new Term(2), index, 1_000, 5).Write(applied);
        batch.Put(ColumnFamily.Meta, MetaKeys.Applied(region.Id), applied.AsSpan(0, 41));
        var record = new PeerRecord(region, PeerLife.Live, new LogIndex(5), new Term(1));
        batch.Put(ColumnFamily.Meta, MetaKeys.Region(region.Id), record.Encode());
        Engine.Write(batch, sync: true);
        var log = new LogBatch();
        log.Reset(region.Id.Value, index, 2);
        log.SetHardState(region.Id.Value, new LogHardState(3, Vote: 9, index));
        Log.Write(log);
        RegionHandle handle = HandleOf(record);
        _table.Add([handle]);
        return handle;
    }

    public void Write(PeerRecord record)
    {
        using IEngineBatch batch = Engine.NewBatch();
        batch.Put(ColumnFamily.Meta, MetaKeys.Region(record.Descriptor.Id), record.Encode());
        Engine.Write(batch, sync: true);
    }

    /// <summary>The region's live peer, which leads as far as anybody here knows.</summary>
    public RegionHandle Find(RegionDescriptor region) => _table.Find(region.Id)!;

    public void Send(RegionHandle region, ulong to) =>
        Loop.Send(new SnapshotSend(region, region.Descriptor.PeerOn(new StoreId(to))!.Value));

    public void Remove(RegionDescriptor region) => _table.Remove(region.Id);

    public PeerRecord? Record(RegionDescriptor region) =>
        Engine.Get(ColumnFamily.Meta, MetaKeys.Region(region.Id)) is { } bytes ? PeerRecord.Decode(bytes) : null;

    public ulong Hash(RegionDescriptor region) => ContentWalk.HashOf(Engine, region);

    public int CountFiles() => TableFiles.ListFiles(Folder).Count;

    /// <summary>One turn; when the power goes in it, the next life begins at once.</summary>
    public bool Turn()
    {
        try
        {
            return Loop.RunOnce();
        }
        catch (PowerCutException e)
        {
            Crash(new DeterministicRandom((ulong)e.Message.Length + _incarnation));
            Start();
            Restarted?.Invoke();
            return true;
        }
    }

    public void Receive(ulong from, StoreEnvelope envelope)
    {
        foreach (SnapshotChunk chunk in envelope.SnapshotChunks)
        {
            Loop.OnChunk(new StoreId(from), chunk);
        }

        foreach (SnapshotAnswer answer in envelope.SnapshotAnswers)
        {
            Loop.OnAnswer(new StoreId(from), answer);
        }
    }

    public bool TrySend(StoreId to, Lane lane, StoreEnvelope envelope)
    {
        Assert.Equal(envelope.SnapshotChunks.Count > 0 ? Lane.Snapshot : Lane.Control, lane);
        if (!IsBlocked)
        {
            _rig.Post(Id, to.Value, lane, envelope);
        }

        return !IsBlocked;
    }

    public void SetStore(StoreInfo store)
    {
        // Everybody is known here.
    }

    private RegionHandle HandleOf(PeerRecord record)
    {
        PeerDescriptor self = record.Descriptor.PeerOn(new StoreId(Id))!.Value;
        AppliedState applied = StoreMeta.ReadApplied(Engine, record);
        var handle = new RegionHandle(record.Descriptor, self)
        {
            Leader = new LeaderHint(self.Id, new StoreId(Id), new Term(3)),
        };
        handle.SetApplied(applied.Index, applied.Term);
        return handle;
    }

    void ILogger.Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter)
    {
        FinishedAtStart += eventId.Name == nameof(SnapshotLog.Finished) ? 1 : 0;
        TestContext.Current.TestOutputHelper?.WriteLine($"store {Id}: {formatter(state, exception)}");
    }

    bool ILogger.IsEnabled(LogLevel logLevel) => true;

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    void ISnapshotOwner.OnSnapshotSent(RegionId region, PeerId to, LogIndex index, bool ok) =>
        Sent.Add((region.Value, to.Value, index.Value, ok));

    void ISnapshotOwner.OnLogReleased(RegionId region)
    {
        // Nobody cuts the log here.
    }

    /// <summary>Regions that kept a snapshot from coming.</summary>
    public List<RegionId> Blocking { get; } = [];

    void ISnapshotOwner.OnSnapshotBlocked(RegionId by) => Blocking.Add(by);

    void ISnapshotOwner.OnSnapshotReceived(ReceivedSnapshot snapshot)
    {
        Received.Add(snapshot);
        if (Decide is not null)
        {
            Decide(snapshot);
            return;
        }

        Install(snapshot);
    }

    public void Install(ReceivedSnapshot snapshot)
    {
        if (_table.Find(snapshot.Region) is not null)
        {
            _table.Remove(snapshot.Region);
        }

        Loop.Install(snapshot, []);
    }

    public List<ReceivedSnapshot> NotIngested { get; } = [];

    void ISnapshotOwner.OnIngestFailed(ReceivedSnapshot snapshot) => NotIngested.Add(snapshot);

    void ISnapshotOwner.OnSnapshotIngested(ReceivedSnapshot snapshot)
    {
        var batch = new LogBatch();
        SnapshotInstall.AddLogReset(batch, snapshot.Content, Log.Find(snapshot.Region.Value)?.HardState, Log);
        Log.Write(batch);
        Loop.Finish(snapshot);
    }

    void ISnapshotOwner.OnSnapshotInstalled(ReceivedSnapshot snapshot, PeerRecord record, AppliedState applied)
    {
        Installed.Add((snapshot, record, applied));
        _table.Add([HandleOf(record)]);
    }
}
