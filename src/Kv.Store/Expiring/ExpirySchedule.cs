// Owns when the sweeper reads which part of a region that is led here. The region's rows of aux are divided into short
// slices, each with the earliest time at which one of its keys is due. So a due key costs the read of one slice, and a
// live key a share of one slice's memory. Only the sweeper uses it, apart from the volatile flags.
// Invariants: the slices cover the region in order; a key's slice is due no later than the key, unless the key's
// removal is in flight or postponed.
using Kv.Base;
using Kv.Protocol;

namespace Kv.Store.Expiring;

/// <summary>The keys from its start up to the start of the next slice.</summary>
internal sealed class ExpirySlice(byte[] start)
{
    /// <summary>So many deletes are worth looking up each value of the slice.</summary>
    public const int DeletesMax = 32;

    public byte[] Start => start;

    /// <summary>In region time.</summary>
    public ulong Due { get; set; }

    /// <summary>The rows at its last read, plus the hints since then.</summary>
    public int RowCount { get; set; }

    /// <summary>The deletes since its values were last looked up, up to <see cref="DeletesMax"/>.</summary>
    public int DeleteCount { get; set; }

    /// <summary>Due keys that stay while the region sleeps.</summary>
    public int PostponedCount { get; set; }

    /// <summary>A key that has or had a lease. Its slice goes before those without one.</summary>
    public byte[]? LeaseKey { get; set; }
}

internal sealed class ExpirySchedule
{
    public const ulong Never = ulong.MaxValue;

    private const int SliceBytes = 136;

    private static readonly Comparer<ExpirySlice> ByStart =
        Comparer<ExpirySlice>.Create(static (one, other) => one.Start.SequenceCompareTo(other.Start));

    private static readonly Comparer<ExpirySlice> ByDue = Comparer<ExpirySlice>.Create(
        static (one, other) => one.Due == other.Due ? ByStart.Compare(one, other) : one.Due.CompareTo(other.Due));

    private readonly List<ExpirySlice> _slices = [];
    private readonly SortedSet<ExpirySlice> _withLease = new(ByDue);
    private readonly SortedSet<ExpirySlice> _withoutLease = new(ByDue);
    private volatile bool _isIncomplete;
    private volatile bool _isRemoving;
    private volatile bool _hasHadTtls;

    /// <summary>Begins with one slice that is due. Reading it divides it.</summary>
    public ExpirySchedule(RegionHandle region)
    {
        Region = region;
        Range = region.Descriptor;
        Insert(0, new ExpirySlice(Range.Start));
    }

    public RegionHandle Region { get; }

    /// <summary>The region when the schedule began.</summary>
    public RegionDescriptor Range { get; }

    /// <summary>A hint was dropped. Set by any thread.</summary>
    public bool IsIncomplete
    {
        get => _isIncomplete;
        set => _isIncomplete = value;
    }

    /// <summary>Until then, apply does not report deletes. Set by any thread.</summary>
    public bool HasHadTtls
    {
        get => _hasHadTtls;
        set => _hasHadTtls = value;
    }

    /// <summary>A removal is in flight. Cleared by the thread that gets its response.</summary>
    public bool IsRemoving
    {
        get => _isRemoving;
        set => _isRemoving = value;
    }

    /// <summary>Whether it is among the schedules that the sweeper visits in each turn.</summary>
    public bool IsQueued { get; set; }

    public ulong NextDue => Math.Min(_withLease.Min?.Due ?? Never, _withoutLease.Min?.Due ?? Never);

    /// <summary>An estimate.</summary>
    public long MemoryBytes { get; private set; }

    /// <summary>Of all slices.</summary>
    public int PostponedCount { get; private set; }

    /// <summary>The earliest time at which a postponed key was due.</summary>
    public ulong PostponedSince { get; private set; } = Never;

    /// <summary>Keys that were due up to this time are removed even if that wakes the region.</summary>
    public ulong ResumedAt { get; private set; }

    /// <summary>Returns the next slice to read; null = none is due.</summary>
    public ExpirySlice? FindDue(ulong now, bool needsLease)
    {
        ExpirySlice? first = needsLease ? _withLease.Min : _withoutLease.Min;
        return first?.Due <= now ? first : null;
    }

    public byte[] EndOf(ExpirySlice slice)
    {
        int next = IndexOf(slice) + 1;
        return next < _slices.Count ? _slices[next].Start : Range.End;
    }

    /// <summary>A slice that may have grown to several times <paramref name="rowsMax"/> becomes due at once.</summary>
    public void Add(ExpiryHint hint, int rowsMax)
    {
        if (!Range.Contains(hint.Key))
        {
            return;
        }

        int found = _slices.BinarySearch(new ExpirySlice(hint.Key), ByStart);
        int index = found >= 0 ? found : ~found - 1;
        if (hint.IsDelete)
        {
            AddDelete(index, hint);
            return;
        }

        ExpirySlice slice = _slices[index];
        slice.RowCount++;
        ulong due = slice.RowCount > 3 * rowsMax ? Math.Min(hint.Due, Region.RegionTime) : hint.Due;
        if (due < slice.Due || hint.IsLease)
        {
            Unlist(slice);
            slice.Due = Math.Min(slice.Due, due);
            slice.LeaseKey = hint.IsLease ? hint.Key : slice.LeaseKey;
            List(slice);
        }
    }

    /// <summary>Replaces the slice by what was read of it, and by its unread rest.</summary>
    public void Replace(ExpirySlice slice, SliceRead read, int rowsMax)
    {
        int index = IndexOf(slice);
        Unlist(slice);
        _slices[index] = read.Slice;
        List(read.Slice);
        PostponedSince = PostponedCount == 0 ? Never : Math.Min(PostponedSince, read.PostponedSince);
        if (read.RestStart is { } start)
        {
            Invariant.Require(start.SequenceCompareTo(slice.Start) > 0);
            bool hasLease = slice.LeaseKey?.SequenceCompareTo(start) >= 0;
            Insert(index + 1, new ExpirySlice(start)
            {
                Due = slice.Due,
                RowCount = rowsMax,
                DeleteCount = slice.DeleteCount,
                LeaseKey = hasLease ? slice.LeaseKey : null,
            });
        }
        else
        {
            MaybeJoinNext(index, rowsMax);
        }

        MaybeJoinNext(index - 1, rowsMax);
    }

    /// <summary>Makes the slices with postponed keys due.</summary>
    public void Resume(ulong now)
    {
        foreach (ExpirySlice slice in _slices.Where(static slice => slice.PostponedCount > 0))
        {
            Unlist(slice);
            slice.Due = Math.Min(slice.Due, now);
            slice.PostponedCount = 0;
            List(slice);
        }

        Invariant.Require(PostponedCount == 0);
        PostponedSince = Never;
        ResumedAt = now;
    }

    private void AddDelete(int index, ExpiryHint hint)
    {
        int count = hint.End is null ? 1 : ExpirySlice.DeletesMax;
        do
        {
            ExpirySlice slice = _slices[index++];
            slice.DeleteCount = Math.Min(slice.DeleteCount + count, ExpirySlice.DeletesMax);
            if (slice.DeleteCount == ExpirySlice.DeletesMax && hint.Due < slice.Due)
            {
                Unlist(slice);
                slice.Due = hint.Due;
                List(slice);
            }
        }
        while (hint.End is not null && index < _slices.Count && _slices[index].Start.SequenceCompareTo(hint.End) < 0);
    }

    private void MaybeJoinNext(int index, int rowsMax)
    {
        if (index < 0 || index + 1 >= _slices.Count)
        {
            return;
        }

        ExpirySlice slice = _slices[index];
        ExpirySlice next = _slices[index + 1];
        if (slice.RowCount + next.RowCount >= rowsMax)
        {
            return;
        }

        Unlist(slice);
        Unlist(next);
        _slices.RemoveAt(index + 1);
        slice.Due = Math.Min(slice.Due, next.Due);
        slice.RowCount += next.RowCount;
        slice.DeleteCount = Math.Max(slice.DeleteCount, next.DeleteCount);
        slice.PostponedCount += next.PostponedCount;
        slice.LeaseKey ??= next.LeaseKey;
        List(slice);
    }

    private int IndexOf(ExpirySlice slice)
    {
        int index = _slices.BinarySearch(slice, ByStart);
        Invariant.Require(index >= 0 && _slices[index] == slice);
        return index;
    }

    private void Insert(int index, ExpirySlice slice)
    {
        _slices.Insert(index, slice);
        List(slice);
    }

    /// <summary>Enters the slice in queue and sums. Then only its counts of rows and deletes may change.</summary>
    private void List(ExpirySlice slice)
    {
        Invariant.Require(QueueOf(slice).Add(slice));
        MemoryBytes += BytesOf(slice);
        PostponedCount += slice.PostponedCount;
    }

    private void Unlist(ExpirySlice slice)
    {
        Invariant.Require(QueueOf(slice).Remove(slice));
        MemoryBytes -= BytesOf(slice);
        PostponedCount -= slice.PostponedCount;
    }

    private SortedSet<ExpirySlice> QueueOf(ExpirySlice slice) => slice.LeaseKey is null ? _withoutLease : _withLease;

    private static int BytesOf(ExpirySlice slice) => SliceBytes + slice.Start.Length + (slice.LeaseKey?.Length ?? 0);
}
