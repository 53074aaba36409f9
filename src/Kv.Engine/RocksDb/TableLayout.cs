// Owns how the blocks of a table compress the prefixes that their keys share.

namespace Kv.Engine.RocksDb;

internal sealed record TableLayout(int BlockBytes, int RowsPerWholeKey, int IndexEntriesPerWholeKey)
{
    /// <summary>A get walks from the last whole key of a block to its own, a cache miss for each row.</summary>
    public static TableLayout Default { get; } = new(8 * 1024, 4, 1);

    /// <summary>
    /// With the default, long keys with a common prefix make an index that is as large as all keys together. RocksDB
    /// keeps it in memory. This layout makes gets slower.
    /// </summary>
    public static TableLayout ForLongKeys { get; } = new(16 * 1024, 32, 16);
}
