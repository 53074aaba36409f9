using System.Runtime.CompilerServices;
using Google.Protobuf;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;

namespace Kv.Client.Core;

/// <summary>Reads the parts of an open view, page by page.</summary>
/// <param name="parts">By rising keys.</param>
/// <param name="ahead">Keeps pages of a range in flight.</param>
/// <param name="run">Runs a page's operation, and returns the completed one.</param>
internal sealed class ViewReader(
    IReadOnlyList<ViewPart> parts,
    ReadAhead ahead,
    Func<ViewPageOperation, CancellationToken, ValueTask<ViewPageOperation>> run)
{
    /// <summary>Bytes of the keys that one request lists.</summary>
    private const int ListedBytesMax = 32 * 1024;

    /// <summary>Keys in a thousand regions must not take a thousand round trips.</summary>
    private const int ListedPagesAheadMax = 32;

    private static readonly Comparer<ByteString> ByBytes =
        Comparer<ByteString>.Create(static (one, other) => one.Span.SequenceCompareTo(other.Span));

    public IReadOnlyList<ViewPart> Parts => parts;

    public KvCursor Cursor => field ??= CursorOf(parts);

    public static KvCursor CursorOf(IReadOnlyList<ViewPart> parts) => new(
        parts.Select(static part => part.ClusterId).FirstOrDefault(),
        parts.Aggregate(RevisionMap.Zero, static (map, part) => map.With(KeysOf(part), part.Revision)));

    public static ByteString[] Sort(IEnumerable<ByteString> keys)
    {
        ByteString[] sorted = [.. keys];
        Array.Sort(sorted, ByBytes);
        return sorted;
    }

    public static DateTimeOffset TimeOf(ulong microseconds)
    {
        // Beyond the calendar is never.
        long ticksMax = (DateTimeOffset.MaxValue - DateTimeOffset.UnixEpoch).Ticks;
        return DateTimeOffset.UnixEpoch.AddTicks(
            (long)Math.Min(microseconds, (ulong)(ticksMax / TimeSpan.TicksPerMicrosecond))
                * TimeSpan.TicksPerMicrosecond);
    }

    public static KvViewRow Convert(ViewRow row, KeyPrefix prefix = default) => new()
    {
        Key = prefix.Remove(row.Key.Memory),
        Value = row.Found ? row.Value.Memory : default(ReadOnlyMemory<byte>?),
        Revision = row.Revision,
        Expires = row.Expiry > 0 ? TimeOf(row.Expiry) : null,
        Lease = row.LeaseMs > 0 ? TimeSpan.FromMilliseconds(row.LeaseMs) : null,
        LeaseEnd = row.LeaseEnd > 0 ? TimeOf(row.LeaseEnd) : null,
        Sequence = row.Sequence > 0 ? row.Sequence : null,
    };

    /// <summary>The rows of a range, in key order.</summary>
    public async IAsyncEnumerable<(ViewPart Part, ViewRow Row)> ReadRangeAsync(
        KvRange range, bool sequences, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        foreach (ViewPart part in parts)
        {
            if (new KvRange(part.Start, part.End).And(range) is not { } keys)
            {
                continue;
            }

            IAsyncEnumerable<IReadOnlyList<ViewRow>> pages = ahead.ReadAsync(
                new PageRequest(keys.Start.Memory, keys.End.Memory),
                page => ReadPageAsync(part, page, sequences, cancellationToken));
            await foreach (IReadOnlyList<ViewRow> rows in pages.ConfigureAwait(false))
            {
                foreach (ViewRow row in rows)
                {
                    yield return (part, row);
                }
            }
        }
    }

    /// <summary>The rows under a lease, in key order. The stores read only keys with a TTL for it.</summary>
    public async IAsyncEnumerable<ViewRow> ReadLeasesAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        foreach (ViewPart part in parts)
        {
            for (ReadOnlyMemory<byte>? next = part.Start; next is { } start;)
            {
                var page = new ViewPageOperation { Part = part, Start = start, End = part.End, LeasesOnly = true };
                page = await run(page, cancellationToken).ConfigureAwait(false);
                next = page.NextKey;
                foreach (ViewRow row in page.Rows)
                {
                    yield return row;
                }
            }
        }
    }

    /// <summary>The rows of those keys that have one, in key order.</summary>
    public IAsyncEnumerable<ViewRow> ReadKeysAsync(
        IEnumerable<ByteString> keys, bool sequences, CancellationToken cancellationToken) =>
        ReadSortedAsync(Sort(keys.Distinct()), sequences, cancellationToken);

    /// <summary>The same for keys that rise.</summary>
    public async IAsyncEnumerable<ViewRow> ReadSortedAsync(
        ByteString[] keys, bool sequences, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var pages = new Queue<(ViewPart Part, ByteString[] Keys)>(PagesOf(keys));
        var running = new Queue<Task<ViewPageOperation>>();
        while (pages.Count + running.Count > 0)
        {
            while (running.Count < ListedPagesAheadMax && pages.TryDequeue(out (ViewPart Part, ByteString[] Keys) next))
            {
                running.Enqueue(ReadListedAsync(next.Part, next.Keys, sequences, cancellationToken));
            }

            for (Task<ViewPageOperation>? reading = running.Dequeue(); reading is not null;)
            {
                ViewPageOperation page = await reading.ConfigureAwait(false);
                ByteString[] left = page.NextKey is { } rest
                    ? [.. page.Keys.Where(key => key.Span.SequenceCompareTo(rest.Span) >= 0)]
                    : [];
                reading = left.Length > 0 ? ReadListedAsync(page.Part, left, sequences, cancellationToken) : null;
                foreach (ViewRow row in page.Rows)
                {
                    yield return row;
                }
            }
        }
    }

    private async ValueTask<Page<IReadOnlyList<ViewRow>>> ReadPageAsync(
        ViewPart part, PageRequest request, bool sequences, CancellationToken cancellationToken)
    {
        var page = new ViewPageOperation
        {
            Part = part,
            Start = request.Start,
            End = request.End,
            BytesMax = request.BytesMax,
            PlansPages = request.PlansPages,
            Sequences = sequences,
        };
        page = await run(page, cancellationToken).ConfigureAwait(false);
        return new Page<IReadOnlyList<ViewRow>>(page.Rows, page.Rows.Count, page.NextKey, page.PageBounds);
    }

    private Task<ViewPageOperation> ReadListedAsync(
        ViewPart part, ByteString[] keys, bool sequences, CancellationToken cancellationToken)
    {
        var page = new ViewPageOperation
        {
            Part = part,
            Start = keys[0].Memory,
            End = (byte[])[.. keys[^1].Span, 0],
            Keys = keys,
            Sequences = sequences,
        };
        return run(page, cancellationToken).AsTask();
    }

    private IEnumerable<(ViewPart Part, ByteString[] Keys)> PagesOf(ByteString[] sorted)
    {
        int next = 0;
        foreach (ViewPart part in parts)
        {
            KeyInterval inside = KeysOf(part);
            while (next < sorted.Length && inside.IsBelowEnd(sorted[next]))
            {
                ByteString[] listed = TakePage(sorted, next, inside);
                next += listed.Length;
                yield return (part, listed);
            }
        }
    }

    public static KeyInterval KeysOf(ViewPart part) => KeyInterval.Of(part.Start.Span, part.End.Span);

    /// <summary>The next keys that one request to a region can list.</summary>
    public static ByteString[] TakePage(ByteString[] sorted, int first, KeyInterval inside)
    {
        int end = first;
        int bytes = 0;
        while (end < sorted.Length && end - first < Limits.ViewKeysMax && bytes < ListedBytesMax
            && inside.IsBelowEnd(sorted[end]))
        {
            bytes += sorted[end++].Length;
        }

        return sorted[first..end];
    }
}
