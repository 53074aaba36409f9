// Owns the memory engine: the contract of IEngine over immutable trees. Its disk decides what is durable.
// Invariants: the published state is whole and immutable, so readers take no lock; writers take one; nothing is written
// after a failed write, flush or sync; no place of preemption is under the lock.
using System.Buffers;
using Kv.Base;
using Kv.Engine.Drops;
using Kv.Engine.Files;
using Kv.Engine.Shortcuts;

namespace Kv.Engine.Memory;

/// <summary>
/// The engine of simulations and tests, and of <c>--engine memory</c>. See <see cref="IEngine"/> for the contract.
/// Deterministic: it has no thread or clock, and its results depend only on the order of calls.
/// </summary>
public sealed class MemoryEngine : IEngine
{
    private readonly MemoryEngineDisk _disk;
    private readonly IMemoryShortcuts? _shortcuts;
    private readonly Lock _writeLock = new();
    private readonly TableDrops _drops = new();
    private MemoryState _state = MemoryState.Empty;
    private string? _failure;
    private long _cachedReads;

    // Written under the disk's lock when the engine ends; read by all.
    private string? _dead;

    private MemoryEngine(MemoryEngineDisk disk, Func<MemoryEngine, IMemoryShortcuts>? newShortcuts)
    {
        _disk = disk;
        _shortcuts = newShortcuts?.Invoke(this);
    }

    /// <summary>For checkers: called under the lock, whenever a new state has become visible.</summary>
    public Action? Changed { get; set; }

    internal IMemoryShortcuts? Shortcuts => _shortcuts;

    private MemoryState State
    {
        get
        {
            CheckAlive();
            return Volatile.Read(ref _state);
        }
    }

    /// <summary>Opens what the disk holds, without a row cache and gaps.</summary>
    public static MemoryEngine Open(MemoryEngineDisk disk) => Open(disk, newShortcuts: null);

    internal static MemoryEngine Open(MemoryEngineDisk disk, Func<MemoryEngine, IMemoryShortcuts>? newShortcuts)
    {
        ArgumentNullException.ThrowIfNull(disk);
        var engine = new MemoryEngine(disk, newShortcuts);
        engine._state = disk.Attach(engine);
        return engine;
    }

    public byte[]? Get(ColumnFamily family, ReadOnlySpan<byte> key) => Find(family, key)?.AsSpan().ToArray();

    public bool TryRead<TState>(
        ColumnFamily family, ReadOnlySpan<byte> key, TState state, ReadOnlySpanAction<byte, TState> read) =>
        MemoryReads.TryRead(Find(family, key), state, read);

    /// <remarks>
    /// With <see cref="MemoryEngineDisk.UncachedEvery"/> set, some reads are said to need the disk.
    /// </remarks>
    public CachedRead TryReadCached<TState>(
        ColumnFamily family, ReadOnlySpan<byte> key, TState state, ReadOnlySpanAction<byte, TState> read)
    {
        if (_disk.UncachedEvery > 0 && Interlocked.Increment(ref _cachedReads) % _disk.UncachedEvery == 0)
        {
            CheckAlive();
            return CachedRead.NotInMemory;
        }

        if (_shortcuts is null)
        {
            return TryRead(family, key, state, read) ? CachedRead.Found : CachedRead.Absent;
        }

        // A cached row does not hide an injected fault.
        CheckAlive();
        _disk.Damaged?.Check(family, key);
        var get = new RawGet(this);
        return _shortcuts.Shared.Read(ref get, family, key, state, read);
    }

    public IEngineIterator Iterate(ColumnFamily family, ReadOnlyMemory<byte> start, ReadOnlyMemory<byte>? end) =>
        new StampedIterator(
            _drops.TakeStamp(),
            _shortcuts is null
                ? IterateRaw(family, start, end)
                : GapIterator.Open(new WalkRange(_shortcuts, family, start, end.GetValueOrDefault(), WalkKind.Short)));

    public IEngineIterator Walk(ColumnFamily family, ReadOnlyMemory<byte> start, ReadOnlyMemory<byte>? end) =>
        Iterate(family, start, end);

    public IEngineSnapshot Snapshot() => new StampedSnapshot(_drops.TakeStamp(), SnapshotWithGaps());

    private MemorySnapshot SnapshotWithGaps()
    {
        if (_shortcuts is null)
        {
            return SnapshotRaw();
        }

        MemorySnapshot view = _shortcuts.Gaps.TakeView(this, static engine => engine.SnapshotRaw(), out ViewGaps gaps);
        view.Gaps = gaps;
        return view;
    }

    /// <summary>For checkers: the present state, without gaps and injected corruption.</summary>
    public IEngineReader Inspect() => new MemorySnapshot(Volatile.Read(ref _state), damage: null, shortcuts: null);

    public IEngineBatch NewBatch() => new MemoryBatch(this);

    public void Write(IEngineBatch batch, bool sync) => Write(batch, sync, isAhead: false);

    private void Write(IEngineBatch batch, bool sync, bool isAhead)
    {
        if (batch is not MemoryBatch own || own.Engine != this)
        {
            throw new ArgumentException("the batch was made by another engine", nameof(batch));
        }

        if (_shortcuts is null)
        {
            WriteRaw(own, sync, isAhead);
        }
        else
        {
            _shortcuts.Write(own.Writes, () => WriteRaw(own, sync, isAhead));
        }
    }

    private void WriteRaw(MemoryBatch own, bool sync, bool isAhead)
    {
        Preemption.At("engine.write.before");
        lock (_writeLock)
        {
            CheckWritable();
            if (own.Count > 0)
            {
                MemoryState state = _state.Apply(own.Writes);
                Latch(() => _disk.Write(this, state, sync));
                Publish(state);
            }
            else if (sync)
            {
                Latch(() => _disk.SyncWal(this));
            }

            if (isAhead)
            {
                var writes = own.Writes.ToList();
                Latch(() => _disk.SyncLast(state => state.Apply(writes)));
            }
        }

        Preemption.At("engine.write.after");
    }

    public void SyncWal()
    {
        lock (_writeLock)
        {
            CheckWritable();
            Latch(() => _disk.SyncWal(this));
        }
    }

    public ulong? TrySkipWal(long bytesPerSecond) => _disk.TrySkipWal();

    public void WriteAhead(IEngineBatch batch) => Write(batch, sync: false, isAhead: true);

    public ulong FlushedPosition => _disk.FlushedPosition;

    public bool SkipsWal => _disk.SkipsWal;

    public EngineBacklog Backlog => _disk.Backlog;

    public long Level0CompactionBytes => _disk.Level0CompactionBytes;

    public bool ExceedsMemory => _disk.UncachedEvery > 0;

    public void MakeDurable()
    {
        lock (_writeLock)
        {
            CheckWritable();
            Latch(() => _disk.SyncAndKeepSkipping(this));
        }
    }

    public void Flush()
    {
        lock (_writeLock)
        {
            CheckWritable();
            Latch(() => _disk.Flush(this));
        }
    }

    public ulong EstimateBytes(ColumnFamily family, ReadOnlySpan<byte> start, ReadOnlySpan<byte> endOrEmpty)
    {
        KeyTree tree = State[family];
        long end = endOrEmpty.IsEmpty ? tree.Bytes : tree.BytesBelow(endOrEmpty);
        return (ulong)Math.Max(0, end - tree.BytesBelow(start));
    }

    public TableFormat TableFormat => TableFormat.Memory;

    public IEngineTableWriter NewTableWriter(string path)
    {
        CheckAlive();
        return new MemoryTableWriter(_disk.Files, path);
    }

    public void IngestTable(ColumnFamily family, string path)
    {
        CheckAlive();
        List<MemoryWrite> writes = MemoryTableFile.Read(_disk.Files, family, path);
        RequireRoom(path);
        foreach (MemoryWrite write in writes.Where(static write => write.Kind == MemoryWriteKind.DeleteRange))
        {
            // RocksDB reads what lies below the new table's range, to find its place.
            _disk.Damaged?.Check(family, write.Key, write.Value, isEndTouched: false);
        }

        ChangeTables(() =>
        {
            if (!_disk.SkipsWal)
            {
                Latch(() => _disk.SyncWal(this));
            }

            MemoryState state = _state.Apply(writes);
            _disk.Ingest(this, state, earlier => earlier.Apply(writes));
            Publish(state);
        });
    }

    /// <summary>RocksDB copies a table that it cannot link.</summary>
    private void RequireRoom(string path)
    {
        using IFile table = _disk.Files.Open(path, create: false);
        TableRoom.Require(_disk.Files, Path.GetDirectoryName(path)!, path, table.Length);
    }

    public IReadOnlyList<TableDamage> DamagedTables
    {
        get
        {
            CheckAlive();
            return _disk.Damaged?.Found ?? [];
        }
    }

    public void DropTable(TableDamage table)
    {
        ArgumentNullException.ThrowIfNull(table);
        ChangeTables(() => _drops.Run(() =>
        {
            if (_disk.Damaged?.Find(table) is not { } damaged)
            {
                return;
            }

            MemoryState state = _state.Without(damaged);
            _disk.Drop(this, state, damaged);
            Publish(state);
        }));
    }

    public void Dispose() => _disk.Detach(this);

    internal void Kill(string reason) => Volatile.Write(ref _dead, reason);

    internal MemoryIterator IterateRaw(ColumnFamily family, ReadOnlyMemory<byte> start, ReadOnlyMemory<byte>? end)
    {
        Preemption.At("engine.iterate.before");
        MemoryState state = State;
        Preemption.At("engine.iterate.after");
        return new MemoryIterator(state, _disk.Damaged, family, start, end) { Shortcuts = _shortcuts };
    }

    private void Publish(MemoryState state)
    {
        Volatile.Write(ref _state, state);
        Changed?.Invoke();
    }

    private MemorySnapshot SnapshotRaw()
    {
        Preemption.At("engine.snapshot.before");
        var snapshot = new MemorySnapshot(State, _disk.Damaged, _shortcuts);
        Preemption.At("engine.snapshot.after");
        return snapshot;
    }

    private byte[]? Find(ColumnFamily family, ReadOnlySpan<byte> key)
    {
        Preemption.At("engine.get.before");
        return MemoryReads.Find(State, _disk.Damaged, family, key);
    }

    /// <summary>Runs an ingest or a drop under the lock.</summary>
    private void ChangeTables(Action change)
    {
        _ = _shortcuts is null ? ChangeRaw() : _shortcuts.Shared.ChangeTables(ChangeRaw);

        bool ChangeRaw()
        {
            Preemption.At("engine.tables.before");
            lock (_writeLock)
            {
                CheckWritable();
                change();
            }

            Preemption.At("engine.tables.after");
            return true;
        }
    }

    private void CheckAlive()
    {
        if (Volatile.Read(ref _dead) is { } reason)
        {
            throw new EngineException($"memory engine is closed: {reason}");
        }
    }

    internal void CheckWritable()
    {
        CheckAlive();
        if (_failure is not null)
        {
            throw new EngineException($"engine rejects writes after a failure: {_failure}");
        }
    }

    private void Latch(Action operation)
    {
        try
        {
            operation();
        }
        catch (EngineException e)
        {
            _failure = e.Message;
            throw;
        }
    }

    private readonly struct RawGet(MemoryEngine engine) : IRawGet
    {
        public CachedRead Read(ColumnFamily family, ReadOnlySpan<byte> key, out ReadOnlySpan<byte> value)
        {
            byte[]? found = engine.Find(family, key);
            value = found;
            return found is null ? CachedRead.Absent : CachedRead.Found;
        }
    }
}
