namespace Kv.Client.Core;

/// <summary>
/// Lets the thread pool start one more thread at once, while one of its threads blocks for the client. The client runs
/// on the pool, which by itself adds only a few threads per second, so a burst of blocking calls would starve it.
/// </summary>
internal sealed class SpareThread : IDisposable
{
    private static readonly Lock Changing = new();

    private readonly bool _wasAdded = Thread.CurrentThread.IsThreadPoolThread && TryChangeMinimum(by: 1);

    public void Dispose()
    {
        if (_wasAdded)
        {
            TryChangeMinimum(by: -1);
        }
    }

    /// <summary>Fails if the host's configuration fixes the minimum, or the maximum is reached.</summary>
    private static bool TryChangeMinimum(int by)
    {
        lock (Changing)
        {
            ThreadPool.GetMinThreads(out int workers, out int ports);
            return ThreadPool.SetMinThreads(workers + by, ports);
        }
    }
}
