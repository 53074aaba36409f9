// Owns what a commit expects in its ranges. A row that the transaction has only read is compared by the rescan, and
// gets no intent of its own. A row with a TTL gets one, since only held keys do not expire (Range law).
using Google.Protobuf;
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;

namespace Kv.Client.Core;

internal sealed class CheckedRanges
{
    private readonly Mutation[] _ranges;
    private readonly KeyRanges _joined = new();
    private readonly SortedSet<ReadOnlyMemory<byte>> _checked = new(KeyOrder.Instance);

    /// <param name="mutations">Of the transaction.</param>
    /// <param name="expiring">Rows that are known to have a TTL.</param>
    public CheckedRanges(IReadOnlyList<Mutation> mutations, IEnumerable<ByteString> expiring)
    {
        _ranges = [.. mutations.Where(static one => one.Kind == MutationKind.CheckRange)];
        Array.ForEach(_ranges, range => _joined.Add(KeyRanges.Close(range.Key.Span, range.EndKey.Span)));
        foreach (IGrouping<ByteString, Mutation> key in mutations
            .Where(one => one.Kind != MutationKind.CheckRange && _joined.Contains(one.Key))
            .GroupBy(static one => one.Key))
        {
            if (key.Any(static one => one.Kind == MutationKind.Check))
            {
                _checked.Add(key.Key.Memory);
            }

            if (key.ToArray() is [var only] && IsRevisionCheck(only))
            {
                Rows.Add(key.Key, only.Expected.Revision);
            }
        }

        Hold(expiring);
    }

    public IReadOnlyList<KeyInterval> All => _joined.All;

    /// <summary>The rows that only the rescan compares, with their revisions.</summary>
    public Dictionary<ByteString, ulong> Rows { get; } = [];

    public static KvInvalidRequestException? Check(Mutation range, Limits limits) =>
        range is { Expected: null, Value.IsEmpty: true, Number: 0, TtlMs: 0 }
            ? RequestChecks.Range(range.Key.Memory, range.EndKey.Memory, limits)
            : new KvInvalidRequestException("mutations", "mutations: a range check takes only key and end_key");

    public KvInvalidRequestException? CheckSize() =>
        ScanLimits.Check(All.Count, Rows.Count, Rows.Keys.Sum(static key => (long)key.Length));

    /// <summary>From the next attempt on, these rows get an intent.</summary>
    public void Hold(IEnumerable<ByteString> keys)
    {
        foreach (ByteString key in keys)
        {
            Rows.Remove(key);
        }
    }

    public bool IsChecked(ByteString key) => _checked.Contains(key.Memory);

    /// <summary>The most rows and bytes that a page of the range has if nothing has changed.</summary>
    public (int Count, long Bytes) SizeOf(KeyInterval range)
    {
        SortedSet<ReadOnlyMemory<byte>> keys = _checked.GetViewBetween(range.Start.Memory, range.End.Memory);
        return (keys.Count, keys.Sum(static key => key.Length + 1L));
    }

    /// <summary>The key by which the caller knows the range of a row that it has not checked.</summary>
    public ByteString NameOf(ByteString row) =>
        _ranges.First(range => new KeyInterval(range.Key, range.EndKey).Contains(row)).Key;

    private static bool IsRevisionCheck(Mutation mutation) => mutation is
    {
        Kind: MutationKind.Check, Expected.Revision: > 0, Value.IsEmpty: true, EndKey.IsEmpty: true, Number: 0,
        TtlMs: 0,
    };
}
