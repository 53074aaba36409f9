namespace Kv.Client.Core;

internal static class Pause
{
    /// <summary>
    /// Ends after the time or at the cancellation, without an exception. Unlike Task.Delay it continues on the thread
    /// that ends it, so the simulator can run its callers.
    /// </summary>
    public static Task ForAsync(TimeSpan time, TimeProvider clock, CancellationToken cancellationToken)
    {
        if (time == TimeSpan.Zero)
        {
            return Task.CompletedTask;
        }

        var ended = new TaskCompletionSource();
        return WaitAsync(
            ended,
            clock.CreateTimer(_ => ended.TrySetResult(), null, time, Timeout.InfiniteTimeSpan),
            cancellationToken.Register(() => ended.TrySetResult()));
    }

    private static async Task WaitAsync(
        TaskCompletionSource ended, IDisposable timer, CancellationTokenRegistration cancellation)
    {
        await ended.Task.ConfigureAwait(false);
        cancellation.Unregister();
        timer.Dispose();
    }
}
