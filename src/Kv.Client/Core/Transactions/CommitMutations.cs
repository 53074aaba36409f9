// Owns what one commit sends, by rising keys, and how it is cut into the calls of single regions. Invariant: the ranges
// do not overlap, so at most one crosses the end of a region.
using Google.Protobuf;
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Commands;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;

namespace Kv.Client.Core;

/// <summary>The mutations of a commit that begin in one region.</summary>
internal readonly record struct CommitPart(CachedRegion Region, int First, int Count);

internal sealed class CommitMutations(IReadOnlyList<Mutation> given)
{
    private const int MutationOverheadBytes = 16;

    /// <summary>Joining more ranges than this would take too long.</summary>
    private const int UnjoinedRangesMax = 10 * Limits.TransactionRangesMax;

    private readonly Mutation[] _given = [.. Sorted(given)];

    // With ranges: the mutations of an attempt, and behind them the rests of the calls that were cut.
    private List<Mutation>? _cut;
    private int _bytesMax = CommitOperation.BytesMax;

    /// <summary>Null = it checks no range. Valid after <see cref="Check"/>.</summary>
    public CheckedRanges? Ranges { get; private set; }

    /// <summary>Of the attempt, before any call is cut.</summary>
    public int Count { get; private set; } = given.Count;

    public IReadOnlyList<Mutation> Given => _given;

    public int GivenCount => _given.Length;

    /// <summary>The same for all copies of a transaction, whatever their regions (Once law).</summary>
    public ByteString LastKey => _given[^1].Key switch
    {
        // The start of a range need not be a valid key.
        { IsEmpty: true } => ByteString.CopyFrom(0),
        { Length: > Limits.KeyBytesCeiling } start => ByteString.CopyFrom(start.Span[..Limits.KeyBytesCeiling]),
        var key => key,
    };

    /// <summary>With conditions alone there is no effect to be in doubt about.</summary>
    public bool IsReadOnly => _given.All(static one => one.Kind is MutationKind.Check or MutationKind.CheckRange);

    public Mutation this[int place] => _cut is null ? _given[place] : _cut[place];

    /// <param name="limits">The client's.</param>
    /// <param name="expiring">Rows of its ranges that are known to have a TTL.</param>
    public KvInvalidRequestException? Check(Limits limits, IEnumerable<ByteString> expiring)
    {
        _bytesMax = Math.Max(CommitOperation.BytesMax, limits.LargestPutBytes);
        bool hasRange = false;
        foreach (Mutation mutation in _given)
        {
            bool isRange = mutation.Kind == MutationKind.CheckRange;
            if ((isRange ? CheckedRanges.Check(mutation, limits) : RequestChecks.Mutation(mutation, limits)) is { } bad)
            {
                return bad;
            }

            hasRange |= isRange;
        }

        if (!hasRange)
        {
            return CheckSize();
        }

        if (_given.Count(static one => one.Kind == MutationKind.CheckRange) is var count and > UnjoinedRangesMax)
        {
            return ScanLimits.Check(count, rowCount: 0, bytes: 0);
        }

        Ranges = new CheckedRanges(_given, expiring);
        BeginAttempt();
        return Ranges.CheckSize() ?? CheckSize();
    }

    /// <summary>The limits of the keys that are held, which are more once a row turns out to have a TTL.</summary>
    public KvInvalidRequestException? CheckSize()
    {
        long bytes = 0;
        int keys = 0;
        ByteString? last = null;
        for (int i = 0; i < Count; i++)
        {
            if (this[i].Kind != MutationKind.CheckRange)
            {
                keys += this[i].Key != last ? 1 : 0;
                bytes += this[i].Key.Length + this[i].Value.Length;
                last = this[i].Key;
            }
        }

        string note = Ranges is null ? "" : "; rows of ranges count if they have a TTL or a check by value";
        string? exceeded = keys > CommitOperation.KeysMax ? $"{keys} keys, the limit is {CommitOperation.KeysMax}"
            : bytes > _bytesMax ? $"{bytes} key and value bytes, the limit is {_bytesMax}"
            : null;
        return exceeded is null ? null : new KvInvalidRequestException("transaction", $"transaction: {exceeded}{note}");
    }

    /// <summary>Makes the ranges whole again.</summary>
    public void BeginAttempt()
    {
        if (Ranges is not null)
        {
            IEnumerable<Mutation> held =
                _given.Where(one => one.Kind != MutationKind.CheckRange && !Ranges.Rows.ContainsKey(one.Key));
            _cut = [.. Sorted(Ranges.All.Select(NewRange).Concat(held))];
            Count = _cut.Count;
        }
    }

    public CommitFacts ToFacts() => new(
        Writes: !IsReadOnly, RangeCount: Ranges is null ? 0 : Math.Max(1, Ranges.All.Count), IsSentAsChecks: true,
        MutationCount: GivenCount, EndsWithRange: _given[^1].Kind == MutationKind.CheckRange);

    /// <summary>Empty unless they are several, all known, and few enough for a parallel commit.</summary>
    public List<CommitPart> FindParts(RegionCache cache)
    {
        List<CommitPart> parts = [];
        for (int first = 0; first < Count; first += parts[^1].Count)
        {
            if (parts.Count == StagedHolds.CountMax || cache.Find(this[first].Key.Span) is not { } region)
            {
                return [];
            }

            parts.Add(new CommitPart(region, first, FirstBehind(region, first, Count) - first));
        }

        return parts.Count > 1 ? parts : [];
    }

    /// <summary>
    /// Returns the place of the Decide's first mutation. A Decide has its ranges last, and after a rescan nothing.
    /// </summary>
    public int Arrange(CommitPath path, CachedRegion last)
    {
        if (Ranges is null)
        {
            return Array.FindIndex(_given, one => last.Contains(one.Key.Span));
        }

        if (path != CommitPath.OneRegion)
        {
            return Count;
        }

        _cut = [.. _given.Where(static one => one.Kind != MutationKind.CheckRange), .. Ranges.All.Select(NewRange)];
        Count = _cut.Count;
        return 0;
    }

    /// <summary>Whether the region has all keys and ranges. Ranges that are all empty lie in none.</summary>
    public bool LiesIn(CachedRegion region) => region.Contains(_given[0].Key.Span)
        && region.IsBelowEnd(_given[^1].Key.Span)
        && Ranges is not { All: [] }
        && (Ranges is null || region.End.IsEmpty || Ranges.All[^1].End.Span.SequenceCompareTo(region.End.Span) <= 0);

    /// <summary>Whether the region, which has the call's first key, has all of them.</summary>
    public bool Fits(RegionCall call, CachedRegion region) => call.MutationCount == 0
        || (region.IsBelowEnd(this[call.First + call.MutationCount - 1].Key.Span) && FindCrossing(call, region) < 0);

    /// <summary>Leaves the call what lies in the region, and returns the place and count of the rest.</summary>
    public (int First, int Count) Cut(RegionCall call, CachedRegion region)
    {
        int end = call.First + call.MutationCount;
        int cut = FirstBehind(region, call.First, end);
        (int First, int Count) rest = (cut, end - cut);
        if (FindCrossing(call, region) is var crossing and >= 0)
        {
            Mutation range = _cut![crossing];
            var bound = ByteString.CopyFrom(region.End.Span);
            _cut[crossing] = NewRange(new KeyInterval(range.Key, bound));
            rest = (_cut.Count, end - cut + 1);
            _cut.AddRange([NewRange(new KeyInterval(bound, range.EndKey)), .. _cut[cut..end]]);
        }

        call.CutTo(cut - call.First, CostOf(call.First, cut - call.First));
        Invariant.Require(rest.Count > 0 && Fits(call, region));
        return rest;
    }

    public IEnumerable<Mutation> Of(RegionCall call)
    {
        for (int i = 0; i < call.MutationCount; i++)
        {
            yield return this[call.First + i];
        }
    }

    /// <summary>Covers the call's keys and ranges.</summary>
    public KeySpan SpanOf(RegionCall call)
    {
        var end = ByteString.CopyFrom([.. this[call.First + call.MutationCount - 1].Key.Span, 0]);
        Mutation? range = Ranges is null ? null : Of(call).LastOrDefault(static one => !one.EndKey.IsEmpty);
        return new KeySpan
        {
            StartKey = this[call.First].Key,
            EndKey = range?.EndKey.Span.SequenceCompareTo(end.Span) > 0 ? range.EndKey : end,
        };
    }

    /// <summary>The spans of the calls, with one for all parts of a range: it may cover many regions.</summary>
    public List<KeySpan> SpansOf(List<RegionCall> calls)
    {
        var spans = new List<KeySpan>();
        List<KeySpan> parts = calls.ConvertAll(SpanOf);
        parts.Sort(static (one, other) => one.StartKey.Span.SequenceCompareTo(other.StartKey.Span));
        foreach (KeySpan span in parts)
        {
            if (spans is [.., var last] && last.EndKey == span.StartKey)
            {
                last.EndKey = span.EndKey;
            }
            else
            {
                spans.Add(span);
            }
        }

        return spans;
    }

    public int CostOf(int first, int count)
    {
        int bytes = 0;
        for (int i = first; i < first + count; i++)
        {
            bytes += this[i].Key.Length + this[i].Value.Length + this[i].EndKey.Length + MutationOverheadBytes;
        }

        return bytes;
    }

    private static IEnumerable<Mutation> Sorted(IEnumerable<Mutation> mutations) =>
        mutations.OrderBy(static one => one.Key.Memory, KeyOrder.Instance);

    private static Mutation NewRange(KeyInterval range) =>
        new() { Kind = MutationKind.CheckRange, Key = range.Start, EndKey = range.End };

    private int FirstBehind(CachedRegion region, int first, int end) =>
        RegionOperation.FirstBehind(region, first, end, place => this[place].Key.Memory);

    /// <summary>The place of the call's range that begins in the region and ends beyond it; -1 = none does.</summary>
    private int FindCrossing(RegionCall call, CachedRegion region) => _cut is null || region.End.IsEmpty
        ? -1
        : _cut.FindIndex(call.First, call.MutationCount, one => one.Kind == MutationKind.CheckRange
            && region.IsBelowEnd(one.Key.Span) && one.EndKey.Span.SequenceCompareTo(region.End.Span) > 0);
}
