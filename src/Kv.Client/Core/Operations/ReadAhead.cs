// Owns the reading of a range with pages in flight while its caller works. Each page begins where the one before ends,
// so a distant store first names the bounds of the next pages. Invariants: whatever the bounds are, every row comes
// once and in order; a failure appears only after the rows before it.
using System.Runtime.ExceptionServices;
using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <param name="Rows">In the order of the read.</param>
/// <param name="RowCount">Of the rows, or of those that a plan covers.</param>
/// <param name="Next">The bound after which the rest of the requested range follows; null = there is none.</param>
/// <param name="Bounds">Of a plan.</param>
internal sealed record Page<TRows>(
    TRows Rows, int RowCount, ReadOnlyMemory<byte>? Next, IReadOnlyList<PageBound> Bounds)
{
    /// <summary>A page that is read ahead may never be awaited, so its task must not fail.</summary>
    public ExceptionDispatchInfo? Failure { get; init; }

    /// <summary>The timestamp of the failure.</summary>
    public long FailedAt { get; init; }
}

/// <summary>One for each client, since its bulk reads share one line.</summary>
internal sealed class ReadAhead(TimeProvider clock)
{
    public const uint PageBytes = 128 * 1024;

    /// <summary>A store that delivers a page sooner is read one page ahead, which saves it the planning.</summary>
    private const int FarMs = 8;

    private readonly ByteWindow _window = new(firstBytes: 8 * PageBytes, bytesMax: 16 << 20);

    /// <summary>The last page may go beyond <see cref="PageRequest.RowsMax"/>.</summary>
    public async IAsyncEnumerable<TRows> ReadAsync<TRows>(
        PageRequest range, Func<PageRequest, ValueTask<Page<TRows>>> read)
    {
        Page<TRows> page = await TimeAsync(range with { BytesMax = PageBytes }, PageBytes, read).ConfigureAwait(false);
        page.Failure?.Throw();
        yield return page.Rows;
        long left = range.RowsMax - page.RowCount;
        if (page.Next is not { } rest || left <= 0)
        {
            yield break;
        }

        long waitingSince = clock.GetTimestamp();
        await foreach (Part<TRows> part in StartPartsAsync(range.From(rest) with { RowsMax = left }, read)
            .ConfigureAwait(false))
        {
            PageRequest request = part.Range with { RowsMax = left };
            Task<Page<TRows>>? reading = part.FirstPage ?? TryAsync(request, read);
            while (reading is not null)
            {
                page = await reading.ConfigureAwait(false);
                if (page.Failure is not null && page.FailedAt <= waitingSince)
                {
                    // The caller has not waited for it, and the outage may have ended since.
                    page = await TryAsync(request, read).ConfigureAwait(false);
                }

                page.Failure?.Throw();
                left -= page.RowCount;
                request = request.From(page.Next ?? default) with { RowsMax = left };
                reading = page.Next is not null && left > 0 ? TryAsync(request, read) : null;
                yield return page.Rows;
                waitingSince = clock.GetTimestamp();
            }

            if (left <= 0)
            {
                yield break;
            }
        }
    }

    private async Task<Page<TRows>> TryAsync<TRows>(
        PageRequest request, Func<PageRequest, ValueTask<Page<TRows>>> read)
    {
        try
        {
            return await read(request).ConfigureAwait(false);
        }
        catch (Exception e) when (e is KvException or OperationCanceledException or ObjectDisposedException)
        {
            return new Page<TRows>(default!, 0, null, [])
            {
                Failure = ExceptionDispatchInfo.Capture(e),
                FailedAt = clock.GetTimestamp(),
            };
        }
    }

    /// <summary>The parts of the range in order. The window bounds those that are started and not yet taken.</summary>
    private async IAsyncEnumerable<Part<TRows>> StartPartsAsync<TRows>(
        PageRequest range, Func<PageRequest, ValueTask<Page<TRows>>> read)
    {
        var started = new Queue<Part<TRows>>();
        long startedBytes = 0;
        await foreach (Part<TRows> planned in PlanAsync(range, read).ConfigureAwait(false))
        {
            while ((!_window.HasRoom || startedBytes >= _window.Limit) && started.TryDequeue(out Part<TRows>? oldest))
            {
                startedBytes -= oldest.Bytes;
                yield return oldest;
            }

            // With room for rows that were added since.
            PageRequest first = planned.Range with { BytesMax = 2 * PageBytes };
            bool isPlanned = planned.Bytes > 0;
            started.Enqueue(isPlanned ? planned with { FirstPage = TimeAsync(first, planned.Bytes, read) } : planned);
            startedBytes += planned.Bytes;
        }

        while (started.TryDequeue(out Part<TRows>? part))
        {
            yield return part;
        }
    }

    /// <summary>
    /// Cuts the range into parts of about a page. If the store is near, or a plan fails, the rest of the range is one
    /// part of 0 bytes, which is read page by page. A plan's timeout counts as that of this part's first page.
    /// Its other failures are left to the pages, since they may concern later rows.
    /// </summary>
    private async IAsyncEnumerable<Part<TRows>> PlanAsync<TRows>(
        PageRequest range, Func<PageRequest, ValueTask<Page<TRows>>> read)
    {
        PageRequest request = range with { BytesMax = PageBytes, PlansPages = true };
        Task<Page<TRows>>? planning = _window.ShortestMs >= FarMs ? TryAsync(request, read) : null;
        while (planning is not null && await planning.ConfigureAwait(false) is { Failure: null } plan)
        {
            request = request.From(plan.Next ?? default) with { RowsMax = request.RowsMax - plan.RowCount };
            planning = plan.Next is not null && request.RowsMax > 0 ? TryAsync(request, read) : null;
            foreach (PageBound bound in plan.Bounds)
            {
                yield return new Part<TRows>(range.UpTo(bound.EndKey.Memory), bound.Bytes);
                range = range.From(bound.EndKey.Memory);
            }

            if (plan.Next is not { } next)
            {
                yield return new Part<TRows>(range, PageBytes);
                yield break;
            }

            if (plan.Bounds is not [.., var last] || !last.EndKey.Span.SequenceEqual(next.Span))
            {
                yield return new Part<TRows>(range.UpTo(next), PageBytes);
                range = range.From(next);
            }
        }

        bool hasTimedOut = planning is { Result.Failure.SourceException: KvTimeoutException };
        yield return new Part<TRows>(range, Bytes: 0, FirstPage: hasTimedOut ? planning : null);
    }

    private async Task<Page<TRows>> TimeAsync<TRows>(
        PageRequest request, long bytes, Func<PageRequest, ValueTask<Page<TRows>>> read)
    {
        var began = Instant.Now(clock);
        _window.Add(bytes);
        Page<TRows> page = await TryAsync(request, read).ConfigureAwait(false);
        if (page.Failure is null)
        {
            _window.Complete(bytes, Instant.Now(clock).MsSince(began));
        }
        else
        {
            _window.Remove(bytes);
        }

        return page;
    }

    private sealed record Part<TRows>(PageRequest Range, long Bytes, Task<Page<TRows>>? FirstPage = null);
}
