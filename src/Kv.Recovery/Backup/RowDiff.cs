using Kv.Base;
using Kv.Client;

namespace Kv.Recovery.Backup;

/// <summary>One key in two streams of rows. On a side that lacks the key, its row is empty.</summary>
internal readonly record struct RowPair(KvViewRow Old, KvViewRow New)
{
    public ReadOnlyMemory<byte> Key => New.Key;
}

/// <summary>Compares two streams of rows that are both in key order. Memory: one row of each.</summary>
internal static class RowDiff
{
    /// <summary>Whether the key has neither a value nor a sequence.</summary>
    public static bool IsEmpty(KvViewRow row) => row.Value is null && row.Sequence is null;

    public static bool HaveSameValue(KvViewRow one, KvViewRow other) => one.Value is { } value
        ? other.Value is { } otherValue && value.Span.SequenceEqual(otherValue.Span)
        : other.Value is null;

    /// <summary>A copy of a key gets the rest of its TTL, so it never expires exactly with the original.</summary>
    public static bool ExpireTogether(KvViewRow one, KvViewRow other) => one.Expires is { } end
        ? other.Expires is { } otherEnd && (end - otherEnd).Duration() <= RestoreComparison.ClockRoom
        : other.Expires is null;

    /// <summary>Revisions do not count: a renewed TTL and a sequence change a row without a new revision.</summary>
    public static bool AreEqual(KvViewRow one, KvViewRow other) =>
        HaveSameValue(one, other) && one.Expires == other.Expires && one.Lease == other.Lease
        && one.Sequence == other.Sequence;

    /// <summary>Every key of either stream, in order.</summary>
    public static IAsyncEnumerable<RowPair> PairAsync(
        IAsyncEnumerable<KvViewRow> oldRows, IAsyncEnumerable<KvViewRow> newRows) =>
        MergeAsync(oldRows, newRows, static (old, now) =>
            new RowPair(old ?? new KvViewRow { Key = now!.Key }, now ?? new KvViewRow { Key = old!.Key }));

    /// <summary>The rows of a base as a differential leaves them: each of its rows replaces the base's whole.</summary>
    public static IAsyncEnumerable<KvViewRow> OverlayAsync(
        IAsyncEnumerable<KvViewRow> baseRows, IAsyncEnumerable<KvViewRow> changes) =>
        MergeAsync(baseRows, changes, static (old, changed) => changed ?? old!).Where(static row => !IsEmpty(row));

    /// <summary>Joins the rows of each key. That of a side without the key is null.</summary>
    private static async IAsyncEnumerable<T> MergeAsync<T>(
        IAsyncEnumerable<KvViewRow> leftRows, IAsyncEnumerable<KvViewRow> rightRows,
        Func<KvViewRow?, KvViewRow?, T> join)
    {
        await using IAsyncEnumerator<KvViewRow> left = leftRows.GetAsyncEnumerator();
        await using IAsyncEnumerator<KvViewRow> right = rightRows.GetAsyncEnumerator();
        bool hasLeft = await left.MoveNextAsync();
        bool hasRight = await right.MoveNextAsync();
        while (hasLeft || hasRight)
        {
            int order = hasLeft ? -1 : 1;
            if (hasLeft && hasRight)
            {
                order = KeyOrder.Instance.Compare(left.Current.Key, right.Current.Key);
            }

            yield return join(order <= 0 ? left.Current : null, order >= 0 ? right.Current : null);
            if (order <= 0)
            {
                hasLeft = await left.MoveNextAsync();
            }

            if (order >= 0)
            {
                hasRight = await right.MoveNextAsync();
            }
        }
    }
}
