// Owns what outlives a memory engine: the durable image and the batches written after the last sync, with RocksDB's
// durability (Simulator law). Invariants: the states are in write order and each is whole, so whatever prefix a power
// cut keeps, no batch survives by half; at most one engine is open.
//
// The model, checked against RocksDB by the conformance suite: a write reaches the log unsynced; a sync makes
// everything before it durable; a flush does so too (RocksDB syncs every log it closes before it installs what it
// flushed); an ingest is durable at once and the engines sync the log before it; opening makes durable what it found,
// because RocksDB flushes what it replays. A killed process loses nothing; a power cut keeps a prefix. While
// the log is skipped, a killed process keeps only a prefix too.
using Kv.Base;
using Kv.Engine;
using Kv.Engine.Files;
using Kv.Engine.Memory;

namespace Kv.Testing.Files;

/// <summary>
/// The disk under a <see cref="MemoryEngine"/>. It survives the engine: after <see cref="ProcessKill"/>,
/// <see cref="PowerCut"/> or a dispose, <see cref="MemoryEngine.Open(MemoryEngineDisk)"/> finds on it what a real disk
/// would hold. Faults are asked for here. Deterministic: nothing but the given random numbers decides what survives.
/// Thread-safe.
/// </summary>
public sealed class SimEngineDisk : MemoryEngineDisk
{
    /// <summary>
    /// Most batches kept apart. Beyond it the oldest counts as durable, as a kernel writes back on its own; without it
    /// a caller that never syncs would keep every state there ever was.
    /// </summary>
    public const int UnsyncedBatchesMax = 65_536;

    private readonly Lock _lock = new();
    private readonly MemoryDamage _damage;
    private readonly Queue<MemoryState> _unsynced = new();
    private readonly Dictionary<string, MemoryState> _checkpoints = new(StringComparer.Ordinal);
    private readonly int[] _failAfter = [-1, -1, -1, -1];

    // Batches that are durable ahead of earlier ones, by their number.
    private readonly List<(ulong Number, Func<MemoryState, MemoryState> Replay)> _ahead = [];
    private MemoryState _durable;
    private MemoryState _written;

    // The state a failed write or sync was to make: it may or may not have reached the disk.
    private MemoryState? _doubtful;
    private MemoryEngine? _engine;
    private ulong _writtenCount;
    private bool _skipsWal;

    /// <param name="files">Where table files are written and read; checkpoints stay in this object.</param>
    public SimEngineDisk(IFileSystem files)
        : this(files, MemoryState.Empty, new MemoryDamage())
    {
    }

    private SimEngineDisk(IFileSystem files, MemoryState state, MemoryDamage damage)
        : base(files)
    {
        _damage = damage;
        _durable = state;
        _written = state;
    }

    /// <summary>Batches that a power cut now could lose.</summary>
    public int UnsyncedBatchCount
    {
        get
        {
            lock (_lock)
            {
                return _unsynced.Count;
            }
        }
    }

    /// <summary>Whether the write-ahead log is skipped. A sync ends that.</summary>
    public override bool SkipsWal
    {
        get => Volatile.Read(ref _skipsWal);
        set => Volatile.Write(ref _skipsWal, value);
    }

    internal override IMemoryDamage Damaged => _damage;

    /// <summary>
    /// Makes the operation at <paramref name="site"/> fail with <see cref="EngineException"/> after
    /// <paramref name="skipCount"/> more have succeeded; once.
    /// </summary>
    public void FailNext(MemoryEngineSite site, int skipCount = 0)
    {
        Invariant.Require(skipCount >= 0);
        lock (_lock)
        {
            _failAfter[(int)site] = skipCount;
        }
    }

    /// <summary>Takes back what <see cref="FailNext"/> has armed and nothing has met yet.</summary>
    public void Heal()
    {
        lock (_lock)
        {
            Array.Fill(_failAfter, -1);
        }
    }

    /// <summary>
    /// Damages what lies between the keys, both included. Every read that touches it throws
    /// <see cref="EngineDamagedException"/>, also after the engine was opened anew, until the table is dropped; then
    /// the keys are gone. Writes are not hindered, and what they wrote there cannot be read either.
    /// </summary>
    /// <remarks>With <paramref name="isFound"/> the engine reports it at once, as after a compaction.</remarks>
    public void Damage(
        ColumnFamily family, ReadOnlySpan<byte> firstKey, ReadOnlySpan<byte> lastKey, bool isFound = false)
    {
        Invariant.Require(firstKey.SequenceCompareTo(lastKey) <= 0);
        _damage.Add(family, firstKey.ToArray(), lastKey.ToArray(), isFound);
    }

    /// <summary>
    /// Power goes: a prefix of the unsynced batches, drawn from <paramref name="random"/>, survives. The open engine,
    /// if any, is dead: each of its members throws. Returns how many unsynced batches survived.
    /// </summary>
    public int PowerCut(DeterministicRandom random)
    {
        ArgumentNullException.ThrowIfNull(random);
        lock (_lock)
        {
            Detach("the power was cut");
            MemoryState[] states = _doubtful is null ? [.. _unsynced] : [.. _unsynced, _doubtful];
            int kept = random.Next(states.Length + 1);
            ulong keptCount = _writtenCount - (ulong)_unsynced.Count + (ulong)kept;
            MemoryState state = kept == 0 ? _durable : states[kept - 1];
            foreach ((_, Func<MemoryState, MemoryState> replay) in _ahead.Where(batch => batch.Number > keptCount))
            {
                state = replay(state);
            }

            MakeDurable(state);
            return kept;
        }
    }

    /// <summary>
    /// The process dies (kill -9): every written batch survives, the unsynced ones still unsynced until the next open.
    /// A batch whose write failed survives or not, as <paramref name="random"/> has it.
    /// </summary>
    public void ProcessKill(DeterministicRandom random)
    {
        ArgumentNullException.ThrowIfNull(random);
        lock (_lock)
        {
            Detach("the process was killed");
            if (_skipsWal)
            {
                PowerCut(random);
            }

            if (_doubtful is not null && random.Next(2) == 0)
            {
                _unsynced.Enqueue(_doubtful);
                _written = _doubtful;
            }

            _doubtful = null;
        }
    }

    /// <summary>Keeps what the open engine holds now. An engine that has failed refuses that.</summary>
    public void Checkpoint(string folder)
    {
        lock (_lock)
        {
            (_engine ?? throw new EngineException("memory engine is closed")).CheckWritable();
            if (!_checkpoints.TryAdd(folder, _written))
            {
                throw new EngineException($"engine checkpoint failed: {folder} exists");
            }
        }
    }

    /// <summary>
    /// A disk that holds the checkpoint made into <paramref name="folder"/>; null when there is none.
    /// </summary>
    public SimEngineDisk? OpenCheckpoint(string folder)
    {
        lock (_lock)
        {
            return _checkpoints.TryGetValue(folder, out MemoryState? state)
                ? new SimEngineDisk(Files, state, _damage.Copy())
                : null;
        }
    }

    /// <summary>A disk of its own, with all that was written to this one.</summary>
    public SimEngineDisk CopyOn(IFileSystem files)
    {
        lock (_lock)
        {
            return new SimEngineDisk(files, _written, _damage.Copy());
        }
    }

    internal override MemoryState Attach(MemoryEngine engine)
    {
        lock (_lock)
        {
            if (_engine is not null)
            {
                throw new EngineException("memory engine is already open on this disk");
            }

            // A failed batch of an engine that was disposed, not killed, counts as lost.
            _engine = engine;
            _damage.Forget();
            MakeDurable(_written);
            return _written;
        }
    }

    internal override void Detach(MemoryEngine engine)
    {
        lock (_lock)
        {
            if (_engine == engine)
            {
                Detach("it was disposed");
            }
        }
    }

    internal override void Write(MemoryEngine engine, MemoryState state, bool sync)
    {
        lock (_lock)
        {
            RequireAttached(engine);
            if (TakeFault(MemoryEngineSite.Write) || (sync && TakeFault(MemoryEngineSite.SyncWal)))
            {
                _doubtful = state;
                throw new EngineException($"engine {(sync ? "synced write" : "write")} failed: injected fault");
            }

            _written = state;
            _writtenCount++;
            _unsynced.Enqueue(state);
            if (sync)
            {
                MakeDurable(state);
            }
            else if (_unsynced.Count > UnsyncedBatchesMax)
            {
                _durable = _unsynced.Dequeue();
            }
        }
    }

    /// <summary>Only in a simulation, which also decides when a memtable is full.</summary>
    internal override ulong? TrySkipWal()
    {
        lock (_lock)
        {
            _skipsWal = _skipsWal || Buggify.At("engine.wal.skip");
            if (_skipsWal && Buggify.At("engine.flush"))
            {
                while (_unsynced.Count > 1)
                {
                    _durable = _unsynced.Dequeue();
                }

                FlushedPosition = _writtenCount - (ulong)_unsynced.Count;
            }

            return _skipsWal ? _writtenCount : null;
        }
    }

    internal override void SyncLast(Func<MemoryState, MemoryState> replay)
    {
        lock (_lock)
        {
            ThrowFault(MemoryEngineSite.SyncWal, "WAL sync");
            _ahead.Add((_writtenCount, replay));
        }
    }

    internal override void SyncWal(MemoryEngine engine) => Sync(engine, MemoryEngineSite.SyncWal, "WAL sync");

    internal override void Flush(MemoryEngine engine) => Sync(engine, MemoryEngineSite.Flush, "flush");

    internal override void SyncAndKeepSkipping(MemoryEngine engine)
    {
        lock (_lock)
        {
            bool skipsWal = _skipsWal;
            Sync(engine, MemoryEngineSite.SyncWal, "WAL sync");
            _skipsWal = skipsWal;
        }
    }

    /// <summary>While the log is skipped, only the table becomes durable.</summary>
    internal override void Ingest(MemoryEngine engine, MemoryState state, Func<MemoryState, MemoryState> replay)
    {
        lock (_lock)
        {
            RequireAttached(engine);
            ThrowFault(MemoryEngineSite.Ingest, "table ingest");
            if (!_skipsWal)
            {
                MakeDurable(state);
                return;
            }

            _written = state;
            _unsynced.Enqueue(state);
            _ahead.Add((++_writtenCount, replay));
        }
    }

    internal override void Drop(MemoryEngine engine, MemoryState state, TableDamage table)
    {
        lock (_lock)
        {
            RequireAttached(engine);
            _damage.Remove(table);
            MakeDurable(state);
        }
    }

    private void Sync(MemoryEngine engine, MemoryEngineSite site, string operation)
    {
        lock (_lock)
        {
            RequireAttached(engine);
            ThrowFault(site, operation);
            MakeDurable(_written);
        }
    }

    private void Detach(string reason)
    {
        _engine?.Kill(reason);
        _engine = null;
    }

    // A writer that passed its engine's own check may find the power cut behind it.
    private void RequireAttached(MemoryEngine engine)
    {
        if (_engine != engine)
        {
            throw new EngineException("memory engine is closed");
        }
    }

    private void MakeDurable(MemoryState state)
    {
        _durable = state;
        _written = state;
        _doubtful = null;
        _unsynced.Clear();
        _ahead.Clear();
        _skipsWal = false;
        FlushedPosition = _writtenCount;
    }

    private void ThrowFault(MemoryEngineSite site, string operation)
    {
        if (TakeFault(site))
        {
            throw new EngineException($"engine {operation} failed: injected fault");
        }
    }

    private bool TakeFault(MemoryEngineSite site) => _failAfter[(int)site] >= 0 && _failAfter[(int)site]-- == 0;
}
