using Microsoft.Extensions.Time.Testing;

namespace Kv.Client.Extensions.Tests;

internal static class FakeClockExtensions
{
    /// <summary>Moves the clock until the task has ended, and throws its failure.</summary>
    public static async Task PassUntilAsync(this FakeTimeProvider clock, Task task)
    {
        await Wait.UntilAsync(() =>
        {
            clock.Advance(TimeSpan.FromMilliseconds(500));
            return task.IsCompleted;
        });
        await task;
    }
}
