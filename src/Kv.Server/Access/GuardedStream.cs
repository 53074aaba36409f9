using Kv.Protocol.Access;
using Kv.Protocol.V1;
using Kv.Server.Routing;
using Kv.Store.Access;

namespace Kv.Server.Access;

internal static class GuardedStream
{
    private const int UnsureMsMax = 4_000;

    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(500);

    /// <summary>Admits a request that the caller does not retry: a store that has just started is waited for.</summary>
    public static async ValueTask<RegionError?> AdmitAsync(
        this Caller caller, Request request, int waitMsMax, CancellationToken cancellationToken)
    {
        RegionError? error = caller.Admit(request);
        for (int left = Math.Min(waitMsMax, UnsureMsMax); error?.NotReady is not null && left > 50; left -= 50)
        {
            await Task.Delay(50, cancellationToken);
            error = caller.Admit(request);
        }

        return error;
    }

    /// <summary>Yields the items while the caller has the right. A revocation also ends a quiet stream.</summary>
    public static async IAsyncEnumerable<T> WhileAllowedAsync<T>(
        this IAsyncEnumerable<T> source, Caller caller, string call, Need need, Func<RegionError?>? whyEnd = null)
    {
        using var ending = new CancellationTokenSource();
        await using IAsyncEnumerator<T> items = source.GetAsyncEnumerator(ending.Token);
        while (true)
        {
            Task<bool> next = items.MoveNextAsync().AsTask();
            for (bool isDone = false; !isDone;)
            {
                await ((Task)next).WaitAsync(CheckInterval, CancellationToken.None)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                isDone = next.IsCompleted;
                if ((caller.Admit(call, need) ?? whyEnd?.Invoke()) is { } error)
                {
                    await ending.CancelAsync();
                    await ((Task)next).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                    GatewayException.ThrowIf(error);
                }
            }

            if (!await next)
            {
                yield break;
            }

            yield return items.Current;
        }
    }
}
