using System.Collections.Frozen;
using System.Globalization;
using System.IO.Pipelines;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Routing;

namespace Kv.Server.Ports;

/// <summary>
/// Hands the requests of a port to Grpc.AspNetCore, by their path, and puts its words for what a client did wrong into
/// ours, with the codes that gRPC's own page of statuses gives them. Safe for use by several threads.
/// </summary>
internal sealed class GrpcCalls
{
    /// <summary>Has the kind of a failure.</summary>
    public const string ErrorTrailer = "kv-error";

    /// <summary>Of a message over the limit: sending it again does not help.</summary>
    public const string TooLargeKind = "invalid";

    private const string ContentType = "application/grpc";

    // Grpc.AspNetCore's own texts, which say what no code does; a test meets each of them.
    private const string TooLarge = "Received message exceeds the maximum configured message size.";
    private const string TooMany = "Additional data after the message received.";
    private const string Incomplete = "Incomplete message.";
    private const string Threw = "Exception was thrown by handler.";

    private readonly FrozenDictionary<string, RequestDelegate> _calls;
    private readonly FrozenSet<string> _services;
    private readonly int _messageBytesMax;
    private readonly string _limitName;

    public GrpcCalls(IEnumerable<RouteEndpoint> endpoints, int messageBytesMax, string? limitSetting)
    {
        _calls = endpoints.ToFrozenDictionary(
            static endpoint => endpoint.RoutePattern.RawText!,
            static endpoint => endpoint.RequestDelegate!,
            StringComparer.Ordinal);
        _services = _calls.Keys.Select(ServiceOf).ToFrozenSet(StringComparer.Ordinal);
        _messageBytesMax = messageBytesMax;
        _limitName = limitSetting is null ? "" : $" ({limitSetting})";
    }

    /// <summary>Ends a call before its handler has run.</summary>
    public static Task RejectAsync(HttpContext http, StatusCode code, string text)
    {
        http.Response.Headers.ContentType = ContentType;
        Set(http.Response.Headers, code, Uri.EscapeDataString(text));
        return Task.CompletedTask;
    }

    /// <summary>The same, with trailers.</summary>
    public static Task RejectAsync(HttpContext http, RpcException failure)
    {
        foreach (Metadata.Entry trailer in failure.Trailers)
        {
            http.Response.Headers[trailer.Key] = trailer.Value;
        }

        return RejectAsync(http, failure.StatusCode, StatusText.Cut(failure.Status.Detail));
    }

    public Task AnswerAsync(HttpContext http)
    {
        if (!HttpMethods.IsPost(http.Request.Method))
        {
            http.Response.StatusCode = StatusCodes.Status405MethodNotAllowed;
            http.Response.Headers.Allow = HttpMethods.Post;
            return Task.CompletedTask;
        }

        string path = http.Request.Path.Value ?? "";
        if (_calls.TryGetValue(path, out RequestDelegate? call))
        {
            return RunAsync(http, call);
        }

        http.Response.Headers.ContentType = ContentType;
        string text = _services.Contains(ServiceOf(path))
            ? $"service {ServiceOf(path)} has no such method" : "no such service on this port";
        Set(http.Response.Headers, StatusCode.Unimplemented, text);
        return Task.CompletedTask;
    }

    private static string ServiceOf(string path) => path.LastIndexOf('/') is var slash and > 0 ? path[1..slash] : "";

    private static void Set(IHeaderDictionary place, StatusCode code, string text)
    {
        place.GrpcStatus = ((int)code).ToString(CultureInfo.InvariantCulture);
        place.GrpcMessage = text;
    }

    private static bool HasNoMessage(HttpContext http)
    {
        PipeReader body = http.Request.BodyReader;
        if (!body.TryRead(out ReadResult rest))
        {
            return false;
        }

        // Every read has to be ended: a framed stream reads from the same pipe after its call.
        bool isEmpty = rest.Buffer.IsEmpty;
        body.AdvanceTo(rest.Buffer.Start);
        return isEmpty;
    }

    private async Task RunAsync(HttpContext http, RequestDelegate call)
    {
        await call(http);

        // The status goes out when this returns: with the headers if nothing was sent, else behind the messages.
        IHeaderDictionary? place = http.Response.HasStarted
            ? http.Features.Get<IHttpResponseTrailersFeature>()?.Trailers
            : http.Response.Headers;
        string? said = place?.GrpcMessage;
        switch (said)
        {
            case null:
                break;
            case TooLarge:
                Set(
                    place!,
                    StatusCode.ResourceExhausted,
                    $"a message is over the limit of {_messageBytesMax} bytes{_limitName}");
                place![ErrorTrailer] = TooLargeKind;
                break;
            case TooMany:
                Set(place!, StatusCode.Unimplemented, "the call takes one message, and more came");
                break;
            case Incomplete when HasNoMessage(http):
                Set(place!, StatusCode.Unimplemented, "the call takes one message, and none came");
                break;
            case Threw:
                // What handlers throw has a status of its own (CallBinder): this came while a request was read.
                Set(place!, StatusCode.Internal, "a message is malformed");
                break;
        }
    }
}
