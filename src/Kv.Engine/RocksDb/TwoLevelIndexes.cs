// Owns the switch from whole indexes and filters to partitioned ones. A whole one makes a get a third cheaper while it
// stays in the cache, and costs a large read each time once it does not. The tuner's thread steps it.
namespace Kv.Engine.RocksDb;

internal sealed class TwoLevelIndexes(long cacheBytes)
{
    /// <summary>Indexes and filters take less than a tenth of the tables.</summary>
    private const int TableBytesPerIndexByte = 10;

    private static readonly ColumnFamily[] Families = [ColumnFamily.Data, ColumnFamily.Aux];

    /// <summary>A family that TableDrop has re-created has another name, and the options of the start.</summary>
    private readonly HashSet<string> _switchedFamilies = [];

    /// <summary>Tables that are never compacted again keep their whole indexes, which then still fit.</summary>
    private readonly long _wholeBytesMax = cacheBytes / 3;

    private long _measuredAtBytes;
    private bool _areTwoLevel;

    public void Step(DatabaseHandle.Use use)
    {
        _areTwoLevel = _areTwoLevel || AreIndexesLarge(use);
        if (!_areTwoLevel)
        {
            return;
        }

        foreach (ColumnFamily family in Families)
        {
            string name = use.Database.NameOf(family);
            if (!_switchedFamilies.Contains(name))
            {
                use.SetOptions(
                    family,
                    ("table_factory.index_type", "kTwoLevelIndexSearch"),
                    ("table_factory.partition_filters", 1));
                _switchedFamilies.Add(name);
            }
        }
    }

    private bool AreIndexesLarge(DatabaseHandle.Use use)
    {
        long tableBytes = 0;
        foreach (ColumnFamily family in Families)
        {
            tableBytes += use.Number("rocksdb.live-sst-files-size", family);
        }

        // A measurement visits every table, so it waits until they have grown by an eighth.
        if (tableBytes / TableBytesPerIndexByte <= _wholeBytesMax || tableBytes < _measuredAtBytes / 8 * 9)
        {
            return false;
        }

        _measuredAtBytes = tableBytes;
        long indexBytes = 0;
        foreach (ColumnFamily family in Families)
        {
            var sums = TableSums.Of(use, family);
            indexBytes += sums.Number("index block size") + sums.Number("filter block size");
        }

        return indexBytes > _wholeBytesMax;
    }
}
