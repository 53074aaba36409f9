// Owns the arithmetic of gaps: key ranges without a live key.
// Invariants: the gaps of a list are sorted, and neither overlap nor touch; a list that was published never changes.
using Kv.Base;

namespace Kv.Engine.Shortcuts;

/// <summary>[Start, End) has no live key.</summary>
/// <param name="Start">The first key of the gap.</param>
/// <param name="End">The first key after the gap.</param>
/// <param name="FoundAtStep">The step of <see cref="KnownGaps"/> in which the gap was found.</param>
/// <param name="PutCount">The puts that have split or shortened the gap since then.</param>
internal sealed record Gap(byte[] Start, byte[] End, long FoundAtStep, int PutCount = 0);

internal sealed class GapList(List<Gap> gaps)
{
    /// <summary>Later puts keep only one side, or a range that fills again would get a gap for each row.</summary>
    private const int SplitsMax = 8;

    /// <summary>After so many puts, a gap has cost its writers more than it costs a scan to find it again.</summary>
    private const int PutsMax = 1_024;

    public static GapList Empty { get; } = new([]);

    public int Count => gaps.Count;

    public long KeyBytes => gaps.Sum(static gap => (long)gap.Start.Length + gap.End.Length);

    public Gap this[int index] => gaps[index];

    public GapList Copy() => new([.. gaps]);

    public GapList FoundSince(long step) => new(gaps.FindAll(gap => gap.FoundAtStep >= step));

    public GapList NewerHalf() => new(
    [
        .. gaps.OrderByDescending(static gap => gap.FoundAtStep).Take(Count / 2)
            .OrderBy(static gap => gap.Start, KeyOrder.Instance),
    ]);

    /// <summary>Counts the gaps that start at the key or before it.</summary>
    public int CountUpTo(ReadOnlySpan<byte> key)
    {
        int low = 0;
        int high = gaps.Count;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (key.SequenceCompareTo(gaps[middle].Start) < 0)
            {
                high = middle;
            }
            else
            {
                low = middle + 1;
            }
        }

        return low;
    }

    public bool Contains(ReadOnlySpan<byte> key) => IndexOf(key) >= 0;

    /// <summary>Joins the gap with those that it overlaps or touches.</summary>
    public void Add(Gap gap)
    {
        Invariant.Require(gap.Start.SequenceCompareTo(gap.End) < 0);
        int first = CountUpTo(gap.Start);
        int end = CountUpTo(gap.End);
        if (first > 0 && gaps[first - 1].End.SequenceCompareTo(gap.Start) >= 0)
        {
            first--;
            gap = gap with { Start = gaps[first].Start };
        }

        if (end > first)
        {
            gap = gap with { End = KeyBounds.Greater(gap.End, gaps[end - 1].End) };
        }

        gaps.RemoveRange(first, end - first);
        gaps.Insert(first, gap);
    }

    /// <summary>Afterwards no gap contains the key.</summary>
    public void Exclude(ReadOnlySpan<byte> key)
    {
        int index = IndexOf(key);
        if (index < 0)
        {
            return;
        }

        Gap gap = gaps[index];
        gaps.RemoveAt(index);
        if (gap.PutCount >= PutsMax)
        {
            return;
        }

        bool keepsBoth = gap.PutCount < SplitsMax;
        bool isLowerWider = key.CommonPrefixLength(gap.Start) <= key.CommonPrefixLength(gap.End);
        if (keepsBoth || !isLowerWider)
        {
            InsertUnlessEmpty(index, gap with { Start = [.. key, 0], PutCount = gap.PutCount + 1 });
        }

        if (keepsBoth || isLowerWider)
        {
            InsertUnlessEmpty(index, gap with { End = key.ToArray(), PutCount = gap.PutCount + 1 });
        }
    }

    private int IndexOf(ReadOnlySpan<byte> key)
    {
        int index = CountUpTo(key) - 1;
        return index >= 0 && key.SequenceCompareTo(gaps[index].End) < 0 ? index : -1;
    }

    private void InsertUnlessEmpty(int index, Gap gap)
    {
        if (gap.Start.SequenceCompareTo(gap.End) < 0)
        {
            gaps.Insert(index, gap);
        }
    }
}
