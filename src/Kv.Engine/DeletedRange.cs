namespace Kv.Engine;

/// <summary>[Start, End) of one family, deleted by a batch that is written.</summary>
/// <remarks>A range that <c>IsMeasured</c> is compacted whatever its size.</remarks>
internal readonly record struct DeletedRange(ColumnFamily Family, byte[] Start, byte[] End, bool IsMeasured = false);
