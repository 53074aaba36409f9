using Kv.Client;

namespace Kv.Ctl.Output;

/// <summary>Ends a watch when nobody reads its output, and says on standard error when it is stalled.</summary>
internal sealed class WatchMonitor(CtlEnvironment environment)
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(200);

    private volatile KvException? _stall;

    /// <inheritdoc cref="KvWatchOptions.OnStall"/>
    public void OnStall(KvException? cause) => _stall = cause;

    public async Task RunAsync(Func<CancellationToken, Task> watch)
    {
        using var unread = new CancellationTokenSource();
        Task watching = watch(unread.Token);
        bool wasStalled = false;
        while (!watching.IsCompleted && !environment.IsOutputClosed())
        {
            KvException? stall = _stall;
            if (wasStalled != stall is not null)
            {
                wasStalled = stall is not null;
                await environment.Error.WriteLineAsync(
                    stall is null ? "kvctl: the watch has resumed" : $"kvctl: still trying; {stall.Message}");
            }

            await watching.WaitAsync(CheckInterval).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        bool isUnread = !watching.IsCompleted;
        await unread.CancelAsync();
        await watching.ConfigureAwait(isUnread ? ConfigureAwaitOptions.SuppressThrowing : ConfigureAwaitOptions.None);
    }
}
