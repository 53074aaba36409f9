using Kv.Server.Hosting;

namespace Kv.Server.Tests;

public sealed class StopLimitTests
{
    [Fact]
    public async Task Stop_ThatTakesTooLong_IsEndedOffThePool_WithItsLastStep()
    {
        var overdue = new TaskCompletionSource<(string, bool)>(TaskCreationOptions.RunContinuationsAsynchronously);
        var limit = new StopLimit(
            TimeSpan.FromMilliseconds(1), step => overdue.SetResult((step, Thread.CurrentThread.IsThreadPoolThread)));
        limit.Note("closing the engine");
        limit.Note("closing the ports");

        limit.Begin();

        Assert.Equal(
            ("closing the ports", false),
            await overdue.Task.WaitAsync(TestContext.Current.CancellationToken));
    }
}
