// Owns where in the engine the rows of a key range are, apart from meta (Key law).
using Kv.Engine;
using Kv.Protocol;

namespace Kv.Store.Meta;

/// <summary>[Start, End) of one family.</summary>
public readonly record struct RowRange(ColumnFamily Family, byte[] Start, byte[] End);

public static class RegionRows
{
    /// <summary>In the order of families and keys.</summary>
    public static RowRange[] Of(byte[] start, byte[] end) =>
    [
        new(ColumnFamily.Data, start, end),
        new(ColumnFamily.Aux, start, end),
        .. OutcomeKeys.Ranges(start, end).Select(static keys => new RowRange(ColumnFamily.Aux, keys.Start, keys.End)),
    ];

    /// <summary>Whether a table with this first and last key may hold rows of the region.</summary>
    public static bool Overlap(RegionDescriptor region, byte[] firstKey, byte[] lastKey) => Array.Exists(
        Of(region.Start, region.End),
        rows => firstKey.AsSpan().SequenceCompareTo(rows.End) < 0
            && lastKey.AsSpan().SequenceCompareTo(rows.Start) >= 0);

    public static void Delete(IEngineBatch batch, byte[] start, byte[] end)
    {
        foreach (RowRange rows in Of(start, end))
        {
            batch.DeleteRange(rows.Family, rows.Start, rows.End);
        }
    }
}
