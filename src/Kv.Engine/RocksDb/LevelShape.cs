// Owns the sizes of the data family's memtable and first levels, as a pure function of how much data it holds
// (decision 0027).
using System.Numerics;

namespace Kv.Engine.RocksDb;

/// <param name="MemtableBytes">The size at which a memtable is flushed to level 0.</param>
/// <param name="Level0Files">The number of files at which level 0 is compacted.</param>
/// <param name="Level0SlowdownFiles">The number of files in level 0 at which RocksDB itself delays writes.</param>
/// <param name="BaseLevelBytes">The largest target size of the level that level 0 is compacted into.</param>
internal readonly record struct LevelShape(
    long MemtableBytes, int Level0Files, int Level0SlowdownFiles, long BaseLevelBytes)
{
    private const int Level0FilesMin = 8;
    private const int BaseLevelTablesMin = 4;

    /// <summary>
    /// Small memtables keep inserts in the processor's caches. But each compaction of level 0 rewrites the level below,
    /// so level 0 grows with the data: first by larger memtables, then by more files.
    /// </summary>
    public static LevelShape For(RocksDbEngineOptions options, long dataBytes)
    {
        long level0Bytes = (long)BitOperations.RoundUpToPowerOf2((ulong)dataBytes);
        long memtable = Math.Max(
            options.DataWriteBufferBytes, Math.Min(level0Bytes / Level0FilesMin, options.DataWriteBufferBytesMax));
        int filesMax = Math.Min(RocksDbEngineOptions.Level0FilesMaxFor(options.NewTablesMax), options.NewTablesMax / 2);
        int files = (int)Math.Max(Level0FilesMin, Math.Min(level0Bytes / memtable, filesMax));
        return new LevelShape(
            memtable,
            files,
            Level0SlowdownFiles: options.NewTablesMax - 2,
            BaseLevelBytes: Math.Max(BaseLevelTablesMin * options.TableBytes, files * memtable));
    }
}
