// Owns the calls of one Gateway.Multiplex. Each is admitted, checked and counted as if it had come alone (Access, Share
// and Memory laws), and none waits for another. Once a call has begun, no GatewayException ends the stream: its kind
// would tell the client that nothing was done.
using Grpc.Core;
using Kv.Protocol.V1;
using Kv.Server.Admission;
using Kv.Server.Client;
using Kv.Server.Ports;

namespace Kv.Server.Routing;

internal sealed class MultiplexedCalls(
    Router router, StreamContext context, IServerStreamWriter<MultiplexResponse> responses)
{
    public const int CallsMax = 64;

    /// <summary>A message ends with the result that reaches this size.</summary>
    private const int MessageBytesTarget = 256 * 1024;

    private readonly PortCall _carrier = PortCall.Of(context.Http);
    private readonly int _timeoutMs = router.TimeoutMsOf(context, context.Http);
    private readonly List<Task<MultiplexedResult>> _unsent = [];
    private PortCall[] _ports = [];

    public async Task RunAsync(IList<MultiplexedCall> calls)
    {
        if (calls.Count is 0 or > CallsMax)
        {
            throw GatewayException.Invalid($"the message holds {calls.Count} calls, 1 to {CallsMax} are allowed");
        }

        if (context.Http.Request.Headers.ContainsKey("Idempotency-Key"))
        {
            throw GatewayException.Invalid("give each call an idempotency_key, in place of the header");
        }

        _ports = [.. calls.Select(_ => new PortCall(_carrier))];
        _carrier.UnsentBytes = () => _ports.Sum(static port => port.HeldBytes);
        try
        {
            _unsent.AddRange(calls.Select(RunOneAsync));
            while (_unsent.Count > 0)
            {
                // Results that are about to arrive share the message.
                await Task.WhenAny(_unsent);
                await Task.Yield();
                await SendReadyAsync();
            }
        }
        finally
        {
            await Task.WhenAll(_unsent.Cast<Task>()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Array.ForEach(_ports, static port => port.Dispose());
        }
    }

    private static async ValueTask<MultiplexedResult> ExecuteAsync(RoutedCall call, MultiplexedCall asked) =>
        asked switch
        {
            { Get: { Context: null } get } =>
                new() { Get = UnaryMessages.ToGet(await call.GetAsync(UnaryMessages.Of(get))) },
            { Write: { Context: null, Identity: null } write } =>
                new() { Write = UnaryMessages.ToWrite(await call.WriteAsync(write.Mutations)) },
            { Get: null, Write: null } => throw GatewayException.Invalid("the call is neither a get nor a write"),
            _ => throw GatewayService.RoutingRejection(),
        };

    private async Task<MultiplexedResult> RunOneAsync(MultiplexedCall asked, int index)
    {
        string operation = asked.Get is null ? "write" : "get";
        using var call = new RoutedCall(router, context.Http, "grpc", operation, context.CancellationToken)
        {
            Port = _ports[index],
            TimeoutMs = _timeoutMs,
            KeyHeader = asked.IdempotencyKey is "" ? null : asked.IdempotencyKey,
            FirstSentHeader = asked.FirstSent is "" ? null : asked.FirstSent,
        };
        MultiplexedResult result;
        try
        {
            GatewayException.ThrowIf(call.Port.Begin(PortCall.CallBytes, isUrgent: false));
            result = await ExecuteAsync(call, asked);
        }
        catch (Exception cause) when (GatewayException.From(cause) is { } failure)
        {
            call.OnFailure(failure);
            result = new MultiplexedResult { Failure = new CallFailure { Message = StatusText.Cut(failure.Message) } };
            foreach (Metadata.Entry trailer in failure.ToRpc().Trailers)
            {
                result.Failure.Trailers.Add(trailer.Key, trailer.Value);
            }
        }

        result.Index = (uint)index;
        return result;
    }

    private async Task SendReadyAsync()
    {
        var message = new MultiplexResponse();
        long bytes = 0;
        for (int i = _unsent.Count - 1; i >= 0 && bytes < MessageBytesTarget; i--)
        {
            if (_unsent[i].IsCompleted)
            {
                message.Results.Add(await _unsent[i]);
                bytes += message.Results[^1].CalculateSize();
                _unsent.RemoveAt(i);
            }
        }

        await _carrier.AwaitClientAsync(new ValueTask(responses.WriteAsync(message, context.CancellationToken)));
        foreach (MultiplexedResult sent in message.Results)
        {
            _ports[sent.Index].Dispose();
        }
    }
}
