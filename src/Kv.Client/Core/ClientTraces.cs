using System.Diagnostics;
using Google.Protobuf;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>
/// Passes the trace context to the stores, and records transactions and single attempts. These have a source of their
/// own, because <c>Kv.Client</c> promises one activity per operation.
/// </summary>
internal static class ClientTraces
{
    public const string Name = "Kv.Client.Details";

    /// <summary>The custom property of an attempt that holds the store's <see cref="RequestTiming"/>.</summary>
    public const string TimingProperty = "kv.timing";

    public static readonly ActivitySource Source = new(Name);

    /// <summary>On the pump's turn, which must keep its own current activity.</summary>
    public static void OnSending(Call call, Request request, string address, bool showsKey)
    {
        if (call.Span is not { } operation)
        {
            return;
        }

        if (showsKey && FirstKey(request) is { } key)
        {
            operation.SetTag("kv.key", KeyText.Of(key.Span));
        }

        Activity? current = Activity.Current;
        Activity.Current = null;
        call.Attempt = Source
            .StartActivity(
                "send " + RequestNames.Of(RequestNames.KindOf(request)), ActivityKind.Client, operation.Context)
            ?.SetTag("kv.store.address", address).SetTag("kv.region.id", (long)request.RegionId);
        Activity.Current = current;
        request.Traceparent = (call.Attempt ?? operation).Id ?? "";
        request.Tracestate = operation.TraceStateString ?? "";
    }

    /// <summary>Ends the call's attempt; a null <paramref name="response"/> means that none came.</summary>
    public static void OnLanded(Call call, Response? response)
    {
        if (call.Attempt is not { } attempt)
        {
            return;
        }

        if (response is not { Error: null })
        {
            attempt.SetStatus(ActivityStatusCode.Error)
                .SetTag("error.type", response is null ? "no_response" : RequestNames.Of(response.Error));
        }

        attempt.SetCustomProperty(TimingProperty, response?.Timing);
        Activity? current = Activity.Current;
        attempt.Dispose();
        Activity.Current = current;
        call.Attempt = null;
    }

    private static ByteString? FirstKey(Request request) => request.Get?.Key ?? request.Scan?.StartKey
        ?? request.MultiGet?.Keys.FirstOrDefault()
        ?? (request.Write?.Mutations ?? request.Step?.Mutations)?.FirstOrDefault()?.Key;
}
