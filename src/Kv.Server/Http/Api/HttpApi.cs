// Owns what holds for every request to /v1: who may send it, which route serves it, and how a failure is reported.
using Kv.Protocol.Access;
using Kv.Protocol.V1;
using Kv.Server.Admission;
using Kv.Server.Options;
using Kv.Server.Ports;
using Kv.Server.Routing;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;
using MinDataRate = Microsoft.AspNetCore.Server.Kestrel.Core.MinDataRate;

namespace Kv.Server.Http.Api;

internal sealed class HttpApi(ServerOptions options, Router router)
{
    /// <summary>The target is text, is split, and is decoded.</summary>
    private const int UrlCopies = 6;

    /// <summary>A slow body keeps its share of the memory budget.</summary>
    private static readonly MinDataRate RateMin = new(bytesPerSecond: 16 << 10, TimeSpan.FromSeconds(5));

    /// <summary>Path and query as they were sent; null = the request is not for the API.</summary>
    public static string? TargetOf(HttpContext http)
    {
        // A proxy may send the scheme and the host too.
        string target = http.Features.GetRequiredFeature<IHttpRequestFeature>().RawTarget;
        target = !target.StartsWith('/') && target.Split('/', 4) is [_, "", _, var rest] ? "/" + rest : target;
        return target.StartsWith("/v1/", StringComparison.Ordinal) || target == "/v1" ? target : null;
    }

    public static async Task DescribeAsync(ApiRequest request)
    {
        await using Stream document = typeof(HttpApi).Assembly.GetManifestResourceStream("openapi.json")!;
        request.Http.Response.ContentType = "application/json";
        await document.CopyToAsync(request.Http.Response.Body, request.Http.RequestAborted);
    }

    /// <param name="http">The request.</param>
    /// <param name="target">Of <see cref="TargetOf"/>.</param>
    /// <param name="isLibrary">Whether a client library sends it to the client port, which needs no http.api.</param>
    public async Task HandleAsync(HttpContext http, string target, bool isLibrary)
    {
        if (!HttpProtocol.IsHttp2(http.Request.Protocol))
        {
            http.Features.GetRequiredFeature<IHttpMinRequestBodyDataRateFeature>().MinDataRate = RateMin;
            http.Features.GetRequiredFeature<IHttpMinResponseDataRateFeature>().MinDataRate = RateMin;
        }

        // Routes have their own limits. Kestrel discards an unread body for some seconds, unless it is over this one:
        // then it closes the connection, and the client may lose the response.
        http.Features.GetRequiredFeature<IHttpMaxRequestBodySizeFeature>().MaxRequestBodySize = null;
        IHeaderDictionary headers = http.Response.Headers;
        (headers.CacheControl, headers.XContentTypeOptions) = ("no-store", "nosniff");
        headers.ContentSecurityPolicy = "sandbox";
        string[] parts = target.Split('?', 2);
        string method = HttpMethods.IsHead(http.Request.Method) ? HttpMethods.Get : http.Request.Method;
        ApiRoute? route = Array.Find(ApiRoute.All, one => one.Method == method && one.Matches(parts[0]));
        using var call = new RoutedCall(router, http, "http", route?.Operation ?? "other", http.RequestAborted);
        try
        {
            CheckCaller(http, call, isLibrary);
            CheckShape(http, route ?? throw NoRoute(http, parts[0]));
            call.Port.ResponseCopies = route.ResponseCopies;
            GatewayException.ThrowIf(call.Port.Begin(PortCall.CallBytes + (target.Length * UrlCopies), route.IsUrgent));
            var request = new ApiRequest(http, call, router, options.Store.Limits);
            await request.ParseAsync(route, parts[0], parts is [_, var query] ? query : "");
            await (route.TakesHeartbeats && http.HasHeartbeats()
                ? ResponseLines.RunWithHeartbeatsAsync(http, router.Clock, () => route.Run(request))
                : route.Run(request));
        }
        catch (Exception cause) when (FailureOf(cause) is { } failure)
        {
            call.OnFailure(failure);
            bool isEvent =
                route?.IsStream == true && (http.Response.HasStarted || WatchRoute.Reconnects(http, failure));
            await (isEvent ? WatchRoute.FailAsync(http, failure) : http.FailAsync(failure));
        }
        catch (Exception cause) when (cause is OperationCanceledException or IOException)
        {
            // The client has gone. Ending normally would send the status 200.
            http.Abort();
        }
    }

    private static GatewayException? FailureOf(Exception cause) => cause switch
    {
        BadHttpRequestException { StatusCode: 408 } => new(Failure.TooSlow, "the body arrives too slowly"),
        BadHttpRequestException => GatewayException.Invalid(cause.Message),
        _ => GatewayException.From(cause),
    };

    private static GatewayException NoRoute(HttpContext http, string path)
    {
        string methods = string.Join(", ", ApiRoute.All.Where(one => one.Matches(path)).Select(one => one.Method));
        methods += methods.Contains("GET", StringComparison.Ordinal) ? ", HEAD" : "";
        http.Response.Headers.Allow = methods.Length > 0 ? methods : null;
        return methods.Length > 0
            ? new(Failure.WrongMethod, $"this route takes {methods}")
            : new(Failure.NoRoute, $"the routes are {string.Join(' ', ApiRoute.All.Select(r => r.Path).Distinct())}");
    }

    /// <summary>A condition or a coding that the route would ignore is an error.</summary>
    private static void CheckShape(HttpContext http, ApiRoute route)
    {
        IHeaderDictionary headers = http.Request.Headers;
        if (route.Path != "/v1/keys/" && route.Method != "GET" && new Preconditions(headers).Exist)
        {
            throw GatewayException.Invalid("If-Match and If-None-Match work on /v1/keys only; use /v1/transact");
        }

        // Kestrel undoes the last coding only.
        if (headers.GetCommaSeparatedValues("Transfer-Encoding").Length > 1)
        {
            throw new GatewayException(Failure.Unsupported, "the only supported Transfer-Encoding is chunked");
        }
    }

    private void CheckCaller(HttpContext http, RoutedCall call, bool isLibrary)
    {
        if (!options.HasHttpApi && !isLibrary)
        {
            // A library has the wrong address, and no setting or credential would help it.
            throw !string.IsNullOrEmpty(http.Request.Headers[HttpEndpoints.LibraryHeader])
                ? GatewayException.Invalid(PortGuide.OfHttpPort(options).Text)
                : new GatewayException(Failure.Denied, "the HTTP API is off: start the store with http.api=true");
        }

        // Browsers send Origin with every write, and a page can neither remove nor forge these two.
        IHeaderDictionary headers = http.Request.Headers;
        if (headers.Origin.Count > 0 || (string?)headers["Sec-Fetch-Site"] is "cross-site" or "same-site")
        {
            throw new GatewayException(Failure.Denied, "the HTTP API does not serve web pages (header Origin)");
        }

        if (options.TlsOfClients == CallerCertificate.Client && http.Connection.ClientCertificate is null)
        {
            throw new GatewayException(Failure.Denied, "tls.clients asks for a client certificate");
        }

        // Before a body takes memory.
        GatewayException.ThrowIf(call.User.Admit("http", new Need(AccessRight.Any)));
    }
}
