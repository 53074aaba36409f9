// Owns the reading of a range with several pages in flight. Each page begins where the one before ends, so the store
// first names the bounds of the next pages. Invariant: whatever the bounds are, every row comes once, in key order.
using System.Runtime.ExceptionServices;
using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <param name="Start">The first key.</param>
/// <param name="End">Exclusive; empty = to the last key.</param>
/// <param name="BytesMax">0 = the reader's usual size.</param>
/// <param name="PlansPages">Asks for bounds instead of rows.</param>
internal readonly record struct PageRequest(
    ReadOnlyMemory<byte> Start, ReadOnlyMemory<byte> End, uint BytesMax, bool PlansPages = false);

/// <param name="Rows">In key order.</param>
/// <param name="Next">Where the rest of the requested range begins; null = there is none.</param>
/// <param name="Bounds">Empty near the end of a region.</param>
internal sealed record Page<TRow>(IReadOnlyList<TRow> Rows, ReadOnlyMemory<byte>? Next, IReadOnlyList<PageBound> Bounds)
{
    /// <summary>A page that is read ahead may never be awaited, so its task must not fail.</summary>
    public ExceptionDispatchInfo? Failure { get; init; }
}

/// <summary>One for each client, since its bulk reads share one line.</summary>
internal sealed class ReadAhead(TimeProvider clock)
{
    public const uint PageBytes = 128 * 1024;

    /// <summary>A store that delivers a page sooner is read page by page, which saves it the planning.</summary>
    private const int FarMs = 8;

    private readonly ByteWindow _window = new(firstBytes: 4 * PageBytes, bytesMax: 8 << 20);

    public async IAsyncEnumerable<IReadOnlyList<TRow>> ReadAsync<TRow>(
        ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> end, Func<PageRequest, ValueTask<Page<TRow>>> read)
    {
        var first = new PageRequest(start, end, PageBytes);
        Page<TRow> page = await TimeAsync(first, PageBytes, read).ConfigureAwait(false);
        page.Failure?.Throw();
        yield return page.Rows;
        if (page.Next is not { } rest)
        {
            yield break;
        }

        await foreach (Part<TRow> part in StartPartsAsync(rest, end, read).ConfigureAwait(false))
        {
            page = await part.FirstPage.ConfigureAwait(false);
            page.Failure?.Throw();
            yield return page.Rows;
            while (page.Next is { } next)
            {
                page = await read(new PageRequest(next, part.End, BytesMax: 0)).ConfigureAwait(false);
                yield return page.Rows;
            }
        }
    }

    private static async Task<Page<TRow>> TryAsync<TRow>(
        PageRequest request, Func<PageRequest, ValueTask<Page<TRow>>> read)
    {
        try
        {
            return await read(request).ConfigureAwait(false);
        }
        catch (Exception e) when (e is KvException or OperationCanceledException or ObjectDisposedException)
        {
            return new Page<TRow>([], null, []) { Failure = ExceptionDispatchInfo.Capture(e) };
        }
    }

    /// <summary>The parts of the range in order. The window bounds those that are started and not yet taken.</summary>
    private async IAsyncEnumerable<Part<TRow>> StartPartsAsync<TRow>(
        ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> end, Func<PageRequest, ValueTask<Page<TRow>>> read)
    {
        var started = new Queue<Part<TRow>>();
        long startedBytes = 0;
        await foreach (PageBound bound in PlanAsync(start, end, read).ConfigureAwait(false))
        {
            while ((!_window.HasRoom || startedBytes >= _window.Limit) && started.TryDequeue(out Part<TRow>? oldest))
            {
                startedBytes -= oldest.Bytes;
                yield return oldest;
            }

            // With room for rows that were added since.
            var request = new PageRequest(start, bound.EndKey.Memory, 2 * PageBytes);
            started.Enqueue(new Part<TRow>(TimeAsync(request, bound.Bytes, read), request.End, bound.Bytes));
            startedBytes += bound.Bytes;
            start = request.End;
        }

        started.Enqueue(new Part<TRow>(TryAsync(new PageRequest(start, end, BytesMax: 0), read), end, 0));
        while (started.TryDequeue(out Part<TRow>? part))
        {
            yield return part;
        }
    }

    /// <summary>A plan that fails has no bounds. The page that follows meets the failure, if it lasts.</summary>
    private async IAsyncEnumerable<PageBound> PlanAsync<TRow>(
        ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> end, Func<PageRequest, ValueTask<Page<TRow>>> read)
    {
        if (_window.ShortestMs < FarMs)
        {
            yield break;
        }

        var request = new PageRequest(start, end, PageBytes, PlansPages: true);
        Task<Page<TRow>> planning = TryAsync(request, read);
        while ((await planning.ConfigureAwait(false)).Bounds is { Count: > 0 } bounds)
        {
            planning = TryAsync(request with { Start = bounds[^1].EndKey.Memory }, read);
            foreach (PageBound bound in bounds)
            {
                yield return bound;
            }
        }
    }

    private async Task<Page<TRow>> TimeAsync<TRow>(
        PageRequest request, long bytes, Func<PageRequest, ValueTask<Page<TRow>>> read)
    {
        var began = Instant.Now(clock);
        _window.Add(bytes);
        Page<TRow> page = await TryAsync(request, read).ConfigureAwait(false);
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

    private sealed record Part<TRow>(Task<Page<TRow>> FirstPage, ReadOnlyMemory<byte> End, long Bytes);
}
