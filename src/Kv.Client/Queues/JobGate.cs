// Owns which jobs of one client run together, over all its queues. A job that may kill the process runs alone, so that
// the crash is surely its own. Thread-safe.
using System.Runtime.CompilerServices;

namespace Kv.Client.Queues;

#pragma warning disable CA1001 // The semaphore has no wait handle, and lives as long as its client.
internal sealed class JobGate(TimeProvider clock)
#pragma warning restore CA1001
{
    private static readonly ConditionalWeakTable<IKvClient, JobGate> ByClient = [];
    private static readonly TimeSpan LookPeriod = TimeSpan.FromMilliseconds(20);

    /// <summary>A job that has waited so long for the others runs beside them.</summary>
    private static readonly TimeSpan WaitMax = TimeSpan.FromMinutes(1);

    private readonly SemaphoreSlim _entrance = new(1);
    private int _runningCount;

    public static JobGate Of(IKvClient client) =>
        ByClient.GetValue(KvClient.Inside(client) ?? client, static _ => new JobGate(TimeProvider.System));

    /// <summary>The job is told whether it is alone. It no longer counts once it has left its slot.</summary>
    public async Task<JobOutcome> RunAsync(
        Func<bool, Task<JobOutcome>> run, bool wantsAlone, Task left, CancellationToken stop)
    {
        Task<JobOutcome> running;
        await _entrance.WaitAsync(stop).ConfigureAwait(false);
        Interlocked.Increment(ref _runningCount);
        bool holdsEntrance = true;
        try
        {
            bool isAlone = wantsAlone && await WaitForOthersAsync(stop).ConfigureAwait(false);
            if (!isAlone)
            {
                holdsEntrance = false;
                _entrance.Release();
            }

            running = run(isAlone);
            await Task.WhenAny(running, left).ConfigureAwait(false);
        }
        finally
        {
            Interlocked.Decrement(ref _runningCount);
            if (holdsEntrance)
            {
                _entrance.Release();
            }
        }

        return await running.ConfigureAwait(false);
    }

    private async Task<bool> WaitForOthersAsync(CancellationToken stop)
    {
        long began = clock.GetTimestamp();
        while (Volatile.Read(ref _runningCount) > 1 && clock.GetElapsedTime(began) < WaitMax)
        {
            await Task.Delay(LookPeriod, clock, stop).ConfigureAwait(false);
        }

        return Volatile.Read(ref _runningCount) == 1;
    }
}
