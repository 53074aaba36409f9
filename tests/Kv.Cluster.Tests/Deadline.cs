namespace Kv.Cluster.Tests;

/// <summary>The end of a test's patience. Time in which the machine lets no thread run does not count.</summary>
internal sealed class Deadline(TimeSpan patience)
{
    private static readonly StallMeter Stalls = new();

    private readonly long _endMs = NowMs() + (long)patience.TotalMilliseconds;

    public bool HasPassed => NowMs() >= _endMs;

    /// <summary>Waits for the task without looking at its result; false when the deadline comes first.</summary>
    public async Task<bool> IsMetByAsync(Task task)
    {
        while (!task.IsCompleted && !HasPassed)
        {
            await Task.WhenAny(task, Task.Delay(1_000, CancellationToken.None));
        }

        return task.IsCompleted;
    }

    private static long NowMs() => Environment.TickCount64 - Stalls.StalledMs;
}
