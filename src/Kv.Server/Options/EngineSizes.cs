using Kv.Engine.RocksDb;

namespace Kv.Server.Options;

/// <summary>The engine's options for a store's volume and memory budget.</summary>
internal static class EngineSizes
{
    /// <summary>One memtable of data takes writes, one is flushed, and the other families share the third.</summary>
    public const int Memtables = 3;

    /// <summary>One flush and one compaction.</summary>
    public const int JobsMin = 2;

    private const long MemoryPerJob = 1L << 30;
    private const long VolumePerJob = 32L << 30;

    public static RocksDbEngineOptions For(ServerOptions options, string folder)
    {
        var defaults = new RocksDbEngineOptions { Folder = folder };
        long volume = options.VolumeBytes;
        long buffers = Math.Min(VolumeSizes.WriteBuffersBytes(volume), options.Memory.WriteBufferBytes);
        return defaults with
        {
            BlockCacheBytes = options.Memory.CacheBytes(options.RocksDbCacheBytes),
            DataWriteBufferBytes = Math.Clamp(volume / 256, 512 << 10, defaults.DataWriteBufferBytes),
            DataWriteBufferBytesMax = Math.Min(VolumeSizes.MemtableBytesMax(volume), buffers / Memtables),
            AuxWriteBufferBytes = Math.Clamp(volume / 128, 1 << 20, defaults.AuxWriteBufferBytes),
            MetaWriteBufferBytes = Math.Clamp(volume / 64, 1 << 20, defaults.MetaWriteBufferBytes),
            WriteBuffersBytesMax = buffers,
            WalBytesMax = VolumeSizes.WalBytes(volume),
            TableBytes = VolumeSizes.TableBytes(volume),
            NewTablesMax = VolumeSizes.NewTables(volume),
            ReclaimBytesMin = Math.Clamp(volume / 128, 1 << 20, defaults.ReclaimBytesMin),
            TuneInterval = TimeSpan.FromSeconds(1),
            BlobBytesMin = options.BlobBytesMin,
            MaySkipWal = options.MaySkipWal,
            BackgroundJobs = BackgroundJobs(Environment.ProcessorCount, options.Memory.Bytes, volume),
        };
    }

    /// <summary>Half of the cores. Each job needs buffers, and free space for the tables that it rewrites.</summary>
    public static int BackgroundJobs(int cores, long memoryBytes, long volumeBytes) =>
        (int)Math.Max(JobsMin, Math.Min(cores / 2, Math.Min(memoryBytes / MemoryPerJob, volumeBytes / VolumePerJob)));
}
