// Owns the RocksDB engine of a store: the contract of IEngine over one database with the column families data, aux and
// meta.
// Invariants: a write with the WAL follows one without it only after a flush, so that a crash keeps a prefix of the
// batches (but see WriteAhead and IngestTable); nothing is written after a failed write, flush or sync (Cut, Sync
// laws); the folder is made only when told, and never repaired by deleting.
using System.Buffers;
using System.Globalization;
using Kv.Engine.Drops;
using Kv.Engine.Files;
using Kv.Engine.Shortcuts;
using Kv.Os;

namespace Kv.Engine.RocksDb;

/// <summary>
/// The default engine. See <see cref="IEngine"/> for the contract. Disposing it does not sync: what was written and not
/// synced survives the end of the process, not a power cut. With iterators, snapshots, batches or table writers still
/// open, the folder stays locked until the last of them is disposed.
/// </summary>
public sealed unsafe class RocksDbEngine : IEngine
{
    // An estimate walks at most this many keys of the memory tables, about a millisecond.
    private const int EstimateKeysMax = 4096;

    // Memtables that are not walked count for at most this: large ones would have busy regions split too early.
    private const ulong UnwalkedBytesMax = 16 << 20;

    // A range with so much in tables is estimated without the memtables, whose walk costs more than the rest.
    private const ulong TablesOnlyBytesMin = 16 << 20;

    // The WAL is skipped only while writes fill a memtable in so many seconds.
    private const int FlushSecondsMax = 8;

    // From this pressure of level 0 on, the WAL is not skipped.
    private const int SkipPressureMax = EngineBacklog.PressureMax / 3;

    private readonly string _folder;
    private readonly bool _maySkipWal;
    private readonly SpaceReclaimer _reclaimer;
    private readonly TableDrop _drop;
    private readonly TableDrops _drops = new();
    private readonly BacklogMeter _backlog;
    private readonly TableRowCounts _rowCounts = new();
    private EngineManifest _manifest;
    private bool _disposed;

    // Written once by whichever thread fails first, read by all.
    private string? _failure;
    private readonly Lock _syncing = new();

    // Replaced by DropTable alone, while it holds the gate that every write passes.
    private DatabaseHandle _database;
    private readonly ReaderWriterLockSlim _writes = new();

    // Changed only while that gate is held.
    private volatile bool _skipsWal;
    private bool _neededWal;

    private RocksDbEngine(string folder, DatabaseHandle database, RocksDbEngineOptions options)
    {
        _folder = folder;
        _maySkipWal = options.MaySkipWal;
        _database = database;
        Options = database.Options;
        State = database.State;
        _drop = new TableDrop(CheckWrite);
        _reclaimer = new SpaceReclaimer(database, options, () => WalkUnflushed([0], [0xff]));
        _backlog = new BacklogMeter(options);
        Tuner = new LevelTuner(database, options, _reclaimer, _backlog, () => Volatile.Read(ref _failure) is not null);
    }

    internal LevelTuner Tuner { get; }

    /// <summary>For tests, see <see cref="TableDrop.Passed"/>.</summary>
    internal Action<string>? DropPassed
    {
        set => _drop.Passed = value;
    }

    // A handle that others hold open is not closed by its own Dispose, so the engine keeps its own word for it.
    internal DatabaseHandle Database
    {
        get
        {
            ObjectDisposedException.ThrowIf(Volatile.Read(ref _disposed), this);
            return Volatile.Read(ref _database);
        }
    }

    private DatabaseOptions Options { get; }

    private EngineState State { get; }

    /// <summary>
    /// Opens the folder and replays its write-ahead log; what was replayed is durable on return. Throws
    /// <see cref="EngineException"/> with one line when librocksdb cannot be loaded, the folder is absent and not to be
    /// created, is open elsewhere, or is damaged.
    /// </summary>
    public static RocksDbEngine Open(RocksDbEngineOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        RocksDbLibrary.EnsureLoaded();
        // RocksDB's messages name files by it.
        string folder = Path.TrimEndingDirectorySeparator(Path.GetFullPath(options.Folder));
        DirectoryChecks.PrepareFolder(folder, options.CreateIfMissing);
        DirectoryChecks.RequireRoom(folder);
        EngineManifest found = ManifestFile.Find(folder);
        options = options with { Folder = folder, UsesHardLinks = options.UsesHardLinks && HardLinks.WorkIn(folder) };
        var state = new EngineState(options);
        return new RocksDbEngine(
            folder, DatabaseHandle.Open(folder, new DatabaseOptions(options, state), state), options)
        {
            FoundManifest = found,
        };
    }

    public EngineManifest FoundManifest { get; private init; }

    public EngineManifest SyncManifest()
    {
        try
        {
            return _manifest = ManifestFile.Sync(_folder, _manifest);
        }
        catch (Exception e) when (e is StorageException or IOException or UnauthorizedAccessException)
        {
            throw new EngineException($"engine manifest sync failed: {e.Message}", e);
        }
    }

    public byte[]? Get(ColumnFamily family, ReadOnlySpan<byte> key) =>
        ReadView.Get(Database, Options.Read.Pointer, family, key);

    public bool TryRead<TState>(
        ColumnFamily family, ReadOnlySpan<byte> key, TState state, ReadOnlySpanAction<byte, TState> read)
    {
        ArgumentNullException.ThrowIfNull(read);
        return ReadView.TryRead(Database, Options.Read.Pointer, family, key, state, read);
    }

    public CachedRead TryReadCached<TState>(
        ColumnFamily family, ReadOnlySpan<byte> key, TState state, ReadOnlySpanAction<byte, TState> read)
    {
        ArgumentNullException.ThrowIfNull(read);
        return ReadView.TryReadCached(Database, Options.ReadCached.Pointer, family, key, state, read);
    }

    public IEngineIterator Iterate(ColumnFamily family, ReadOnlyMemory<byte> start, ReadOnlyMemory<byte>? end) =>
        OpenIterator(family, start, end.GetValueOrDefault(), WalkKind.Short);

    public IEngineIterator Walk(ColumnFamily family, ReadOnlyMemory<byte> start, ReadOnlyMemory<byte>? end) =>
        OpenIterator(family, start, end.GetValueOrDefault(), WalkKind.Long);

    public IEngineSnapshot Snapshot() => new StampedSnapshot(_drops.TakeStamp(), new RocksDbSnapshot(Database));

    private StampedIterator OpenIterator(
        ColumnFamily family, ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> end, WalkKind kind) =>
        new(_drops.TakeStamp(), GapIterator.Open(new WalkRange(Database, family, start, end, kind)));

    public IEngineBatch NewBatch() => new RocksDbBatch(Database);

    public void Write(IEngineBatch batch, bool sync)
    {
        if (batch is not RocksDbBatch own || !own.Database.IsSameAs(_database))
        {
            throw new ArgumentException("the batch was made by another engine", nameof(batch));
        }

        if (own.Count == 0)
        {
            // RocksDB would not sync for it, and its caller asked for everything before it to be durable.
            if (sync)
            {
                SyncWal();
            }

            return;
        }

        using WriteTurn turn = sync ? EnterWithWal() : new WriteTurn(this);
        Write(turn, own, sync ? Options.WriteSynced : _skipsWal ? Options.WriteWithoutWal : Options.WriteUnsynced);
    }

    private void Write(WriteTurn turn, RocksDbBatch batch, NativeObject how)
    {
        turn.Database.Shortcuts.Write(batch, (Engine: this, Batch: batch.For(turn.Database), How: how), static call =>
        {
            byte* error = null;
            Native.Write(call.Engine._database.Pointer, call.How.Pointer, call.Batch, &error);
            call.Engine.CheckWrite(error, call.How == call.Engine.Options.WriteSynced ? "synced write" : "write");
        });
        if (how == Options.WriteSynced)
        {
            SyncFileNames();
        }

        if (batch.Deleted is { } deleted)
        {
            _reclaimer.Add(deleted);
        }

        State.Load.AddWrites(batch.Count, batch.ByteCount);
        State.Blobs.CountWrite(batch.ByteCount, batch.LargeValueBytes);
        State.LongKeys.Add(turn.Use, batch.LongKeyBytes);
        if (_backlog.IsDueAfter(batch.ByteCount))
        {
            _backlog.Measure(turn.Use, Tuner.Shape);
        }

        GC.KeepAlive(batch);
    }

    public void SyncWal()
    {
        if (_skipsWal)
        {
            // Other writers wait only for the second flush, which is small.
            Flush();
            Exclusively(ResumeWal);
        }

        SyncWalFiles();
    }

    public void WriteAhead(IEngineBatch batch)
    {
        using (var turn = new WriteTurn(this))
        {
            Write(turn, (RocksDbBatch)batch, Options.WriteUnsynced);
        }

        // A synced write would keep other writers waiting for the disk.
        SyncWalFiles();
    }

    public void MakeDurable()
    {
        if (_skipsWal)
        {
            Flush();
        }
        else
        {
            SyncWalFiles();
        }
    }

    private void SyncWalFiles()
    {
        lock (_syncing)
        {
            using DatabaseHandle.Use use = EnterWritable();
            byte* error = null;
            Native.FlushWal(use.Pointer, sync: 1, &error);
            CheckWrite(error, "WAL sync");
            SyncFileNames();
        }
    }

    /// <summary>
    /// Where RocksDB does not sync its directory, a power failure could lose the names of synced files.
    /// </summary>
    private void SyncFileNames()
    {
        try
        {
            if (!ThisSystem.Files.RocksDbSyncsDirectories)
            {
                new PosixFileSystem().SyncDirectory(_folder, SyncSites.SnapshotFolderSync);
            }
        }
        catch (StorageException e)
        {
            throw Fail($"directory sync failed: {e.Error}");
        }
    }

    public void Flush()
    {
        using DatabaseHandle.Use use = EnterWritable();
        CheckWrite(use.TryFlush(), "flush");
        SyncFileNames();
    }

    public ulong FlushedPosition => State.Flushed.Sequence;

    public bool SkipsWal => _skipsWal;

    public EngineBacklog Backlog => _backlog.Current;

    public long Level0CompactionBytes => _backlog.Level0CompactionBytes;

    public bool ExceedsMemory => Tuner.ExceedsMemory;

    public ulong? TrySkipWal(long bytesPerSecond)
    {
        // Without the WAL each split costs a flush, and so a file of level 0, which slower writers do not prevent.
        EngineBacklog backlog = Backlog;
        if (backlog is { Cause: BacklogCause.Level0, Pressure: >= SkipPressureMax })
        {
            return null;
        }

        // What needs the WAL tends to come in series, as splits do. One flush then serves them all.
        bool isCalm = !Interlocked.Exchange(ref _neededWal, false) && backlog.Pressure == 0;
        if (_maySkipWal && !_skipsWal && isCalm && bytesPerSecond * FlushSecondsMax >= Tuner.Shape.MemtableBytes)
        {
            Exclusively(() => _skipsWal = true);
        }

        using DatabaseHandle.Use use = EnterWritable();
        return _skipsWal ? Native.LatestSequence(use.Pointer) : null;
    }

    /// <summary>For tests, and only while the WAL is on.</summary>
    internal void FlushFamily(ColumnFamily family)
    {
        using DatabaseHandle.Use use = EnterWritable();
        byte* error = null;
        Native.FlushFamily(use.Pointer, Options.Flush.Pointer, use.Family(family), &error);
        CheckWrite(error, "flush");
    }

    /// <remarks>
    /// RocksDB's own estimate of a memory table is off by a third and more, and splits are looked for by estimates. So
    /// the memory tables are walked, up to a bound; beyond it they count whole, up to 16 MiB. The error is at most
    /// their size.
    /// </remarks>
    public ulong EstimateBytes(ColumnFamily family, ReadOnlySpan<byte> start, ReadOnlySpan<byte> endOrEmpty)
    {
        using DatabaseHandle.Use use = Database.Enter();
        ReadOnlySpan<byte> end = endOrEmpty.IsEmpty ? KeyBounds.AfterLast : endOrEmpty;
        ulong tableBytes = SpaceReclaimer.TableBytes(use, family, start, end);
        return tableBytes
            + (tableBytes < TablesOnlyBytesMin ? EstimateMemoryTables(use, family, start, endOrEmpty) : 0)
            + (family == ColumnFamily.Data ? State.Blobs.LiveBytes(use.Database, start, end) : 0);
    }

    public ulong? EstimateKeys(byte[] start, byte[] end)
    {
        using DatabaseHandle.Use use = Database.Enter();
        return _rowCounts.Estimate(use, start, end);
    }

    public (ulong Tables, ulong Blobs) EstimateFileBytes(byte[] start, byte[] end)
    {
        using DatabaseHandle.Use use = Database.Enter();
        ulong tableBytes = SpaceReclaimer.TableBytes(use, ColumnFamily.Data, start, end);
        return (tableBytes, State.Blobs.LiveBytes(use.Database, start, end));
    }

    public IEngineIterator WalkUnflushed(byte[] start, byte[] end) => new StampedIterator(
        _drops.TakeStamp(),
        new RocksDbIterator(Database, ColumnFamily.Data, snapshot: 0, start, end, WalkKind.MemoryTables));

    public IEngineIterator WalkKeys(byte[] start, byte[] end) =>
        OpenIterator(ColumnFamily.Data, start, end, WalkKind.Keys);

    public TableFormat TableFormat => TableFormat.RocksDb;

    public IEngineTableWriter NewTableWriter(string path) => new RocksDbTableWriter(Database, path);

    /// <remarks>
    /// RocksDB makes an ingested table durable at once but not the unsynced batches before it, which a power cut would
    /// then take from under it; so the WAL is synced first. A refused file leaves the engine as it was and usable.
    /// RocksDB flushes what the table overlaps, and now and then asks to try again because that has not quite ended.
    /// </remarks>
    public void IngestTable(ColumnFamily family, string path)
    {
        SyncWalFiles();
        string? Attempt(nint options) => ChangeTables(() => IngestOnce(family, path, options));
        if (TableIngest.Run(path, _folder, Attempt, Flush) is { } error)
        {
            // RocksDB looks into its own tables to find a place for the new one.
            using DatabaseHandle.Use use = Database.Enter();
            throw use.Database.Damage.Explain(use.Database, error, "table ingest", path);
        }

        SyncFileNames();
    }

    private TResult ChangeTables<TResult>(Func<TResult> change) => _database.Shortcuts.ChangeTables(change);

    /// <summary>RocksDB's error; null = done.</summary>
    private string? IngestOnce(ColumnFamily family, string path, nint options)
    {
        using var turn = new WriteTurn(this);
        if (TableIngest.Call(turn.Use, family, path, options) is { } error)
        {
            return error;
        }

        if (family == ColumnFamily.Data && new FileInfo(path) is { Exists: true } table)
        {
            State.LongKeys.OnIngested(turn.Use, table.Length);
        }

        return null;
    }

    public IReadOnlyList<TableDamage> DamagedTables =>
        [.. State.Damage.Tables(Database), .. State.Damage.Values.All];

    /// <remarks>
    /// A table of the youngest level, or one that shares a key with its neighbour, costs a new family (see
    /// <see cref="TableDrop"/>): writes wait for about a millisecond per table file then, any other for the drop alone.
    /// </remarks>
    public void DropTable(TableDamage table) => DropTable(table, rows: null);

    public void DropTable(TableDamage table, IEngineBatch? rows)
    {
        ArgumentNullException.ThrowIfNull(table);
        SyncWal();
        Exclusively(() =>
        {
            ResumeWal();
            using DatabaseHandle.Use use = EnterWritable();
            DatabaseHandle before = use.Database;
            _drops.Run(() =>
                Volatile.Write(ref _database, ChangeTables(() => _drop.Run(before, table, (RocksDbBatch?)rows))));
        });
    }

    public void Dispose()
    {
        if (!Interlocked.Exchange(ref _disposed, true))
        {
            _reclaimer.Dispose();
            Tuner.Dispose();
            State.Damage.Close();
            _database.Dispose();
        }
    }

    /// <summary>For tests: a property of RocksDB.</summary>
    internal string Property(ColumnFamily family, string name)
    {
        using DatabaseHandle.Use use = Database.Enter();
        return use.Property(family, name);
    }

    /// <summary>For tests: the file whose outer keys these are.</summary>
    internal string FindTable(ColumnFamily family, byte[] firstKey, byte[] lastKey)
    {
        using DatabaseHandle.Use use = Database.Enter();
        string name = use.Database.NameOf(family);
        return LiveTables.Where(use.Pointer, static _ => true).Single(table => table.FamilyName == name
            && table.FirstKey.AsSpan().SequenceEqual(firstKey) && table.LastKey.AsSpan().SequenceEqual(lastKey)).File;
    }

    private static ulong EstimateMemoryTables(
        DatabaseHandle.Use use, ColumnFamily family, ReadOnlySpan<byte> start, ReadOnlySpan<byte> endOrEmpty)
    {
        using var iterator = new RocksDbIterator(
            use.Database, family, snapshot: 0, start, endOrEmpty.ToArray(), WalkKind.MemoryTables);
        ulong bytes = 0;
        int keys = 0;
        for (iterator.SeekToFirst(); iterator.Valid; iterator.Next())
        {
            if (++keys > EstimateKeysMax)
            {
                ulong all = ulong.Parse(
                    use.Property(family, "rocksdb.size-all-mem-tables"), CultureInfo.InvariantCulture);
                return Math.Max(bytes, Math.Min(all, UnwalkedBytesMax));
            }

            bytes += (ulong)(iterator.Key.Length + iterator.Value.Length);
        }

        return bytes;
    }

    private WriteTurn EnterWithWal()
    {
        while (true)
        {
            Volatile.Write(ref _neededWal, true);
            var turn = new WriteTurn(this);
            if (!_skipsWal)
            {
                return turn;
            }

            turn.Dispose();
            SyncWal();
        }
    }

    /// <summary>While no write is in progress.</summary>
    private void ResumeWal()
    {
        if (_skipsWal)
        {
            Flush();
            _skipsWal = false;
        }
    }

    private void Exclusively(Action action)
    {
        _writes.EnterWriteLock();
        try
        {
            action();
        }
        finally
        {
            _writes.ExitWriteLock();
        }
    }

    private DatabaseHandle.Use EnterWritable()
    {
        if (Volatile.Read(ref _failure) is { } failure)
        {
            throw new EngineException($"engine rejects writes after a failure: {failure} ({_folder})");
        }

        return Database.Enter();
    }

    private void CheckWrite(byte* error, string operation)
    {
        if (error is not null)
        {
            throw Fail($"{operation} failed: {RocksDbError.Take(error)}");
        }
    }

    private EngineException Fail(string failure)
    {
        // RocksDB answers writes with the error of a failed sync before that sync has returned: the sync is told first.
        lock (_syncing)
        {
            string first = Interlocked.CompareExchange(ref _failure, failure, null) ?? failure;
            return new EngineException($"engine {first} ({_folder})");
        }
    }

    /// <summary>One write. A table's drop waits for all that are under way, and others for it.</summary>
    private readonly ref struct WriteTurn
    {
        private readonly ReaderWriterLockSlim _gate;
        private readonly DatabaseHandle.Use _use;

        internal WriteTurn(RocksDbEngine engine)
        {
            _gate = engine._writes;
            _gate.EnterReadLock();
            try
            {
                _use = engine.EnterWritable();
            }
            catch
            {
                _gate.ExitReadLock();
                throw;
            }
        }

        internal DatabaseHandle.Use Use => _use;

        internal DatabaseHandle Database => _use.Database;

        public void Dispose()
        {
            _use.Dispose();
            _gate.ExitReadLock();
        }
    }
}
