// Owns one call that this store routes: its caller, deadline, idempotency key, span and metrics.
// Invariant: the store's client has every right, so each request passes AdmitAsync before it runs (Access law).
using System.Diagnostics;
using System.Globalization;
using Google.Protobuf;
using Kv.Client.Core;
using Kv.Protocol;
using Kv.Protocol.Commands;
using Kv.Protocol.V1;
using Kv.Server.Access;
using Kv.Server.Client;
using Kv.Server.Metrics;
using Kv.Server.Ports;
using Kv.Server.Requests;
using Kv.Store.Access;
using Microsoft.AspNetCore.Http;

namespace Kv.Server.Routing;

/// <summary>What all routed calls of a store share.</summary>
internal sealed record Router(
    StoreClient Client, Callers Callers, CallMemory Memory, GatewayMetrics Metrics, TimeProvider Clock,
    Func<string?> WhyNotServing, Func<uint> Protocol);

internal sealed class RoutedCall(
    Router router, HttpContext http, string protocol, string operation, CancellationToken cancellationToken)
    : IDisposable
{
    public const int TimeoutMsDefault = 10_000;
    public const int TimeoutMsMax = 60_000;

    private const int KeyCharsMax = 255;

    /// <summary>Outcomes with stamps in the future would push those of other callers out of a region.</summary>
    private const ulong AheadMsMax = 10_000;

    private readonly long _began = router.Clock.GetTimestamp();

    private readonly Activity? _span = StoreSpans.IsSampled(http.Request.Headers.TraceParent, out ActivityContext of)
        ? StoreSpans.Start($"{protocol} {operation}", of, store: 0, region: 0)
        : null;

    private string? _error;

    public Caller User { get; } = router.Callers.Of(http);

    public int TimeoutMs { get; set; } = TimeoutMsDefault;

    public int LeftMs => (int)Math.Max(1, TimeoutMs - router.Clock.GetElapsedTime(_began).TotalMilliseconds);

    public uint Protocol => router.Protocol();

    /// <summary>Null = the call has none. The standard's quotes around it are optional.</summary>
    public string? IdempotencyKey => ((string?)http.Request.Headers["Idempotency-Key"])?.Trim('"') switch
    {
        { Length: 0 or > KeyCharsMax } =>
            throw GatewayException.Invalid($"an idempotency key has 1 to {KeyCharsMax} characters"),
        var key => key,
    };

    public async ValueTask AdmitAsync(Request request)
    {
        RequireServing();
        GatewayException.ThrowIf(await User.AdmitAsync(request, LeftMs, cancellationToken));
    }

    public async ValueTask<T> RunAsync<T>(T work)
        where T : ClientOperation
    {
        work.Span = _span;
        await router.Client.RunAsync(work, cancellationToken);
        return work;
    }

    public Task WatchAsync(
        WatchRequest asked, Func<WatchResponse, CancellationToken, Task> send, CancellationToken until)
    {
        RequireServing();
        return RoutedWatch.RunAsync(router.Client, router.Memory, User, asked, send, until);
    }

    public ValueTask<IDisposable> ReserveAsync(long bytes) =>
        router.Memory.ReserveGatheringAsync(bytes, LeftMs, cancellationToken);

    /// <summary>Counts the response to a read against the memory budget and the user's limit.</summary>
    public T Charge<T>(T response)
        where T : IMessage
    {
        // The connection has a copy, and JSON is a further, larger one.
        long bytes = response.CalculateSize() * (protocol == "http" && operation != "get" ? 6L : 2);
        GatewayException.ThrowIf(router.Memory.Reserve(http.Response, bytes, isRequest: false));
        User.Charge(response);
        return response;
    }

    /// <summary>The identity that every store derives for this write; null = the call has no idempotency key.</summary>
    public TransactionId? OnceOf(Request write)
    {
        ulong sentMs = 0;
        if ((string?)http.Request.Headers["Kv-First-Sent"] is { } text)
        {
            if (IdempotencyKey is null
                || !ulong.TryParse(text, CultureInfo.InvariantCulture, out sentMs) || sentMs == 0)
            {
                throw GatewayException.Invalid("Kv-First-Sent is a Unix time in ms, and needs an Idempotency-Key");
            }

            ulong nowMs = Math.Max(
                (ulong)router.Clock.GetUtcNow().ToUnixTimeMilliseconds(), router.Client.RegionTime / 1_000);
            if (sentMs > nowMs + AheadMsMax)
            {
                throw new GatewayException(Failure.FirstSent, "Kv-First-Sent is in the future") { UnixMs = nowMs };
            }
        }

        return IdempotencyKey is { } key
            ? IdempotencyKeys.IdOf(User.Identity.User.Name, key, write, sentMs * 1_000)
            : null;
    }

    public void OnFailure(Failure kind)
    {
        _error = RequestNames.Of(kind);
        router.Metrics.OnFailure(protocol, kind);
    }

    public void Dispose()
    {
        if (operation != "watch")
        {
            router.Metrics.OnEnd(protocol, operation, router.Clock.GetElapsedTime(_began));
        }

        StoreSpans.End(_span, [], _error);
    }

    private void RequireServing()
    {
        if (router.WhyNotServing() is { } why)
        {
            throw new GatewayException(Failure.Unavailable, $"this store does not serve: {why}");
        }
    }
}
