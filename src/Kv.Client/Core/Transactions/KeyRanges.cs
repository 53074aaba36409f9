using Google.Protobuf;
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.Watching;

namespace Kv.Client.Core;

/// <summary>Key ranges in rising order, joined where they overlap or touch. Every range has both bounds.</summary>
internal sealed class KeyRanges
{
    private static readonly ByteString FirstKey = ByteString.CopyFrom(0);
    private static readonly ByteString AfterLastKey =
        ByteString.CopyFrom([.. Enumerable.Repeat((byte)0xFF, Limits.KeyBytesCeiling + 1)]);

    private static readonly Comparer<KeyInterval> ByStart =
        Comparer<KeyInterval>.Create(static (one, other) => one.Start.Span.SequenceCompareTo(other.Start.Span));

    private readonly List<KeyInterval> _ranges = [];

    public IReadOnlyList<KeyInterval> All => _ranges;

    /// <summary>The same keys, between a start that is a valid key and an end that is not empty.</summary>
    public static KeyInterval Close(ReadOnlySpan<byte> start, ReadOnlySpan<byte> end)
    {
        ByteString first = start.IsEmpty ? FirstKey
            : start.Length <= Limits.KeyBytesCeiling ? ByteString.CopyFrom(start)
            : KeyOrder.PrefixEnd(start[..Limits.KeyBytesCeiling]) is { } next ? ByteString.CopyFrom(next)
            : AfterLastKey;
        return new KeyInterval(first, end.IsEmpty ? AfterLastKey : ByteString.CopyFrom(end));
    }

    /// <summary>
    /// The end as a caller would give it: empty for the one that <see cref="Close"/> has made of that.
    /// </summary>
    public static ByteString OpenEnd(ByteString end) => end == AfterLastKey ? ByteString.Empty : end;

    public bool Contains(ByteString key)
    {
        int place = _ranges.BinarySearch(new KeyInterval(key, key), ByStart);
        return place >= 0 || (~place > 0 && _ranges[~place - 1].Contains(key));
    }

    /// <summary>How many ranges there would be with this one.</summary>
    public int CountWith(KeyInterval added) => _ranges.Count(range => !Meet(range, added)) + 1;

    /// <summary>Takes a range of <see cref="Close"/>, which may be empty.</summary>
    public void Add(KeyInterval added)
    {
        if (added.IsEmpty)
        {
            return;
        }

        List<KeyInterval> met = _ranges.FindAll(range => Meet(range, added));
        _ranges.RemoveAll(met.Contains);
        ByteString start = met is [var first, ..] && IsBelow(first.Start, added.Start) ? first.Start : added.Start;
        ByteString end = met is [.., var last] && IsBelow(added.End, last.End) ? last.End : added.End;
        _ranges.Insert(_ranges.FindLastIndex(range => IsBelow(range.Start, start)) + 1, new KeyInterval(start, end));
    }

    private static bool Meet(KeyInterval one, KeyInterval other) =>
        !IsBelow(one.End, other.Start) && !IsBelow(other.End, one.Start);

    private static bool IsBelow(ByteString key, ByteString other) => key.Span.SequenceCompareTo(other.Span) < 0;
}
