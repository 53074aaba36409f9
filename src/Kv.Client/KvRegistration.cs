namespace Kv.Client;

/// <summary>An instance of a service, which heartbeats keep registered until it is disposed.</summary>
public sealed class KvRegistration : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _keeping;
    private volatile KvLock _lease;

    internal KvRegistration(IKvClient client, KvLock lease, KvLockOptions options)
    {
        _lease = lease;
        _keeping = KeepAsync(client, options with { WaitThroughOutages = true });
    }

    /// <summary>Gets whether its heartbeats succeed. After an outage it registers again by itself.</summary>
    public bool IsRegistered => _lease.IsHeld;

    /// <summary>Removes the instance at once. If the cluster is unreachable, the instance expires.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _keeping.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task KeepAsync(IKvClient client, KvLockOptions options)
    {
        while (true)
        {
            using (var ended = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token, _lease.Lost))
            {
                await Task.Delay(Timeout.InfiniteTimeSpan, ended.Token)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
            }

            await _lease.DisposeAsync().ConfigureAwait(false);
            _stop.Token.ThrowIfCancellationRequested();
            _lease = await client.LockAsync(_lease.Name, options, _stop.Token).ConfigureAwait(false);
        }
    }
}
