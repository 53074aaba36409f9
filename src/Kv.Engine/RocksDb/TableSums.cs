// Owns the reading of the properties that RocksDB sums up over all tables of a family.
using System.Globalization;

namespace Kv.Engine.RocksDb;

internal sealed class TableSums(string[] properties)
{
    public static TableSums Of(DatabaseHandle.Use use, ColumnFamily family) =>
        new(use.Property(family, "rocksdb.aggregated-table-properties").Split("; "));

    /// <summary>The first property whose name begins so; 0 = there is none.</summary>
    public long Number(string name) =>
        Array.Find(properties, one => one.StartsWith(name, StringComparison.Ordinal)) is { } property
            ? long.Parse(property.AsSpan(property.LastIndexOf('=') + 1), CultureInfo.InvariantCulture)
            : 0;
}
