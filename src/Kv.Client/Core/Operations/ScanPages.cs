using System.Runtime.CompilerServices;
using Kv.Protocol.Scans;

namespace Kv.Client.Core;

/// <param name="Rows">In scan order.</param>
/// <param name="ReadAt">When they arrived. Their TTLs count from then.</param>
internal readonly record struct ScannedPage(ScanRows Rows, DateTimeOffset ReadAt);

/// <summary>Reads a scan page by page.</summary>
internal static class ScanPages
{
    /// <summary>Each key and value has its own array, so a caller that keeps one keeps no other in memory.</summary>
    public static async IAsyncEnumerable<KeyValueEntry> ReadRowsAsync(
        KvClient client, ScanOptions options, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach (ScannedPage page in ReadAsync(client, options, cancellationToken).ConfigureAwait(false))
        {
            foreach (ScanRow row in page.Rows)
            {
                yield return new KeyValueEntry(row.Key.ToArray(), row.Value.ToArray(), row.Revision)
                {
                    TimeToLive = Results.ToTimeToLive(row.TtlMs),
                };
            }
        }
    }

    /// <summary>Only a caller that has taken all of the first page makes it read ahead.</summary>
    public static async IAsyncEnumerable<ScannedPage> ReadAsync(
        KvClient client, ScanOptions options, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        CheckScan(options);
        (ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> end) = ScanRange.Of(options);
        long left = options.Limit ?? long.MaxValue;
        if (left == 0 || (!end.IsEmpty && start.Span.SequenceCompareTo(end.Span) >= 0))
        {
            yield break;
        }

        var range = new PageRequest(start, end) { Reverse = options.Reverse, RowsMax = left };
        Page<ScannedPage> first = await ReadPageAsync(client, options, range, cancellationToken).ConfigureAwait(false);
        yield return first.Rows;
        left -= first.RowCount;
        if (first.Next is not { } rest || left <= 0)
        {
            yield break;
        }

        IAsyncEnumerable<ScannedPage> pages = client.ReadAhead.ReadAsync(
            range.From(rest) with { RowsMax = left }, page => ReadPageAsync(client, options, page, cancellationToken));
        await foreach (ScannedPage page in pages.ConfigureAwait(false))
        {
            client.RequireUsable(cancellationToken);
            yield return page with { Rows = page.Rows.Truncate(left) };
            left -= page.Rows.Count;
        }
    }

    private static async ValueTask<Page<ScannedPage>> ReadPageAsync(
        KvClient client, ScanOptions options, PageRequest request, CancellationToken cancellationToken)
    {
        if (request.PlansPages && (options.PageRowsMax > 0 || !options.Delimiter.IsEmpty))
        {
            // Without bounds, each page is read after the one before it. A bound inside a level would return that
            // level twice.
            return new Page<ScannedPage>(default, 0, Next: null, []);
        }

        var page = new ScanPageOperation
        {
            Start = request.Start,
            End = request.End,
            Reverse = request.Reverse,
            Limit = PageLimit(request.RowsMax, options.PageRowsMax),
            BytesMax = request.BytesMax,
            Content = request.PlansPages ? PageContent.Plan : PageContent.PackedRows,
            KeysOnly = options.KeysOnly,
            Mode = options.Mode,
            Delimiter = options.Delimiter.Memory,
            PrefixBytes = (uint)options.Prefix.Span.Length,
        };
        await client.RunAsync(page, cancellationToken).ConfigureAwait(false);
        ReadOnlyMemory<byte>? next =
            page.Finished ? default(ReadOnlyMemory<byte>?) : page.Reverse ? page.End : page.Start;
        var rows = new ScannedPage(page.Packed, client.Options.Clock.GetUtcNow());
        return new Page<ScannedPage>(rows, page.RowCount, next, page.PageBounds);
    }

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
