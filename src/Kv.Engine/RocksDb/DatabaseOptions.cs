// Owns the translation of RocksDbEngineOptions into option objects of the C API. What is set here and is not an option
// is a decision: see docs/internals/engine.md.
using Kv.Engine.Shortcuts;

namespace Kv.Engine.RocksDb;

/// <summary>The native option objects of one database. They live as long as it, calls that
/// run while it is being disposed included; <see cref="DatabaseHandle"/> disposes them after it closed.</summary>
internal sealed unsafe class DatabaseOptions : IDisposable
{
    private const int PointInTimeRecovery = 2;
    private const int CutTailRecovery = 0;
    private const int InfoLevelWarn = 2;
    private const int BlockCacheTier = 1;
    private const int LevelCount = 7;
    private const int TwoLevelIndex = 2;
    private const int CountersOnly = 1;

    // From 6 on a checksum holds for the file and the place of its block, so one that was written elsewhere shows.
    private const int TableFormatVersion = 6;

    // Tables that travel between stores are readable from RocksDB 6.6 on.
    private const int SentTableFormatVersion = 5;

    // What a scan reads at once after its first blocks of a table. RocksDB begins with 8 KiB, which is one block.
    private const int FirstReadaheadBytes = 32 << 10;

    // A flush cuts n nested range tombstones into n²/2 pieces. The bound also holds while a WAL is replayed.
    private const uint MemtableRangeDeletesMax = 64;

    /// <summary>
    /// The blocks of a deleted table leave the cache, which they would otherwise fill. RocksDB looks for them while it
    /// expects to find one in a thousand.
    /// </summary>
    private const uint UncacheAggressiveness = 690;

    // Flow control slows writers long before the compaction debt gets here. RocksDB's defaults are within its range.
    private const ulong DebtSlowdownBytes = 512UL << 30;
    private const ulong DebtStopBytes = 1UL << 40;

    private const long RowCacheBytesMax = 64 << 20;

    /// <summary>Of a memtable's size: ten bits for a record of 60 bytes.</summary>
    private const double AuxFilterShare = 0.02;

    private readonly LongKeys _longKeys;
    private readonly NativeObject _cache;
    private readonly NativeObject[] _families;
    private readonly NativeObject _sentTables;
    private readonly NativeObject _sentLongKeyTables;

    internal DatabaseOptions(RocksDbEngineOptions options, EngineState state)
    {
        _longKeys = state.LongKeys;
        CacheBytes = options.BlockCacheBytes > 0 ? options.BlockCacheBytes : MachineLimits.BlockCacheBytes;
        OpenedTableBytes = TableBytesIn(options.Folder);
        long rowBytes = Math.Min(CacheBytes / 8, RowCacheBytesMax);
        Rows = new RowCache(rowBytes);
        _cache = NewCache(CacheBytes - rowBytes);
        Database = NewOptions();
        ApplyDatabase(Database.Pointer, options);
        ErrorListener.Add(Database.Pointer, state.Damage, state.Flushed);

        TableLayout data = _longKeys.AreMany ? TableLayout.ForLongKeys : TableLayout.Default;

        // Every RocksDB has a column family named "default"; ours stays empty. In aux, the outcomes of idempotency
        // keys repeat the written key.
        _families =
        [
            Family(options, options.DataWriteBufferBytes, filter: true, TableFormatVersion, data),
            Family(options, options.AuxWriteBufferBytes, filter: true, TableFormatVersion, TableLayout.ForLongKeys),
            Family(options, options.MetaWriteBufferBytes, filter: false, TableFormatVersion, TableLayout.Default),
            Family(options, bufferBytes: 1 << 20, filter: false, TableFormatVersion, TableLayout.Default),
        ];

        // Most reads of aux are for keys that have no record.
        Native.OptionsSetMemtableFilterShare(_families[1].Pointer, AuxFilterShare);
        Native.OptionsSetMemtableFiltersKeys(_families[1].Pointer, 1);

        DataShape = LevelShape.For(options, OpenedTableBytes);
        ApplyData(options);

        // One of them holds a whole region.
        _sentTables = Family(
            options, options.DataWriteBufferBytes, filter: true, SentTableFormatVersion, TableLayout.Default,
            isLarge: true);
        _sentLongKeyTables = Family(
            options, options.DataWriteBufferBytes, filter: true, SentTableFormatVersion, TableLayout.ForLongKeys,
            isLarge: true);

        Read = new NativeObject(Native.ReadOptionsCreate(), &Native.ReadOptionsDestroy);
        ReadCached = new NativeObject(Native.ReadOptionsCreate(), &Native.ReadOptionsDestroy);
        Native.ReadOptionsSetReadTier(ReadCached.Pointer, BlockCacheTier);
        WriteUnsynced = new NativeObject(Native.WriteOptionsCreate(), &Native.WriteOptionsDestroy);
        WriteWithoutWal = new NativeObject(Native.WriteOptionsCreate(), &Native.WriteOptionsDestroy);
        Native.WriteOptionsSkipWal(WriteWithoutWal.Pointer, 1);
        WriteSynced = new NativeObject(Native.WriteOptionsCreate(), &Native.WriteOptionsDestroy);
        Native.WriteOptionsSetSync(WriteSynced.Pointer, 1);
        Flush = new NativeObject(Native.FlushOptionsCreate(), &Native.FlushOptionsDestroy);
        Native.FlushOptionsSetWait(Flush.Pointer, 1);
        Native.FlushOptionsAllowStall(Flush.Pointer, 1);
        Compact = new NativeObject(Native.CompactOptionsCreate(), &Native.CompactOptionsDestroy);

        // RocksDB's own compactions go on beside it.
        Native.CompactOptionsSetExclusive(Compact.Pointer, 0);
    }

    internal long CacheBytes { get; }

    internal RowCache Rows { get; }

    /// <summary>The size of all tables when the engine was opened.</summary>
    internal long OpenedTableBytes { get; }

    /// <summary>The shape that the data family opens with. A smaller one would compact level 0 at each start.</summary>
    internal LevelShape DataShape { get; }

    internal NativeObject Database { get; }

    internal NativeObject Read { get; }

    /// <summary>Memory tables and cached blocks only; what needs the disk is an error.</summary>
    internal NativeObject ReadCached { get; }

    internal NativeObject WriteUnsynced { get; }

    internal NativeObject WriteWithoutWal { get; }

    internal NativeObject WriteSynced { get; }

    internal NativeObject Flush { get; }

    internal NativeObject Compact { get; }

    /// <summary>Options of the tables that are written outside the database.</summary>
    internal nint SentTablePointer => (_longKeys.AreMany ? _sentLongKeyTables : _sentTables).Pointer;

    internal ulong CacheUsage => Native.CacheUsage(_cache.Pointer);

    /// <summary>Options of data, aux, meta and RocksDB's own default family, in this order.</summary>
    internal nint FamilyPointer(int index) => _families[index].Pointer;

    public void Dispose()
    {
        foreach (NativeObject family in _families)
        {
            family.Dispose();
        }

        _sentTables.Dispose();
        _sentLongKeyTables.Dispose();
        Database.Dispose();
        _cache.Dispose();
        Rows.Dispose();
        Read.Dispose();
        ReadCached.Dispose();
        WriteUnsynced.Dispose();
        WriteWithoutWal.Dispose();
        WriteSynced.Dispose();
        Flush.Dispose();
        Compact.Dispose();
    }

    /// <summary>
    /// Its shards have 32 MiB or more. RocksDB's older kind of cache made 64 of these small ones, and what was larger
    /// than a shard was read from the file each time.
    /// </summary>
    private static NativeObject NewCache(long bytes)
    {
        using var options = new NativeObject(
            Native.CacheOptionsCreate((nuint)bytes, entryBytesEstimate: 0), &Native.CacheOptionsDestroy);
        return new NativeObject(Native.CacheCreate(options.Pointer), &Native.CacheDestroy);
    }

    private static NativeObject NewOptions() => new(Native.OptionsCreate(), &Native.OptionsDestroy);

    private static void ApplyDatabase(nint database, RocksDbEngineOptions options)
    {
        Native.OptionsSetCreateIfMissing(database, options.CreateIfMissing ? (byte)1 : (byte)0);
        Native.OptionsSetCreateMissingColumnFamilies(database, options.CreateIfMissing ? (byte)1 : (byte)0);
        Native.OptionsSetParanoidChecks(database, 1);

        // Cut law: the WAL is replayed up to the first record that is not whole, written to the file (so
        // that a killed process loses nothing) and synced only when told.
        Native.OptionsSetWalRecoveryMode(
            database, options.IsLogCut ? CutTailRecovery : PointInTimeRecovery);
        Native.OptionsSetManualWalFlush(database, 0);
        Native.OptionsSetTrackWals(database, options.IsLogCut ? (byte)0 : (byte)1);
        Native.OptionsSetMaxTotalWalSize(database, (ulong)options.WalBytesMax);

        // While the WAL is skipped, only a flush of all families at one moment keeps batches whole.
        Native.OptionsSetAtomicFlush(database, options.MaySkipWal ? (byte)1 : (byte)0);

        // The kernel starts writing early, so that a sync or the end of a compaction does not find megabytes waiting.
        Native.OptionsSetWalBytesPerSync(database, 512 << 10);
        Native.OptionsSetBytesPerSync(database, 1 << 20);

        // RocksDB would allocate more than it writes, and btrfs frees an extent only as a whole.
        Native.OptionsSetPreallocates(database, 0);

        Native.OptionsSetDbWriteBufferSize(database, (nuint)options.WriteBuffersBytesMax);
        Native.OptionsSetMaxOpenFiles(
            database, options.OpenFilesMax > 0 ? options.OpenFilesMax : MachineLimits.OpenTables);
        Native.OptionsSetVerifyTableIds(database, 1);
        Native.OptionsSetMaxFileOpeningThreads(database, 2);

        // A table that cannot be opened is damage of that table (ErrorListener), and no reason to refuse the start. The
        // statistics, for which RocksDB would open tables first, only help to find the ones with many deletions.
        Native.OptionsSetOpenFilesLater(database, 1);
        Native.OptionsSetSkipStatsUpdateOnOpen(database, 1);
        Native.OptionsSetMaxBackgroundJobs(database, options.BackgroundJobs);
        Native.OptionsSetMaxManifestFileSize(database, 16 << 20);
        Native.OptionsEnableStatistics(database);
        Native.OptionsSetStatisticsLevel(database, CountersOnly);

        // Nothing periodic: an idle store costs no CPU.
        Native.OptionsSetStatsDumpPeriodSeconds(database, 0);
        Native.OptionsSetStatsPersistPeriodSeconds(database, 0);
        Native.OptionsSetInfoLogLevel(database, InfoLevelWarn);
        Native.OptionsSetMaxLogFileSize(database, 4 << 20);
        Native.OptionsSetKeepLogFileCount(database, 3);
    }

    private static long TableBytesIn(string folder) => Directory.Exists(folder)
        ? new DirectoryInfo(folder).EnumerateFiles("*.sst").Sum(static table => table.Length)
        : 0;

    private static void SetLevels(nint family, LevelShape shape)
    {
        Native.OptionsSetMaxBytesForLevelBase(family, (ulong)shape.BaseLevelBytes);
        Native.OptionsSetLevel0CompactionFiles(family, shape.Level0Files);
        Native.OptionsSetLevel0SlowdownFiles(family, shape.Level0SlowdownFiles);
    }

    private void ApplyData(RocksDbEngineOptions options)
    {
        Native.OptionsSetWriteBufferSize(_families[0].Pointer, (nuint)DataShape.MemtableBytes);
        SetLevels(_families[0].Pointer, DataShape);
        Native.OptionsSetBlobCache(_families[0].Pointer, _cache.Pointer);
        Native.OptionsSetBlobCompression(_families[0].Pointer, (int)options.Compression);
    }

    private NativeObject Family(
        RocksDbEngineOptions options, long bufferBytes, bool filter, int tableFormat, TableLayout layout,
        bool isLarge = false)
    {
        NativeObject family = NewOptions();
        nint pointer = family.Pointer;
        Native.OptionsSetWriteBufferSize(pointer, (nuint)bufferBytes);
        Native.OptionsSetMaxWriteBufferCount(pointer, 3);
        Native.OptionsSetMemtableRangeDeletesMax(pointer, MemtableRangeDeletesMax);
        Native.OptionsSetUncacheAggressiveness(pointer, UncacheAggressiveness);

        Native.OptionsSetDynamicLevelBytes(pointer, 1);
        SetLevels(pointer, LevelShape.For(options, dataBytes: 0));
        Native.OptionsSetLevel0StopFiles(pointer, options.NewTablesMax);
        Native.OptionsSetDebtSlowdownBytes(pointer, DebtSlowdownBytes);
        Native.OptionsSetDebtStopBytes(pointer, DebtStopBytes);
        Native.OptionsSetTargetFileSizeBase(pointer, (ulong)options.TableBytes);
        Native.OptionsSetMaxCompactionBytes(pointer, RocksDbEngineOptions.CompactionTables * (ulong)options.TableBytes);

        int compression = (int)options.Compression;
        int* levels = stackalloc int[LevelCount];
        for (int i = 0; i < LevelCount; i++)
        {
            levels[i] = i < 2 ? (int)RocksDbCompression.None : compression;
        }

        Native.OptionsSetCompression(pointer, compression);
        Native.OptionsSetCompressionPerLevel(pointer, levels, LevelCount);
        Native.OptionsSetBottommostCompression(pointer, compression);

        using var table = new NativeObject(Native.TableOptionsCreate(), &Native.TableOptionsDestroy);
        Native.TableOptionsSetFormatVersion(table.Pointer, tableFormat);
        Native.TableOptionsSetBlockSize(table.Pointer, (nuint)layout.BlockBytes);
        Native.TableOptionsSetRestartInterval(table.Pointer, layout.RowsPerWholeKey);
        Native.TableOptionsSetIndexRestartInterval(table.Pointer, layout.IndexEntriesPerWholeKey);
        Native.TableOptionsSetFirstReadahead(table.Pointer, FirstReadaheadBytes);
        Native.TableOptionsSetBlockCache(table.Pointer, _cache.Pointer);
        Native.TableOptionsSetCacheIndexAndFilterBlocks(table.Pointer, 1);
        Native.TableOptionsSetPinLevel0InCache(table.Pointer, 1);
        if (isLarge)
        {
            // One block each for a whole table would be megabytes for millions of small keys: more than a shard of the
            // cache holds, or all that is evicted for it.
            Native.TableOptionsSetIndexType(table.Pointer, TwoLevelIndex);
            Native.TableOptionsSetFiltersInBlocks(table.Pointer, 1);
        }

        if (filter && options.BloomBitsPerKey > 0)
        {
            Native.TableOptionsSetFilterPolicy(table.Pointer, Native.FilterPolicyCreateBloom(options.BloomBitsPerKey));
        }

        Native.OptionsSetBlockBasedTableFactory(pointer, table.Pointer);
        return family;
    }
}
