using Kv.Engine.RocksDb;

namespace Kv.Server.Options;

/// <summary>The engine's options for a store's volume and memory budget.</summary>
internal static class EngineSizes
{
    /// <summary>One memtable of data takes writes, one is flushed, and the other families share the third.</summary>
    public const int Memtables = 3;

    public static RocksDbEngineOptions For(ServerOptions options, string folder)
    {
        var defaults = new RocksDbEngineOptions { Folder = folder };
        long volume = options.VolumeBytes;
        long buffers = Math.Min(VolumeSizes.WriteBuffersBytes(volume), options.Memory.WriteBufferBytes);
        return defaults with
        {
            BlockCacheBytes = options.Memory.CacheBytes(options.RocksDbCacheBytes),
            DataWriteBufferBytes = Math.Clamp(volume / 128, 1 << 20, defaults.DataWriteBufferBytes),
            DataWriteBufferBytesMax = Math.Min(VolumeSizes.MemtableBytesMax(volume), buffers / Memtables),
            AuxWriteBufferBytes = Math.Clamp(volume / 128, 1 << 20, defaults.AuxWriteBufferBytes),
            MetaWriteBufferBytes = Math.Clamp(volume / 64, 1 << 20, defaults.MetaWriteBufferBytes),
            WriteBuffersBytesMax = buffers,
            WalBytesMax = VolumeSizes.WalBytes(volume),
            TableBytes = VolumeSizes.TableBytes(volume),
            NewTablesMax = VolumeSizes.NewTables(volume),
            ReclaimBytesMin = Math.Clamp(volume / 128, 1 << 20, defaults.ReclaimBytesMin),
            TuneInterval = TimeSpan.FromSeconds(1),
        };
    }
}
