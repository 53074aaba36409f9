// Owns one Kestrel with one gRPC port: what Grpc.AspNetCore answers, within our limits. Calls are found by their path
// in a table, not by ASP.NET's routing: paths are fixed, and the process is to start at once.
using System.Net;
using Grpc.Core;
using Grpc.Reflection;
using Kv.Server.Admission;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using static System.Net.Security.SslApplicationProtocol;
using Alpha = Grpc.Reflection.V1Alpha;
using V1 = Grpc.Reflection.V1;

namespace Kv.Server.Ports;

internal sealed class GrpcListener : IAsyncDisposable
{
    private static readonly TimeSpan StopPatience = TimeSpan.FromSeconds(5);

    private readonly WebApplication _application;
    private readonly ListenOptions _listen;

    private GrpcListener(WebApplication application, ListenOptions listen) =>
        (_application, _listen) = (application, listen);

    /// <summary>The address in use.</summary>
    public IPEndPoint BoundEndPoint => _listen.IPEndPoint!;

    /// <summary>Listens, or throws <see cref="IOException"/> naming the address that could not be had.</summary>
    public static async Task<GrpcListener> StartAsync(
        GrpcPort port, ILoggerFactory loggers, CancellationToken cancellationToken = default)
    {
        WebApplicationBuilder builder = PortHost.NewBuilder(port.Meters);
        builder.Services.AddSingleton<ILoggerFactory>(new PortLoggers(loggers));
        builder.Services.AddGrpc(options =>
        {
            options.MaxReceiveMessageSize = port.ReceiveMessageBytesMax;
            options.IgnoreUnknownServices = true;
            options.CompressionProviders.Clear();
            options.CompressionProviders.Add(new BoundedGzip(port.ReceiveMessageBytesMax));
        });
        if (port.Tls is not null)
        {
            builder.WebHost.UseKestrelHttpsConfiguration();
        }

        builder.WebHost.UseSockets(sockets =>
        {
            // Handlers only hand messages over and never block, so a message is parsed on the thread that received it.
            sockets.UnsafePreferInlineScheduling = true;
            sockets.WaitForDataBeforeAllocatingBuffer = false;
            sockets.MaxReadBufferSize = port.ReadAheadBytes;
        });
        builder.Services.AddConnectionLimits(
            [new ConnectionLimit(port.EndPoint, port.Name, port.ConnectionsMax, TimeProvider.System)]);
        ListenOptions? listen = null;
        FramedStreams? framed = null;
        ILogger log = loggers.CreateLogger("Kv.Rpc");
        builder.WebHost.ConfigureKestrel(kestrel =>
        {
            SetLimits(kestrel, port.StreamWindowBytes);
            kestrel.Listen(port.EndPoint, options => Configure(listen = options, port, () => framed!, log));
        });
        WebApplication application = builder.Build();
        try
        {
            RequestDelegate handler = HandlerOf(application, port, log);
            application.Run(handler);
            framed = new FramedStreams(port, handler, application.Services);
            framed.Begin();
            await application.StartAsync(cancellationToken);
        }
        catch
        {
            await application.DisposeAsync();
            throw;
        }

        return new GrpcListener(application, listen!);
    }

    /// <summary>Takes no new connections and calls, ends streams with UNAVAILABLE, lets unary calls finish until
    /// <paramref name="cancellationToken"/> is cancelled, then closes all connections.</summary>
    public Task StopAsync(CancellationToken cancellationToken = default) => _application.StopAsync(cancellationToken);

    public async ValueTask DisposeAsync()
    {
        using CancellationTokenSource patience = new(StopPatience);
        await StopAsync(patience.Token);
        await _application.DisposeAsync();
    }

    private static RequestDelegate HandlerOf(WebApplication application, GrpcPort port, ILogger log)
    {
        GrpcService[] services = [.. port.HasReflection ? WithReflection(port.Services) : port.Services];
        GrpcCalls calls = new(Map(application, services, log), port.ReceiveMessageBytesMax, port.MessageLimitSetting);
        RequestDelegate answer = calls.AnswerAsync;
        var admission = new GrpcAdmission(
            port.Admission, services.Select(static service => service.Descriptor), port.ReceiveMessageBytesMax);
        return http => port.OtherRequests is { } other && !PortGuide.IsGrpc(http.Request) ? other(http)
            : port.Guide is { } guide && guide.IsMisdirected(http.Request) ? guide.RejectAsync(http)
            : port.Tls?.WhyNotCaller?.Invoke(http.Connection.ClientCertificate!) is { } whyNot
                ? RejectCallerAsync(http, whyNot, log)
            : admission.RunAsync(http, answer);
    }

    private static Task RejectCallerAsync(HttpContext http, string whyNot, ILogger log)
    {
        PortLog.CertificateRefused(log, http.Connection.RemoteIpAddress?.ToString(), whyNot);
        return GrpcCalls.RejectAsync(http, StatusCode.PermissionDenied, $"the caller's certificate {whyNot}");
    }

    private static IEnumerable<RouteEndpoint> Map(WebApplication application, GrpcService[] services, ILogger log)
    {
        // Kestrel waits for its calls when it stops; streams would keep it waiting for ever.
        CancellationToken stopping = application.Services.GetRequiredService<IHostApplicationLifetime>()
            .ApplicationStopping;
        IEndpointRouteBuilder endpoints = application;
        foreach (GrpcService service in services)
        {
            ServerServiceDefinition.Builder definition = ServerServiceDefinition.CreateBuilder();
            service.Bind(new CallBinder(definition, log, stopping) { AdmitsMessages = !service.AdmitsMessages });
            endpoints.MapGrpcService(definition.Build());
        }

        return endpoints.DataSources.SelectMany(static source => source.Endpoints).OfType<RouteEndpoint>();
    }

    private static IEnumerable<GrpcService> WithReflection(IReadOnlyList<GrpcService> services)
    {
        var known = services.Select(static service => service.Descriptor)
            .Append(V1.ServerReflection.Descriptor)
            .Append(Alpha.ServerReflection.Descriptor)
            .ToArray();
        var v1 = new ReflectionV1ServiceImpl(known);
        var alpha = new ReflectionServiceImpl(known);
        return
        [
            .. services,
            new GrpcService(V1.ServerReflection.Descriptor, binder => V1.ServerReflection.BindService(binder, v1)),
            new GrpcService(
                Alpha.ServerReflection.Descriptor, binder => Alpha.ServerReflection.BindService(binder, alpha)),
        ];
    }

    /// <summary>What streams of batches need.</summary>
    private static void SetLimits(KestrelServerOptions kestrel, int windowBytes)
    {
        kestrel.AddServerHeader = false;
        KestrelServerLimits limits = kestrel.Limits;

        // What is too large is told by each message's length. A rate would be one for all calls of a connection: where
        // one body stalls it ends the others too. A call that stalls has its deadline.
        limits.MaxRequestBodySize = null;
        limits.MinRequestBodyDataRate = null;
        limits.KeepAliveTimeout = TimeSpan.FromMinutes(10);
        limits.MaxResponseBufferSize = windowBytes / 4;
        limits.Http2.InitialConnectionWindowSize = 2 * windowBytes;
        limits.Http2.InitialStreamWindowSize = windowBytes;
        limits.Http2.MaxFrameSize = Math.Clamp(windowBytes / 8, 16 * 1024, 256 * 1024);
        limits.Http2.MaxStreamsPerConnection = 1024;
        limits.Http2.KeepAlivePingDelay = TimeSpan.FromSeconds(20);
        limits.Http2.KeepAlivePingTimeout = TimeSpan.FromSeconds(10);
    }

    private static void Configure(ListenOptions listen, GrpcPort port, Func<FramedStreams> framed, ILogger log)
    {
        listen.Protocols = HttpProtocols.Http2;
        if (port.Switch is { } hostSwitch)
        {
            listen.Use(next => connection => hostSwitch.RunAsync(connection, next));
        }

        ConnectionGuard guard = new(port, log);
        listen.Use(next => connection => guard.RunAsync(connection, next));
        if (port.Tls is { } tls)
        {
            // A caller that offers both gets HTTP/2, since a proxy for gRPC may do so.
            tls.Apply(listen, log, port.Guide is null ? [Http2] : [Http2, Http11]);
            listen.Use(next => connection => guard.RunBehindTlsAsync(connection, next));
        }

        listen.Use(next => connection => framed().RunAsync(connection, next));

        // Only stores call a port without users.
        if (port.Admission.Callers is not null)
        {
            var pace = CallPace.OnThreadPool();
            listen.Use(next => connection =>
            {
                ClientClock clock = connection.Features.Get<PortConnection>()!.ClientClock;
                connection.Transport = new PacedInput(connection.Transport, pace, clock);
                return next(connection);
            });
        }
    }
}
