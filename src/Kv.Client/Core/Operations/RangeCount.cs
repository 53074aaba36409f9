// Owns the count of a range. Each region is counted page by page, and several regions at once. Invariant: the parts
// cover the range exactly once, whatever its regions do meanwhile.
namespace Kv.Client.Core;

/// <param name="run">Runs one page.</param>
internal sealed class RangeCount(Func<ScanPageOperation, ValueTask> run)
{
    private const int RegionsAtOnce = 16;

    private Exception? _failure;

    /// <summary>The timeout of the next page; 0 = the client's.</summary>
    public Func<int> PageTimeoutMs { get; init; } = static () => 0;

    /// <summary>Whether it leaves out the regions that it has not begun.</summary>
    public Func<bool> EndsEarly { get; init; } = static () => false;

    /// <returns>The count, and where the keys begin that were left out; empty = none was.</returns>
    public async Task<(long Count, ReadOnlyMemory<byte> Next)> RunAsync(
        ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> end)
    {
        List<Task<long>> parts = [];
        long count = 0;
        do
        {
            var regionEnd = new TaskCompletionSource<ReadOnlyMemory<byte>>(
                TaskCreationOptions.RunContinuationsAsynchronously);
            parts.Add(CountPartAsync(start, end, regionEnd));
            ReadOnlyMemory<byte> next = await regionEnd.Task.ConfigureAwait(false);
            start = next.Span.SequenceEqual(end.Span) ? default : next;
            if (parts.Count == RegionsAtOnce)
            {
                Task<long> done = await Task.WhenAny(parts).ConfigureAwait(false);
                parts.Remove(done);
                count += await done.ConfigureAwait(false);
            }
        }
        while (!start.IsEmpty && Volatile.Read(ref _failure) is null && !EndsEarly());

        count += (await Task.WhenAll(parts).ConfigureAwait(false)).Sum();
        if (_failure is not null)
        {
            System.Runtime.ExceptionServices.ExceptionDispatchInfo.Throw(_failure);
        }

        return (count, start);
    }

    /// <summary>Counts to the end of the first region. The first failure ends all parts.</summary>
    private async Task<long> CountPartAsync(
        ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> end, TaskCompletionSource<ReadOnlyMemory<byte>> regionEnd)
    {
        long count = 0;
        try
        {
            for (bool isFinished = false; !isFinished && Volatile.Read(ref _failure) is null;)
            {
                var page = new ScanPageOperation
                {
                    Start = start,
                    End = end,
                    Content = PageContent.Count,
                    RegionEnd = regionEnd,
                    TimeoutMs = PageTimeoutMs(),
                };
                await run(page).ConfigureAwait(false);
                count += page.RowCount;
                (start, end, isFinished) = (page.Start, page.End, page.Finished);
            }
        }
        catch (Exception e)
        {
            Interlocked.CompareExchange(ref _failure, e, null);
        }

        // An empty range, or a page that has failed, may never have been routed.
        regionEnd.TrySetResult(end);
        return count;
    }
}
