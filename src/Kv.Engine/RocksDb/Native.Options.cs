// Declarations of rocksdb/c.h as of 11.12, options part. Each method is the C function of the same words; ownership is
// as the header's implementation has it and is noted where it surprises.
using System.Runtime.InteropServices;

namespace Kv.Engine.RocksDb;

internal static unsafe partial class Native
{
    private const string Library = RocksDbLibrary.LogicalName;

    [LibraryImport(Library, EntryPoint = "rocksdb_options_create")]
    internal static partial nint OptionsCreate();

    [LibraryImport(Library, EntryPoint = "rocksdb_options_destroy")]
    internal static partial void OptionsDestroy(nint options);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_create_if_missing")]
    internal static partial void OptionsSetCreateIfMissing(nint options, byte value);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_create_missing_column_families")]
    internal static partial void OptionsSetCreateMissingColumnFamilies(nint options, byte value);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_paranoid_checks")]
    internal static partial void OptionsSetParanoidChecks(nint options, byte value);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_info_log_level")]
    internal static partial void OptionsSetInfoLogLevel(nint options, int level);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_max_log_file_size")]
    internal static partial void OptionsSetMaxLogFileSize(nint options, nuint bytes);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_keep_log_file_num")]
    internal static partial void OptionsSetKeepLogFileCount(nint options, nuint count);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_stats_dump_period_sec")]
    internal static partial void OptionsSetStatsDumpPeriodSeconds(nint options, uint seconds);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_stats_persist_period_sec")]
    internal static partial void OptionsSetStatsPersistPeriodSeconds(nint options, uint seconds);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_max_open_files")]
    internal static partial void OptionsSetMaxOpenFiles(nint options, int count);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_max_file_opening_threads")]
    internal static partial void OptionsSetMaxFileOpeningThreads(nint options, int count);

    /// <summary>Each log says what the one before it held, so that none can be missing or shorter unseen.</summary>
    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_track_and_verify_wals")]
    internal static partial void OptionsSetTrackWals(nint options, byte value);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_verify_sst_unique_id_in_manifest")]
    internal static partial void OptionsSetVerifyTableIds(nint options, byte value);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_allow_fallocate")]
    internal static partial void OptionsSetPreallocates(nint options, byte value);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_open_files_async")]
    internal static partial void OptionsSetOpenFilesLater(nint options, byte value);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_skip_stats_update_on_db_open")]
    internal static partial void OptionsSetSkipStatsUpdateOnOpen(nint options, byte value);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_max_background_jobs")]
    internal static partial void OptionsSetMaxBackgroundJobs(nint options, int count);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_level0_file_num_compaction_trigger")]
    internal static partial void OptionsSetLevel0CompactionFiles(nint options, int count);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_level0_slowdown_writes_trigger")]
    internal static partial void OptionsSetLevel0SlowdownFiles(nint options, int count);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_level0_stop_writes_trigger")]
    internal static partial void OptionsSetLevel0StopFiles(nint options, int count);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_soft_pending_compaction_bytes_limit")]
    internal static partial void OptionsSetDebtSlowdownBytes(nint options, ulong bytes);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_hard_pending_compaction_bytes_limit")]
    internal static partial void OptionsSetDebtStopBytes(nint options, ulong bytes);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_enable_statistics")]
    internal static partial void OptionsEnableStatistics(nint options);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_statistics_level")]
    internal static partial void OptionsSetStatisticsLevel(nint options, int level);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_statistics_get_string")]
    internal static unsafe partial byte* OptionsStatistics(nint options);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_max_total_wal_size")]
    internal static partial void OptionsSetMaxTotalWalSize(nint options, ulong bytes);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_wal_recovery_mode")]
    internal static partial void OptionsSetWalRecoveryMode(nint options, int mode);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_wal_bytes_per_sync")]
    internal static partial void OptionsSetWalBytesPerSync(nint options, ulong bytes);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_bytes_per_sync")]
    internal static partial void OptionsSetBytesPerSync(nint options, ulong bytes);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_manual_wal_flush")]
    internal static partial void OptionsSetManualWalFlush(nint options, byte value);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_atomic_flush")]
    internal static partial void OptionsSetAtomicFlush(nint options, byte value);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_max_manifest_file_size")]
    internal static partial void OptionsSetMaxManifestFileSize(nint options, nuint bytes);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_db_write_buffer_size")]
    internal static partial void OptionsSetDbWriteBufferSize(nint options, nuint bytes);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_write_buffer_size")]
    internal static partial void OptionsSetWriteBufferSize(nint options, nuint bytes);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_max_write_buffer_number")]
    internal static partial void OptionsSetMaxWriteBufferCount(nint options, int count);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_uncache_aggressiveness")]
    internal static partial void OptionsSetUncacheAggressiveness(nint options, uint value);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_memtable_max_range_deletions")]
    internal static partial void OptionsSetMemtableRangeDeletesMax(nint options, uint count);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_memtable_prefix_bloom_size_ratio")]
    internal static partial void OptionsSetMemtableFilterShare(nint options, double share);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_memtable_whole_key_filtering")]
    internal static partial void OptionsSetMemtableFiltersKeys(nint options, byte value);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_level_compaction_dynamic_level_bytes")]
    internal static partial void OptionsSetDynamicLevelBytes(nint options, byte value);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_max_bytes_for_level_base")]
    internal static partial void OptionsSetMaxBytesForLevelBase(nint options, ulong bytes);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_target_file_size_base")]
    internal static partial void OptionsSetTargetFileSizeBase(nint options, ulong bytes);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_max_compaction_bytes")]
    internal static partial void OptionsSetMaxCompactionBytes(nint options, ulong bytes);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_compression_per_level")]
    internal static partial void OptionsSetCompressionPerLevel(nint options, int* levels, nuint count);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_bottommost_compression")]
    internal static partial void OptionsSetBottommostCompression(nint options, int type);

    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_compression")]
    internal static partial void OptionsSetCompression(nint options, int type);

    /// <summary>Copies the table options; they may be destroyed after.</summary>
    [LibraryImport(Library, EntryPoint = "rocksdb_options_set_block_based_table_factory")]
    internal static partial void OptionsSetBlockBasedTableFactory(nint options, nint tableOptions);

    [LibraryImport(Library, EntryPoint = "rocksdb_block_based_options_create")]
    internal static partial nint TableOptionsCreate();

    [LibraryImport(Library, EntryPoint = "rocksdb_block_based_options_destroy")]
    internal static partial void TableOptionsDestroy(nint tableOptions);

    [LibraryImport(Library, EntryPoint = "rocksdb_block_based_options_set_block_restart_interval")]
    internal static partial void TableOptionsSetRestartInterval(nint options, int rows);

    [LibraryImport(Library, EntryPoint = "rocksdb_block_based_options_set_block_size")]
    internal static partial void TableOptionsSetBlockSize(nint tableOptions, nuint bytes);

    [LibraryImport(Library, EntryPoint = "rocksdb_block_based_options_set_index_block_restart_interval")]
    internal static partial void TableOptionsSetIndexRestartInterval(nint tableOptions, int entries);

    [LibraryImport(Library, EntryPoint = "rocksdb_block_based_options_set_initial_auto_readahead_size")]
    internal static partial void TableOptionsSetFirstReadahead(nint tableOptions, nuint bytes);

    [LibraryImport(Library, EntryPoint = "rocksdb_block_based_options_set_format_version")]
    internal static partial void TableOptionsSetFormatVersion(nint tableOptions, int version);

    [LibraryImport(Library, EntryPoint = "rocksdb_block_based_options_set_block_cache")]
    internal static partial void TableOptionsSetBlockCache(nint tableOptions, nint cache);

    /// <summary>Takes ownership of the policy.</summary>
    [LibraryImport(Library, EntryPoint = "rocksdb_block_based_options_set_filter_policy")]
    internal static partial void TableOptionsSetFilterPolicy(nint tableOptions, nint policy);

    [LibraryImport(Library, EntryPoint = "rocksdb_block_based_options_set_cache_index_and_filter_blocks")]
    internal static partial void TableOptionsSetCacheIndexAndFilterBlocks(nint tableOptions, byte value);

    [LibraryImport(Library, EntryPoint = "rocksdb_block_based_options_set_pin_l0_filter_and_index_blocks_in_cache")]
    internal static partial void TableOptionsSetPinLevel0InCache(nint tableOptions, byte value);

    /// <summary>2 = in two levels, the lower cut into blocks of their own.</summary>
    [LibraryImport(Library, EntryPoint = "rocksdb_block_based_options_set_index_type")]
    internal static partial void TableOptionsSetIndexType(nint tableOptions, int type);

    [LibraryImport(Library, EntryPoint = "rocksdb_block_based_options_set_partition_filters")]
    internal static partial void TableOptionsSetFiltersInBlocks(nint tableOptions, byte value);

    [LibraryImport(Library, EntryPoint = "rocksdb_filterpolicy_create_bloom_full")]
    internal static partial nint FilterPolicyCreateBloom(double bitsPerKey);

    /// <summary>An estimate of 0: entries are of any size.</summary>
    [LibraryImport(Library, EntryPoint = "rocksdb_hyper_clock_cache_options_create")]
    internal static partial nint CacheOptionsCreate(nuint bytes, nuint entryBytesEstimate);

    [LibraryImport(Library, EntryPoint = "rocksdb_hyper_clock_cache_options_destroy")]
    internal static partial void CacheOptionsDestroy(nint cacheOptions);

    [LibraryImport(Library, EntryPoint = "rocksdb_cache_create_hyper_clock_opts")]
    internal static partial nint CacheCreate(nint cacheOptions);

    /// <summary>Drops this reference; the tables that use the cache hold their own.</summary>
    [LibraryImport(Library, EntryPoint = "rocksdb_cache_destroy")]
    internal static partial void CacheDestroy(nint cache);

    [LibraryImport(Library, EntryPoint = "rocksdb_cache_get_usage")]
    internal static partial nuint CacheUsage(nint cache);

    [LibraryImport(Library, EntryPoint = "rocksdb_readoptions_create")]
    internal static partial nint ReadOptionsCreate();

    [LibraryImport(Library, EntryPoint = "rocksdb_readoptions_destroy")]
    internal static partial void ReadOptionsDestroy(nint readOptions);

    [LibraryImport(Library, EntryPoint = "rocksdb_readoptions_set_snapshot")]
    internal static partial void ReadOptionsSetSnapshot(nint readOptions, nint snapshot);

    /// <summary>Keeps the pointer: the bytes must outlive every iterator made with the options.</summary>
    [LibraryImport(Library, EntryPoint = "rocksdb_readoptions_set_iterate_lower_bound")]
    internal static partial void ReadOptionsSetLowerBound(nint readOptions, byte* key, nuint length);

    /// <summary>Keeps the pointer: the bytes must outlive every iterator made with the options.</summary>
    [LibraryImport(Library, EntryPoint = "rocksdb_readoptions_set_iterate_upper_bound")]
    internal static partial void ReadOptionsSetUpperBound(nint readOptions, byte* key, nuint length);

    [LibraryImport(Library, EntryPoint = "rocksdb_readoptions_set_read_tier")]
    internal static partial void ReadOptionsSetReadTier(nint readOptions, int tier);

    [LibraryImport(Library, EntryPoint = "rocksdb_readoptions_set_fill_cache")]
    internal static partial void ReadOptionsSetFillCache(nint readOptions, byte value);

    [LibraryImport(Library, EntryPoint = "rocksdb_readoptions_set_background_purge_on_iterator_cleanup")]
    internal static partial void ReadOptionsSetBackgroundPurge(nint readOptions, byte value);

    [LibraryImport(Library, EntryPoint = "rocksdb_writeoptions_create")]
    internal static partial nint WriteOptionsCreate();

    [LibraryImport(Library, EntryPoint = "rocksdb_writeoptions_destroy")]
    internal static partial void WriteOptionsDestroy(nint writeOptions);

    [LibraryImport(Library, EntryPoint = "rocksdb_writeoptions_set_sync")]
    internal static partial void WriteOptionsSetSync(nint writeOptions, byte value);

    [LibraryImport(Library, EntryPoint = "rocksdb_flushoptions_create")]
    internal static partial nint FlushOptionsCreate();

    [LibraryImport(Library, EntryPoint = "rocksdb_flushoptions_destroy")]
    internal static partial void FlushOptionsDestroy(nint flushOptions);

    [LibraryImport(Library, EntryPoint = "rocksdb_flushoptions_set_wait")]
    internal static partial void FlushOptionsSetWait(nint flushOptions, byte value);

    [LibraryImport(Library, EntryPoint = "rocksdb_compactoptions_create")]
    internal static partial nint CompactOptionsCreate();

    [LibraryImport(Library, EntryPoint = "rocksdb_compactoptions_destroy")]
    internal static partial void CompactOptionsDestroy(nint compactOptions);

    [LibraryImport(Library, EntryPoint = "rocksdb_compactoptions_set_exclusive_manual_compaction")]
    internal static partial void CompactOptionsSetExclusive(nint compactOptions, byte value);

    [LibraryImport(Library, EntryPoint = "rocksdb_writeoptions_disable_WAL")]
    internal static partial void WriteOptionsSkipWal(nint options, int skips);

    [LibraryImport(Library, EntryPoint = "rocksdb_flushoptions_set_allow_write_stall")]
    internal static partial void FlushOptionsAllowStall(nint options, byte value);
}
