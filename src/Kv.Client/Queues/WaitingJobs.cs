// Owns the jobs of one worker whose last write is rejected, as by a quota. They wait outside its slots, so that one
// full tenant does not stop the jobs of the others. Thread-safe.
using Kv.Client.Core;

namespace Kv.Client.Queues;

/// <param name="work">Reports the rejections, and spaces the retries.</param>
internal sealed class WaitingJobs(BackgroundWork work) : IDisposable
{
    public const int CountMax = 100;

    private readonly SemaphoreSlim _places = new(CountMax);

    public BackgroundWork Work => work;

    /// <summary>Whether the cause concerns only some keys, and may last for days.</summary>
    public static bool IsRejection(Exception cause) =>
        cause.GetBaseException() is KvDiskFullException or KvDataDamagedException;

    public bool TryAdd() => _places.Wait(TimeSpan.Zero);

    public void Remove()
    {
        if (_places.Release() == CountMax - 1)
        {
            work.Report(cause: null);
        }
    }

    /// <summary>Waits for the end of all these jobs. No other may begin to wait.</summary>
    public async Task DrainAsync()
    {
        for (int place = 0; place < CountMax; place++)
        {
            await _places.WaitAsync().ConfigureAwait(false);
        }
    }

    public void Dispose()
    {
        work.Dispose();
        _places.Dispose();
    }
}
