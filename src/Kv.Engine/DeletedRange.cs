namespace Kv.Engine;

/// <summary>[Start, End) of one family, in which rows have been deleted.</summary>
/// <remarks>
/// With <c>DeadBytes</c>, a search has found the range worth a compaction. Without, all of its rows are deleted, and it
/// is compacted if it is large.
/// </remarks>
internal readonly record struct DeletedRange(ColumnFamily Family, byte[] Start, byte[] End, long? DeadBytes = null);
