using Kv.Client.Core;
using Microsoft.Extensions.Logging;

namespace Kv.Client;

/// <summary>An instance of a service, which heartbeats keep registered until it is disposed.</summary>
public sealed class KvRegistration : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly BackgroundWork _work;
    private readonly Task _keeping;
    private volatile KvLock _lease;

    internal KvRegistration(IKvClient client, KvLock lease, KvLockOptions options, string? whyNotDiscoverable)
    {
        _lease = lease;
        _work = new BackgroundWork(client, "registration", lease.Name);
        WhyNotDiscoverable = whyNotDiscoverable;
        if (whyNotDiscoverable is not null)
        {
            _work.Log?.LogWarning("service discovery cannot use {Name}: {Reason}", lease.Name, whyNotDiscoverable);
        }

        _keeping = KeepAsync(new LockAttempt(client, lease.Name, options));
    }

    /// <summary>Gets why HTTP clients cannot find or call the instance by service discovery; null = they can.</summary>
    public string? WhyNotDiscoverable { get; }

    /// <summary>Gets why the instance is not registered now; null = it is.</summary>
    public Exception? Failure => _work.Failure;

    /// <summary>Gets whether its heartbeats succeed. After an outage or a denial it registers again.</summary>
    public bool IsRegistered => _lease.IsHeld;

    /// <summary>Removes the instance at once. If the cluster is unreachable, the instance expires.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _keeping.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _work.Dispose();
        await _lease.DisposeAsync().ConfigureAwait(false);
    }

    private async Task KeepAsync(LockAttempt attempt)
    {
        while (true)
        {
            using (var ended = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token, _lease.Lost))
            {
                await Task.Delay(Timeout.InfiniteTimeSpan, ended.Token)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
            }

            _stop.Token.ThrowIfCancellationRequested();
            _work.Report(new KvException($"its heartbeats have ended: {_lease.LostReason}"));
            await _work.RetryAsync(() => RegisterAgainAsync(attempt), BackgroundWork.MayPass, _stop.Token)
                .ConfigureAwait(false);
            _work.Report(cause: null);
        }
    }

    /// <summary>The key usually outlives an outage. Renewing it leaves no moment without the instance.</summary>
    private async Task RegisterAgainAsync(LockAttempt attempt) =>
        _lease = await attempt.TakeOwnAsync(_lease.Token, _stop.Token).ConfigureAwait(false)
            ?? await attempt.WaitAndTakeAsync(_stop.Token).ConfigureAwait(false);
}
