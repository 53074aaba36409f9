// Owns how much of a small volume the raft log, the engine's own files and the reserve may take, and how much stays
// free for them: defaults that follow the volume. What was set by hand stays as it is.
using Kv.Engine.RocksDb;
using Kv.Os;
using Kv.Protocol.Commands;
using Kv.Store;

namespace Kv.Server.Options;

/// <summary>Sizes that follow the volume of the data folder. From 32 GiB on they are what the settings say.</summary>
internal static class VolumeSizes
{
    private const long Mebi = 1L << 20;
    private const long Gibi = 1L << 30;

    /// <summary>The log gets smaller by whole segments, so it needs some of them.</summary>
    private const int SegmentsMin = 4;

    private const int CompactionTables = RocksDbEngineOptions.CompactionTables;

    /// <summary>Size of the smallest volume that the folder lies on; MaxValue = it cannot be told.</summary>
    public static long VolumeBytes(string dataFolder)
    {
        string folder = Path.GetFullPath(dataFolder);
        return new[] { folder, Path.Combine(folder, "engine"), Path.Combine(folder, "log") }.Min(TotalBytes);
    }

    /// <summary>Sizes for such a volume; those whose keys are <paramref name="given"/> were set by hand.</summary>
    public static ServerOptions Fit(ServerOptions options, long volumeBytes, IReadOnlySet<string> given)
    {
        StoreOptions store = options.Store;
        long Follow(string key, long now, long size) => given.Contains(key) ? now : Math.Min(now, size);

        long segment = Follow("log.segmentBytes", options.LogSegmentBytes, Math.Max(Mebi, volumeBytes / 64) & ~4095L);
        long target = Follow(
            "log.bytesTarget", store.LogBytesTarget, Math.Max(SegmentsMin * segment, volumeBytes / 16));
        long max = Follow("log.bytesMax", store.LogBytesMax, Math.Max(2 * target, volumeBytes / 8));
        long write = EntryCodec.WriteBytesMax(store.Limits);
        long proposals = Math.Max(write, volumeBytes / 16);
        long tight = (2 * segment) + WriteBuffersBytes(volumeBytes) + WalBytes(volumeBytes);
        int jobs = EngineSizes.BackgroundJobs(Environment.ProcessorCount, long.MaxValue, volumeBytes);
        int newTables = NewTables(volumeBytes);
        long furtherCompactions = (jobs - EngineSizes.JobsMin) * CompactionTables * TableBytes(volumeBytes);
        return options with
        {
            VolumeBytes = volumeBytes,
            LogSegmentBytes = (int)segment,
            Store = store with
            {
                LogBytesTarget = given.Contains("log.bytesTarget") ? target : Math.Min(target, max),
                LogBytesMax = given.Contains("log.bytesMax") ? max : Math.Max(max, SegmentsMin * segment),
                LogBytesKept = Follow("log.keptBytes", store.LogBytesKept, Math.Max(target, volumeBytes / 16)),
                LogWriteBytesMax = Math.Min(store.LogWriteBytesMax, Math.Max(8 * Mebi, volumeBytes / 32)),
                ProposalBytesMax = Follow("raft.proposalBytesMax", store.ProposalBytesMax, proposals),
                ProposalBytesPerRegionMax = Follow(
                    "raft.proposalBytesPerRegionMax", store.ProposalBytesPerRegionMax, proposals),
                DiskTightBytes = Math.Min(tight, volumeBytes / 4),
                DiskCompactionBytesMax = furtherCompactions + Math.Max(
                    CompactionTables * TableBytes(volumeBytes),
                    (newTables + RocksDbEngineOptions.Level0FilesMaxFor(newTables)) * MemtableBytesMax(volumeBytes)),
                DiskCrowdedBytes = store.DiskCrowdedBytes > 0
                    ? store.DiskCrowdedBytes
                    : Math.Min(50 * Gibi, volumeBytes / 20),
            },
        };
    }

    /// <summary>All memory tables of the engine: what a full store may still have to write.</summary>
    public static long WriteBuffersBytes(long volumeBytes) => Math.Max(
        Math.Clamp(volumeBytes / 32, 4 * Mebi, 64 * Mebi), EngineSizes.Memtables * MemtableBytesMax(volumeBytes));

    /// <summary>How far a memtable may grow: a compaction of level 0 needs free space for up to 128 of them.</summary>
    public static long MemtableBytesMax(long volumeBytes) => Math.Min(volumeBytes / 2_048, 64 * Mebi);

    /// <summary>One table file of the engine.</summary>
    public static long TableBytes(long volumeBytes) => Math.Clamp(volumeBytes / 64, 2 * Mebi, 32 * Mebi);

    /// <summary>
    /// Newest tables of the engine that may wait for a compaction, which takes all of them. The more it takes, the less
    /// often the lower levels are rewritten.
    /// </summary>
    public static int NewTables(long volumeBytes) =>
        volumeBytes < 2 * Gibi ? 16 : (int)Math.Clamp(volumeBytes / (2_816 * Mebi), 36, 96);

    /// <summary>The engine's write-ahead logs together.</summary>
    public static long WalBytes(long volumeBytes) => Math.Clamp(volumeBytes / 32, 4 * Mebi, 128 * Mebi);

    /// <summary>
    /// The file that is given back when there is no space at all: enough to open engine and log, which begins by
    /// writing what the write-ahead log holds into tables.
    /// </summary>
    public static long ReserveBytes(long volumeBytes) => Math.Min(volumeBytes / 16, 256 * Mebi);

    private static long TotalBytes(string path)
    {
        string? folder = path;
        while (folder is not null && !Directory.Exists(folder))
        {
            folder = Path.GetDirectoryName(folder);
        }

        try
        {
            long bytes = folder is null ? 0 : ThisSystem.Machine.SpaceOf(folder).TotalBytes;
            return bytes > 0 ? bytes : long.MaxValue;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return long.MaxValue;
        }
    }
}
