// Owns the option that has level 0 of aux compacted after every flush. The tuner's thread uses it.
namespace Kv.Engine.RocksDb;

internal sealed class AuxLevels(int usualLevel0Files)
{
    /// <summary>
    /// The name of the family whose trigger is lowered; null = none. A family that TableDrop has re-created has another
    /// name, and the usual trigger.
    /// </summary>
    private string? _smallFamily;

    /// <inheritdoc cref="CompactionFacts.AuxBytes"/>
    public long? Measure(DatabaseHandle.Use use) =>
        use.Number("rocksdb.num-files-at-level0", ColumnFamily.Aux) == 0 && _smallFamily is null
            ? null
            : use.Number("rocksdb.live-sst-files-size", ColumnFamily.Aux);

    public void Apply(DatabaseHandle.Use use, bool isSmall)
    {
        string? smallFamily = isSmall ? use.Database.NameOf(ColumnFamily.Aux) : null;
        if (smallFamily != _smallFamily)
        {
            use.SetOptions(ColumnFamily.Aux, ("level0_file_num_compaction_trigger", isSmall ? 1 : usualLevel0Files));
            _smallFamily = smallFamily;
        }
    }
}
