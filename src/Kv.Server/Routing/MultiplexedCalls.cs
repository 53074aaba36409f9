// Owns the independent calls of one request. Each is admitted, checked and counted as if it had come alone (Access,
// Share and Memory laws), and none waits for another. Once a call has begun, no GatewayException ends the stream: its
// kind would tell the client that nothing was done.
using Kv.Protocol.V1;
using Kv.Server.Admission;
using Microsoft.AspNetCore.Http;

namespace Kv.Server.Routing;

/// <summary>The response to one call, or else its failure.</summary>
internal readonly record struct CallResult(int Index, Response? Response, GatewayException? Failure);

/// <param name="router">Of the store.</param>
/// <param name="http">The request that carries the calls.</param>
/// <param name="protocol">Its name in metrics.</param>
/// <param name="timeoutMs">Of each call.</param>
/// <param name="cancellationToken">Ends all calls.</param>
internal sealed class MultiplexedCalls(
    Router router, HttpContext http, string protocol, int timeoutMs, CancellationToken cancellationToken)
{
    public const int CallsMax = 64;

    /// <summary>A message ends with the result that reaches this size.</summary>
    private const int MessageBytesTarget = 256 * 1024;

    private readonly PortCall _carrier = PortCall.Of(http);
    private readonly List<Task<CallResult>> _unsent = [];
    private PortCall[] _ports = [];

    /// <param name="calls">They run concurrently.</param>
    /// <param name="send">Writes some results as one message.</param>
    public async Task RunAsync(IList<MultiplexedCall> calls, Func<List<CallResult>, Task> send)
    {
        if (calls.Count is 0 or > CallsMax)
        {
            throw GatewayException.Invalid($"the message holds {calls.Count} calls, 1 to {CallsMax} are allowed");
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
            while (_unsent.Count > 0)
            {
                // Results that are about to arrive share the message.
                await Task.WhenAny(_unsent);
                await Task.Yield();
                await SendReadyAsync(send);
            }
        }
        finally
        {
            await Task.WhenAll(_unsent.Cast<Task>()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Array.ForEach(_ports, static port => port.Dispose());
        }
    }

    private static ValueTask<Response> ExecuteAsync(RoutedCall call, MultiplexedCall asked) => asked switch
    {
        { Get: { Context: null } get } => call.GetAsync(Client.UnaryMessages.Of(get)),
        { Write: { Context: null, Identity: null } write } => call.WriteAsync(write.Mutations),
        { Get: null, Write: null } => throw GatewayException.Invalid("the call is neither a get nor a write"),
        _ => throw GatewayService.RoutingRejection(),
    };

    private async Task<CallResult> RunOneAsync(MultiplexedCall asked, int index)
    {
        using var call = new RoutedCall(router, http, protocol, asked.Get is null ? "write" : "get", cancellationToken)
        {
            Port = _ports[index],
            TimeoutMs = timeoutMs,
            KeyHeader = asked.IdempotencyKey is "" ? null : asked.IdempotencyKey,
            FirstSentHeader = asked.FirstSent is "" ? null : asked.FirstSent,
        };
        try
        {
            GatewayException.ThrowIf(call.Port.Begin(PortCall.CallBytes, isUrgent: false));
            return new CallResult(index, await ExecuteAsync(call, asked), Failure: null);
        }
        catch (Exception cause) when (GatewayException.From(cause) is { } failure)
        {
            call.OnFailure(failure);
            return new CallResult(index, Response: null, failure);
        }
    }

    private async Task SendReadyAsync(Func<List<CallResult>, Task> send)
    {
        List<CallResult> ready = [];
        long bytes = 0;
        for (int i = _unsent.Count - 1; i >= 0 && bytes < MessageBytesTarget; i--)
        {
            if (_unsent[i].IsCompleted)
            {
                ready.Add(await _unsent[i]);
                bytes += ready[^1].Response?.CalculateSize() ?? 0;
                _unsent.RemoveAt(i);
            }
        }

        await _carrier.AwaitClientAsync(new ValueTask(send(ready)));
        ready.ForEach(sent => _ports[sent.Index].Dispose());
    }
}
