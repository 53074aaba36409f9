// Owns whether the output cache uses the cluster. A denial or a missing response turns the cache off, and pages
// are served uncached. A read in the background turns it on again. Thread-safe.
using Kv.Client.Core;

namespace Kv.Client.AspNetCore;

internal sealed class CacheBreaker(IKvClient client, string name)
{
    /// <summary>Longer than a failover.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    private int _isOff;

    /// <summary>Runs an operation on the key, unless the cluster is unavailable.</summary>
    public async ValueTask RunAsync(
        string key, Func<CancellationToken, ValueTask> operation, CancellationToken cancellationToken)
    {
        if (Volatile.Read(ref _isOff) == 1)
        {
            return;
        }

        using var patience = new CancellationTokenSource(Patience, KvLocks.ClockOf(client, KvLockOptions.Default));
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(patience.Token, cancellationToken);
        try
        {
            await operation(ending.Token).ConfigureAwait(false);
        }
        catch (Exception cause) when (patience.IsCancellationRequested)
        {
            TurnOff(key, new KvUnavailableException($"no response within {Patience.TotalSeconds} s", cause));
        }
        catch (KvException cause) when (
            !cancellationToken.IsCancellationRequested && cause is not KvDiskFullException
            && (BackgroundWork.IsOutage(cause) || cause is KvAccessDeniedException))
        {
            TurnOff(key, cause);
        }
    }

    private void TurnOff(string key, Exception cause)
    {
        if (Interlocked.Exchange(ref _isOff, 1) == 0)
        {
            _ = ProbeAsync(key, cause);
        }
    }

    private async Task ProbeAsync(string key, Exception cause)
    {
        using var work = new BackgroundWork(client, "output cache", name);
        await work.BackOffAsync(cause, CancellationToken.None).ConfigureAwait(false);
        Task probing = work.RetryAsync(
            () => client.ExistsAsync(key).AsTask(), BackgroundWork.MayPass, CancellationToken.None);
        await probing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Volatile.Write(ref _isOff, 0);
        if (probing.IsCompletedSuccessfully)
        {
            work.Report(cause: null);
        }
    }
}
