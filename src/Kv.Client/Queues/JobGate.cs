// Owns which jobs of one client run together, over all its queues. A job that may kill the process runs alone, so that
// the crash is surely its own. No job waits here for another for longer than a minute. Thread-safe.
using System.Runtime.CompilerServices;

namespace Kv.Client.Queues;

#pragma warning disable CA1001 // The semaphore has no wait handle, and lives as long as its client.
internal sealed class JobGate(TimeProvider clock)
#pragma warning restore CA1001
{
    private static readonly ConditionalWeakTable<IKvClient, JobGate> ByClient = [];
    private static readonly TimeSpan WaitMax = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan LookPeriod = TimeSpan.FromMilliseconds(20);

    private readonly SemaphoreSlim _entrance = new(1);
    private int _runningCount;

    public static JobGate Of(IKvClient client) =>
        ByClient.GetValue(KvClient.Inside(client) ?? client, static _ => new JobGate(TimeProvider.System));

    public async Task<JobOutcome> RunAsync(Func<Task<JobOutcome>> run, bool isAlone, CancellationToken stop)
    {
        await _entrance.WaitAsync(stop).ConfigureAwait(false);
        Interlocked.Increment(ref _runningCount);
        try
        {
            Task<JobOutcome>? running = null;
            try
            {
                running = isAlone ? await StartAloneAsync(run, stop).ConfigureAwait(false) : null;
            }
            finally
            {
                _entrance.Release();
            }

            return await (running ?? run()).ConfigureAwait(false);
        }
        finally
        {
            Interlocked.Decrement(ref _runningCount);
        }
    }

    /// <summary>Returns the job's task once other jobs may start again.</summary>
    private async Task<Task<JobOutcome>> StartAloneAsync(Func<Task<JobOutcome>> run, CancellationToken stop)
    {
        long began = clock.GetTimestamp();
        while (Volatile.Read(ref _runningCount) > 1 && clock.GetElapsedTime(began) < WaitMax)
        {
            await Task.Delay(LookPeriod, clock, stop).ConfigureAwait(false);
        }

        var running = Task.Run(run, CancellationToken.None);
        Task waiting = running.WaitAsync(WaitMax, clock, CancellationToken.None);
        await waiting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return running;
    }
}
