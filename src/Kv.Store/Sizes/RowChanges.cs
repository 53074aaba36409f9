namespace Kv.Store.Sizes;

/// <summary>The sums of what was applied to a range. Puts and deletes are its writes.</summary>
internal readonly record struct RowChanges(long PutBytes, long Writes, long RangeDeletes);
