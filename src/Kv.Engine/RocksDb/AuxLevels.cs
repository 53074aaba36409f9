// Owns when level 0 of aux is compacted. Each resolved intent leaves a tombstone there, which the key's next write has
// to read from a table. So aux is compacted after every flush while that is cheap. The tuner's thread steps it.
namespace Kv.Engine.RocksDb;

internal sealed class AuxLevels(int usualLevel0Files)
{
    private const long SmallBytesMax = 2 << 20;

    /// <summary>
    /// The name of the family whose trigger is lowered; null = none. A family that TableDrop has re-created has another
    /// name, and the usual trigger.
    /// </summary>
    private string? _smallFamily;

    public void Step(DatabaseHandle.Use use)
    {
        if (use.Number("rocksdb.num-files-at-level0", ColumnFamily.Aux) == 0 && _smallFamily is null)
        {
            return;
        }

        bool isSmall = use.Number("rocksdb.live-sst-files-size", ColumnFamily.Aux) <= SmallBytesMax;
        string? smallFamily = isSmall ? use.Database.NameOf(ColumnFamily.Aux) : null;
        if (smallFamily != _smallFamily)
        {
            use.SetOptions(ColumnFamily.Aux, ("level0_file_num_compaction_trigger", isSmall ? 1 : usualLevel0Files));
            _smallFamily = smallFamily;
        }
    }
}
