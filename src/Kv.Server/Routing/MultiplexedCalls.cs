// Owns the independent calls of one request. Each is admitted, checked and counted as if it had come alone (Access,
// Share and Memory laws), and a slow one delays another's result by about GatherTime. Once a call has begun, no
// GatewayException ends the stream: its kind would tell the client that nothing was done.
using Kv.Server.Admission;
using Microsoft.AspNetCore.Http;

namespace Kv.Server.Routing;

internal static class MultiplexedCalls
{
    public const int CallsMax = 64;
}

/// <summary>One of the calls of a request.</summary>
/// <param name="Operation">Its name in metrics.</param>
/// <param name="Run">Returns its result, and about how many bytes that has.</param>
internal sealed record IndependentCall<T>(string Operation, Func<RoutedCall, ValueTask<(T Result, long Bytes)>> Run)
{
    public string? IdempotencyKey { get; init; }

    public string? FirstSent { get; init; }
}

/// <summary>The result of one call, or else its failure.</summary>
internal readonly record struct CallResult<T>(int Index, T? Result, long Bytes, GatewayException? Failure);

/// <param name="router">Of the store.</param>
/// <param name="http">The request that carries the calls.</param>
/// <param name="protocol">Its name in metrics.</param>
/// <param name="timeoutMs">Of each call.</param>
/// <param name="cancellationToken">Ends all calls.</param>
internal sealed class MultiplexedCalls<T>(
    Router router, HttpContext http, string protocol, int timeoutMs, CancellationToken cancellationToken)
{
    /// <summary>A message ends with the result that reaches this size.</summary>
    private const int MessageBytesTarget = 256 * 1024;

    /// <summary>
    /// A result waits so long for the others. Each message costs both sides a system call, and the callers that one
    /// message wakes share their next request.
    /// </summary>
    private static readonly TimeSpan GatherTime = TimeSpan.FromMilliseconds(2);

    private readonly PortCall _carrier = PortCall.Of(http);
    private readonly List<Task<CallResult<T>>> _unsent = [];
    private PortCall[] _ports = [];

    /// <summary>Of the results that are not sent yet. Each call adds its own.</summary>
    private long _readyBytes;

    /// <summary>Whether the calls pass when their tenant's other requests are rejected.</summary>
    public bool IsUrgent { get; init; }

    /// <param name="calls">They run concurrently.</param>
    /// <param name="send">Writes some results as one message.</param>
    public async Task RunAsync(IList<IndependentCall<T>> calls, Func<List<CallResult<T>>, Task> send)
    {
        if (calls.Count is 0 or > MultiplexedCalls.CallsMax)
        {
            throw GatewayException.Invalid(
                $"the message holds {calls.Count} calls, 1 to {MultiplexedCalls.CallsMax} are allowed");
        }

        if (http.Request.Headers.ContainsKey("Idempotency-Key") || http.Request.Headers.ContainsKey("Kv-First-Sent"))
        {
            throw GatewayException.Invalid("give each call an idempotency_key and a first_sent, in place of headers");
        }

        _ports = [.. calls.Select(_ => new PortCall(_carrier) { ResponseCopies = _carrier.ResponseCopies })];
        _carrier.UnsentBytes = () => _ports.Sum(static port => port.HeldBytes);
        try
        {
            _unsent.AddRange(calls.Select(RunOneAsync));
            Task all = Task.WhenAll(_unsent.Cast<Task>());
            while (_unsent.Count > 0)
            {
                await Task.WhenAny(_unsent);
                if (!all.IsCompleted && Interlocked.Read(ref _readyBytes) < MessageBytesTarget)
                {
                    await all.WaitAsync(GatherTime, router.Clock, CancellationToken.None)
                        .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                }

                await SendReadyAsync(send);
            }
        }
        finally
        {
            await Task.WhenAll(_unsent.Cast<Task>()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Array.ForEach(_ports, static port => port.Dispose());
        }
    }

    private async Task<CallResult<T>> RunOneAsync(IndependentCall<T> asked, int index)
    {
        using var call = new RoutedCall(router, http, protocol, asked.Operation, cancellationToken)
        {
            Port = _ports[index],
            TimeoutMs = timeoutMs,
            KeyHeader = asked.IdempotencyKey,
            FirstSentHeader = asked.FirstSent,
        };
        try
        {
            GatewayException.ThrowIf(call.Port.Begin(PortCall.CallBytes, IsUrgent));
            (T result, long bytes) = await asked.Run(call);
            Interlocked.Add(ref _readyBytes, bytes);
            return new CallResult<T>(index, result, bytes, Failure: null);
        }
        catch (Exception cause) when (GatewayException.From(cause) is { } failure)
        {
            call.OnFailure(failure);
            return new CallResult<T>(index, Result: default, Bytes: 0, failure);
        }
    }

    private async Task SendReadyAsync(Func<List<CallResult<T>>, Task> send)
    {
        List<CallResult<T>> ready = [];
        long bytes = 0;
        for (int i = _unsent.Count - 1; i >= 0 && bytes < MessageBytesTarget; i--)
        {
            if (_unsent[i].IsCompleted)
            {
                ready.Add(await _unsent[i]);
                bytes += ready[^1].Bytes;
                _unsent.RemoveAt(i);
            }
        }

        Interlocked.Add(ref _readyBytes, -bytes);
        await _carrier.AwaitClientAsync(new ValueTask(send(ready)));
        ready.ForEach(sent => _ports[sent.Index].Dispose());
    }
}
