using System.Runtime.CompilerServices;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>Reads a scan page by page, as its caller consumes the rows.</summary>
internal static class ScanPages
{
    public static async IAsyncEnumerable<KeyValueEntry> ReadAsync(
        KvClient client, ScanOptions options, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        CheckScan(options);
        (ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> end) = ScanRange.Of(options);
        long left = options.Limit ?? long.MaxValue;
        bool finished = left == 0 || (!end.IsEmpty && start.Span.SequenceCompareTo(end.Span) >= 0);
        while (!finished)
        {
            var page = new ScanPageOperation
            {
                Start = start,
                End = end,
                Reverse = options.Reverse,
                Limit = PageLimit(left, options.PageRowsMax),
                KeysOnly = options.KeysOnly,
                Mode = options.Mode,
                Delimiter = options.Delimiter.Memory,
                PrefixBytes = (uint)options.Prefix.Span.Length,
            };
            await client.RunAsync(page, cancellationToken).ConfigureAwait(false);
            foreach (KeyValue row in page.Rows)
            {
                yield return ToEntry(row);
            }

            left -= page.Rows.Count;
            (start, end) = (page.Start, page.End);
            finished = page.Finished || left <= 0;
        }
    }

    /// <summary>
    /// Reads a whole range, with several pages in flight. Rows are converted on arrival, since their TTLs count from
    /// then.
    /// </summary>
    public static IAsyncEnumerable<TRow> ReadAheadAsync<TRow>(
        KvClient client, KvRange range, Func<KeyValueEntry, TRow> convert, CancellationToken cancellationToken) =>
        client.ReadAhead
            .ReadAsync(
                range.Start.Memory, range.End.Memory, page => ReadPageAsync(client, page, convert, cancellationToken))
            .SelectMany(static rows => rows);

    private static async ValueTask<Page<TRow>> ReadPageAsync<TRow>(
        KvClient client, PageRequest request, Func<KeyValueEntry, TRow> convert, CancellationToken cancellationToken)
    {
        var page = new ScanPageOperation
        {
            Start = request.Start,
            End = request.End,
            BytesMax = request.BytesMax,
            PlansPages = request.PlansPages,
        };
        await client.RunAsync(page, cancellationToken).ConfigureAwait(false);
        ReadOnlyMemory<byte>? next = page.Finished ? default(ReadOnlyMemory<byte>?) : page.Start;
        return new Page<TRow>([.. page.Rows.Select(row => convert(ToEntry(row)))], next, page.PageBounds);
    }

    private static KeyValueEntry ToEntry(KeyValue row) =>
        new(row.Key.Memory, row.Value.Memory, row.Revision) { TimeToLive = Results.ToTimeToLive(row.TtlMs) };

    private static void CheckScan(ScanOptions options)
    {
        if (options.Limit < 0)
        {
            throw new KvInvalidRequestException("limit", $"limit: {options.Limit} rows, must be 0 or more");
        }

        if (options.PageRowsMax < 0)
        {
            throw new KvInvalidRequestException(
                "pageRowsMax", $"pageRowsMax: {options.PageRowsMax} rows, must be 0 or more");
        }

        bool crossed = !options.End.IsEmpty && options.Start.Span.SequenceCompareTo(options.End.Span) > 0;
        if (crossed)
        {
            throw new KvInvalidRequestException(
                "end",
                $"end: {KeyText.Of(options.End.Span)} is before start {KeyText.Of(options.Start.Span)}; give the "
                    + "smaller key as start");
        }
    }

    private static uint PageLimit(long left, int pageRowsMax)
    {
        long most = pageRowsMax > 0 ? Math.Min(left, pageRowsMax) : left;
        return most >= uint.MaxValue ? 0 : (uint)most;
    }
}
