// Owns the report of errors that the store survives: each is counted, and logged at most once a minute for each task.
// Thread-safe.
using Microsoft.Extensions.Logging;

namespace Kv.Server.Hosting;

internal sealed class BackgroundErrors(ILogger log, TimeProvider clock)
{
    private static readonly TimeSpan LogInterval = TimeSpan.FromMinutes(1);

    // Locked. The tasks have fixed names.
    private readonly Dictionary<string, long> _loggedAt = new(StringComparer.Ordinal);
    private long _count;

    public long Count => Volatile.Read(ref _count);

    public void Report(string task, Exception error)
    {
        Interlocked.Increment(ref _count);
        lock (_loggedAt)
        {
            if (_loggedAt.TryGetValue(task, out long at) && clock.GetElapsedTime(at) < LogInterval)
            {
                return;
            }

            _loggedAt[task] = clock.GetTimestamp();
        }

        log.LogError(error, "the background task {Task} has failed, and runs again: {Why}", task, error.Message);
    }
}
