// Owns one scan of a transaction: the pages that it needs, and their rows merged with the transaction's own writes. It
// sends nothing itself. Invariant: Stored has exactly the store's rows of Protected.
using Google.Protobuf;
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;

namespace Kv.Client.Core;

internal sealed class TransactionScan : IScanResult
{
    private readonly ScanShape _shape;
    private readonly Queue<IGrouping<ByteString, Mutation>> _written;
    private readonly List<(ByteString Key, KeyValue? Stored, IEnumerable<Mutation>? Writes)> _found = [];
    private ScanPageOperation? _page;
    private long _bytes;

    /// <param name="shape">What to scan.</param>
    /// <param name="writes">All that the transaction has written so far.</param>
    public TransactionScan(ScanShape shape, IEnumerable<Mutation> writes)
    {
        if (shape.Limit < 0)
        {
            throw new KvInvalidRequestException("limit", $"limit: {shape.Limit} rows, must be 0 or more");
        }

        if (RequestChecks.Range(shape.Range.Start, shape.Range.End, Limits.Default) is { } wrong)
        {
            throw wrong;
        }

        _shape = shape;
        IEnumerable<IGrouping<ByteString, Mutation>> byKey = writes
            .Where(write => shape.Range.Contains(write.Key.Memory))
            .GroupBy(static write => write.Key, SeededKeys.Comparer)
            .OrderBy(static key => key.Key.Memory, KeyOrder.Instance);
        _written = new(shape.Reverse ? byKey.Reverse() : byKey);
        IsDone = shape.Limit == 0 || KeyRanges.Close(shape.Range.Start.Span, shape.Range.End.Span).IsEmpty;
    }

    public bool IsDone { get; private set; }

    public int PageCount { get; private set; }

    public bool KeysOnly => _shape.KeysOnly;

    /// <summary>The store's rows on which the result depends.</summary>
    public List<KeyValue> Stored { get; } = [];

    /// <summary>A scan that its limit has stopped depends on its keys up to its last row; any other on all.</summary>
    public KeyInterval Protected => _found.Count != _shape.Limit
        ? KeyRanges.Close(_shape.Range.Start.Span, _shape.Range.End.Span)
        : UpTo(_shape.Reverse ? _found[^1].Key.Span : [.. _found[^1].Key.Span, 0]);

    /// <summary>The requested range in the regions that were read, where another run will probably read.</summary>
    public KeyInterval Requested => UpTo(_page!.RegionBound.Span);

    /// <summary>The next page, for <see cref="Add"/>. The limit counts rows after the transaction's deletes.</summary>
    public ScanPageOperation NextPage(int timeoutMs = 0, Action<ClientOperation>? completed = null)
    {
        long wanted = (_shape.Limit ?? int.MaxValue) - (long)_found.Count + _written.Count(IsDeleted);
        return new ScanPageOperation
        {
            Start = _page?.Start ?? _shape.Range.Start.Memory,
            End = _page?.End ?? _shape.Range.End.Memory,
            Reverse = _shape.Reverse,
            KeysOnly = _shape.KeysOnly,
            Limit = (uint)Math.Min(wanted, ScanLimits.RowsMax + 1 - Stored.Count),
            TimeoutMs = timeoutMs,
            Completed = completed,
        };
    }

    public void Add(ScanPageOperation page)
    {
        _page = page;
        PageCount++;
        foreach (KeyValue row in page.Rows)
        {
            TakeWritten(key => Compare(key.Span, row.Key.Span) < 0);
            if (IsDone)
            {
                break;
            }

            Stored.Add(row);
            _bytes += row.Key.Length + row.Value.Length;
            Take(row.Key, row, _written.TryPeek(out var next) && next.Key == row.Key ? _written.Dequeue() : null);
        }

        var rest = new KvRange(page.Start, page.End);
        TakeWritten(key => page.Finished || !rest.Contains(key.Memory));
        IsDone |= page.Finished;
        if (ScanLimits.Check(rangeCount: 1, Stored.Count, _bytes) is { } exceeded)
        {
            throw exceeded;
        }
    }

    /// <summary>The result. A row that the transaction has written has revision 0.</summary>
    public List<KeyValueEntry> ToRows(KeyPrefix prefix) => _found.ConvertAll(row =>
    {
        ReadOnlyMemory<byte> key = prefix.Remove(row.Key.Memory);
        if (row.Writes is null)
        {
            return new KeyValueEntry(key, row.Stored!.Value.Memory, row.Stored.Revision)
            {
                TimeToLive = Results.ToTimeToLive(row.Stored.TtlMs),
            };
        }

        byte[]? value = KeysOnly ? [] : OwnWrites.ValueAfter(row.Stored?.Value.ToByteArray(), row.Writes);
        return new KeyValueEntry(key, value, Revision: 0)
        {
            TimeToLive = Results.ToTimeToLive(row.Writes.Aggregate(row.Stored?.TtlMs, OwnWrites.ChangeTtl) ?? 0),
        };
    });

    private static bool IsDeleted(IEnumerable<Mutation> writes) => writes.Last().Kind == MutationKind.Delete;

    private void TakeWritten(Func<ByteString, bool> isReached)
    {
        while (!IsDone && _written.TryPeek(out IGrouping<ByteString, Mutation>? next) && isReached(next.Key))
        {
            Take(next.Key, stored: null, _written.Dequeue());
        }
    }

    private void Take(ByteString key, KeyValue? stored, IEnumerable<Mutation>? writes)
    {
        if (writes is null || !IsDeleted(writes))
        {
            _found.Add((key, stored, writes));
            IsDone = _found.Count == _shape.Limit;
        }
    }

    private int Compare(ReadOnlySpan<byte> key, ReadOnlySpan<byte> other) =>
        _shape.Reverse ? other.SequenceCompareTo(key) : key.SequenceCompareTo(other);

    /// <summary>The range from where the scan begins to this bound.</summary>
    private KeyInterval UpTo(ReadOnlySpan<byte> bound) => _shape.Reverse
        ? KeyRanges.Close(bound, _shape.Range.End.Span)
        : KeyRanges.Close(_shape.Range.Start.Span, bound);
}

/// <summary>What a transaction asks of a scan. The keys are stored keys.</summary>
internal readonly record struct ScanShape(
    KvRange Range, int? Limit = null, bool Reverse = false, bool KeysOnly = false);
