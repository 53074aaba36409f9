// Owns the count of a range. Each region is counted page by page, and several regions at once. Invariant: the parts
// cover the range exactly once, whatever its regions do meanwhile.
namespace Kv.Client.Core;

/// <param name="run">Runs one page.</param>
/// <param name="regions">Shared by all counts of the client.</param>
internal sealed class RangeCount(Func<ScanPageOperation, ValueTask> run, CountedRegions regions)
{
    private readonly List<Task<long>> _parts = [];
    private Exception? _failure;

    /// <summary>The timeout of the next page; 0 = the client's.</summary>
    public Func<int> PageTimeoutMs { get; init; } = static () => 0;

    /// <summary>Whether it leaves out the regions that it has not begun.</summary>
    public Func<bool> EndsEarly { get; init; } = static () => false;

    /// <returns>The count, and where the keys begin that were left out; empty = none was.</returns>
    public async Task<(long Count, ReadOnlyMemory<byte> Next)> RunAsync(
        ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> end)
    {
        long count = 0;
        do
        {
            var regionEnd = new TaskCompletionSource<ReadOnlyMemory<byte>>(
                TaskCreationOptions.RunContinuationsAsynchronously);
            regions.Add();
            _parts.Add(CountPartAsync(start, end, regionEnd));
            ReadOnlyMemory<byte> next = await regionEnd.Task.ConfigureAwait(false);
            start = next.Span.SequenceEqual(end.Span) ? default : next;
            while (_parts.Count > 0 && regions.AreMany)
            {
                count += await TakePartAsync().ConfigureAwait(false);
            }
        }
        while (!start.IsEmpty && Volatile.Read(ref _failure) is null && !EndsEarly());

        while (_parts.Count > 0)
        {
            count += await TakePartAsync().ConfigureAwait(false);
        }

        if (_failure is not null)
        {
            System.Runtime.ExceptionServices.ExceptionDispatchInfo.Throw(_failure);
        }

        return (count, start);
    }

    /// <summary>Returns the count of the part that ends first.</summary>
    private async Task<long> TakePartAsync()
    {
        Task<long> done = await Task.WhenAny(_parts).ConfigureAwait(false);
        _parts.Remove(done);
        regions.Remove();
        return await done.ConfigureAwait(false);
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
