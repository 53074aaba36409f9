// Owns what readers know of a region's holds. Immutable: apply replaces it after a batch is in the engine, and before
// anything of the batch is answered (Verdict law). Whoever reads takes it first and his view of the engine then: a
// value that the view does not have yet is then still held. Who reads several keys sees the same one again after that.
// Before a batch is written, apply adds its intents as Next, so that no view has an intent that readers do not know.
using Kv.Protocol.Commands;

namespace Kv.Store.Transactions;

/// <summary>The marked keys of a region at one moment.</summary>
internal sealed class HoldSet(byte[][] keys, KeyMarks[] marks, params RangeIntent[] ranges)
{
    /// <summary>The set after the batch that is being written; null = none is. Its intents block readers too.</summary>
    public HoldSet? Next { get; private init; }

    public int Count => keys.Length;

    public bool HasStaged => Array.Exists(marks, static one => one.HasStaged);

    public IEnumerable<(byte[] Key, KeyMarks Marks)> All => keys.Zip(marks);

    public IReadOnlyList<RangeIntent> Ranges => ranges;

    /// <summary>The hold that keeps others from reading the key; null = they may.</summary>
    public Hold? Blocking(ReadOnlySpan<byte> key) => Find(key)?.Blocking ?? Next?.Blocking(key);

    public HoldSet WithNext(HoldSet next) => new(keys, marks, ranges) { Next = next };

    public KeyMarks? Find(ReadOnlySpan<byte> key)
    {
        int place = PlaceOf(key);
        return place < keys.Length && key.SequenceEqual(keys[place]) ? marks[place] : null;
    }

    /// <summary>The marked keys of [start, end).</summary>
    public IEnumerable<(byte[] Key, KeyMarks Marks)> Between(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end)
    {
        int first = PlaceOf(start);
        return Enumerable.Range(first, Math.Max(0, PlaceOf(end) - first)).Select(at => (keys[at], marks[at]));
    }

    /// <summary>
    /// The first key of [start, end) that only its holder may read, or the last one; null = there is none, besides
    /// those of <paramref name="reader"/>.
    /// </summary>
    public (byte[] Key, Hold Hold)? FirstBlocked(byte[] start, byte[] end, bool reverse, TransactionIdentity? reader)
    {
        (byte[] Key, Hold Hold)? present = FirstOwnBlocked(start, end, reverse, reader);
        (byte[] Key, Hold Hold)? coming = Next?.FirstOwnBlocked(start, end, reverse, reader);
        if (present is null || coming is null)
        {
            return present ?? coming;
        }

        int order = coming.Value.Key.AsSpan().SequenceCompareTo(present.Value.Key);
        bool isComingFirst = reverse ? order > 0 : order < 0;
        return isComingFirst ? coming : present;
    }

    private (byte[] Key, Hold Hold)? FirstOwnBlocked(
        byte[] start, byte[] end, bool reverse, TransactionIdentity? reader)
    {
        int first = PlaceOf(start);
        int behind = PlaceOf(end);
        for (int i = 0; i < behind - first; i++)
        {
            int place = reverse ? behind - 1 - i : first + i;
            if (marks[place].Blocking is { } hold && hold.Transaction != reader)
            {
                return (keys[place], hold);
            }
        }

        return null;
    }

    /// <summary>Place of the first key that is not below.</summary>
    private int PlaceOf(ReadOnlySpan<byte> key)
    {
        int low = 0;
        int high = keys.Length;
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            if (keys[middle].AsSpan().SequenceCompareTo(key) < 0)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return low;
    }
}
