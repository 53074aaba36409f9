// Owns the three ports, each with a Kestrel of its own and its share of the file handles: clients can use up their
// connections without touching the stores'.
using System.Diagnostics.Metrics;
using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using Kv.Server.Admission;
using Kv.Server.Http;
using Kv.Server.Options;
using Kv.Server.Ports;
using Kv.Store.Sharing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Hosting;

internal sealed class Listeners(StoreTls? tls, IMeterFactory meters) : IAsyncDisposable
{
    /// <summary>A message between stores: a batch of appends with room to spare.</summary>
    private const int PeerMessageBytesMax = 96 * 1024 * 1024;

    /// <summary>A URL with two of the longest keys, percent-encoded, and a continuation token.</summary>
    private const int HttpHeadBytesMax = 64 << 10;

    /// <summary>Stay free for probes and administration when the tenants have taken all others.</summary>
    private const int UrgentConnections = 8;

    /// <summary>What a connection keeps of a response after its request has released the memory.</summary>
    private const int HttpResponseBufferBytes = 16 << 10;

    private static readonly TimeSpan StopPatience = TimeSpan.FromSeconds(2);

    private readonly List<GrpcListener> _grpc = [];
    private readonly Http1Handover _handover = new();
    private WebApplication? _http;

    /// <summary>The connections with a request in progress on one port that serves data.</summary>
    public static FairPool ConnectionPool(ServerOptions options, Resource port)
    {
        long limit = FairShare.LimitOf(ClientConnections(options) - UrgentConnections);
        string name = $"the {limit} active connections (memory.bytesMax, ulimit -n)";
        return new FairPool(port, limit, name, TimeProvider.System);
    }

    public Task ListenPeerAsync(
        ServerOptions options,
        GrpcService[] services,
        Func<X509Certificate2, string?> whyNotStore,
        CallAdmission admission,
        ILoggerFactory loggers) =>
        ListenAsync(
            "listen.peer",
            new GrpcPort
            {
                EndPoint = options.ListenPeer,
                Name = "peer",
                Guide = PortGuide.OfPeerPort(options),
                FramedPath = options.FramesPeers ? "/raft.v1.Raft/Exchange" : null,
                Services = services,
                Switch = options.Switch,
                Meters = meters,
                Tls = tls is null ? null : tls.PeerPort with { WhyNotCaller = whyNotStore },
                ReceiveMessageBytesMax = PeerMessageBytesMax,
                ConnectionsMax = Share(options).Peer,
                Admission = admission,
            },
            loggers);

    public Task ListenClientAsync(
        ServerOptions options, GrpcService[] services, CallAdmission admission, HttpEndpoints endpoints,
        ILoggerFactory loggers) =>
        ListenAsync(
            "listen.client",
            new GrpcPort
            {
                EndPoint = options.ListenClient,
                Name = "client",
                Guide = PortGuide.OfClientPort(options),
                FramedPath = options.FramesClients ? "/kv.v1.Kv/Pipeline" : null,
                Services = services,
                Switch = options.Switch,
                Meters = meters,
                Http1 = _handover.RunAsync,
                OtherRequests = endpoints.HandleAtClientPortAsync,
                HasReflection = true,
                Tls = tls?.ClientPort,
                ReceiveMessageBytesMax = options.Store.Limits.MessageBytesMax,
                ConnectionsMax = ClientConnections(options),
                StreamWindowBytes = options.Memory.StreamWindowBytes,
                ReadAheadBytes = options.Memory.ReadAheadBytes,
                MessageLimitSetting = "limits.messageBytesMax",
                Admission = admission,
            },
            loggers);

    public async Task ListenHttpAsync(ServerOptions options, HttpEndpoints endpoints, ILoggerFactory loggers)
    {
        FileHandles share = Share(options);
        if (share.IsScarce)
        {
            loggers.CreateLogger("server").LogWarning(
                "this process may open {Limit} files (ulimit -n), which leaves {Client} connections for clients, "
                + "{Peer} for other stores and {Http} for status and metrics at a time: raise the hard limit for more",
                share.Limit,
                share.Client,
                share.Peer,
                share.Http);
        }

        _http = await BindAsync("listen.http", options.ListenHttp, loggers, async own =>
        {
            WebApplication application = BuildHttp(
                options, share.Http + (options.HasHttpApi ? ClientConnections(options) : 0), own);
            application.Run(http => Http1Handover.HasHandedOver(http)
                ? endpoints.HandleAtClientPortAsync(http)
                : endpoints.HandleAsync(http));
            try
            {
                await application.StartAsync();
                return application;
            }
            catch
            {
                await application.DisposeAsync();
                throw;
            }
        });
    }

    public async ValueTask DisposeAsync()
    {
        using var patience = new CancellationTokenSource(StopPatience);
        foreach (GrpcListener server in Enumerable.Reverse(_grpc))
        {
            await server.StopAsync(patience.Token);
            await server.DisposeAsync();
        }

        if (_http is not null)
        {
            await _http.StopAsync(patience.Token);
            await _http.DisposeAsync();
        }

        await _handover.DisposeAsync();
    }

    private async Task ListenAsync(string key, GrpcPort port, ILoggerFactory loggers) =>
        _grpc.Add(await BindAsync(key, port.EndPoint, loggers, own => GrpcListener.StartAsync(port, own)));

    private static FileHandles Share(ServerOptions options) => FileHandles.Share(
        FileHandles.ReadLimit(), (int)Math.Min(options.Store.LogBytesMax / options.LogSegmentBytes, int.MaxValue));

    /// <summary>
    /// Of each port that serves data: what a lone tenant may use, and the room that is left for others.
    /// </summary>
    private static int ClientConnections(ServerOptions options)
    {
        int ports = options.HasHttpApi ? 2 : 1;
        long byMemory = FairShare.CapacityOf(options.Memory.ConnectionsMax / ports) + UrgentConnections;
        return (int)Math.Min(Share(options).Client / ports, byMemory);
    }

    private WebApplication BuildHttp(ServerOptions options, int connectionsMax, ILoggerFactory loggers)
    {
        IPEndPoint point = options.ListenHttp;
        WebApplicationBuilder builder = PortHost.NewBuilder(meters);
        builder.Services.AddSingleton<ILoggerFactory>(new PortLoggers(loggers));
        builder.WebHost.UseKestrelHttpsConfiguration();
        builder.WebHost.UseSockets(static sockets => sockets.MaxReadBufferSize = 2 * HttpHeadBytesMax);
        builder.Services.AddConnectionLimits(
            [new ConnectionLimit(point, "http", connectionsMax, TimeProvider.System)]);
        builder.Services.AddSingleton<IConnectionListenerFactory>(_handover);
        builder.WebHost.ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.Limits.MaxRequestBodySize = 0;
            kestrel.Limits.MaxResponseBufferSize = HttpResponseBufferBytes;
            kestrel.Limits.MaxRequestLineSize = kestrel.Limits.MaxRequestHeadersTotalSize = HttpHeadBytesMax;
            kestrel.Limits.RequestHeadersTimeout = TimeSpan.FromSeconds(10);
            kestrel.Listen(_handover.EndPoint, static listen => listen.Protocols = HttpProtocols.Http1);
            kestrel.Listen(point, listen =>
            {
                listen.Protocols = HttpProtocols.Http1;

                // A caller that offers both gets the first. gRPC offers only the second, and is told the right port.
                tls?.HttpPort.Apply(
                    listen, loggers.CreateLogger("Kv.Rpc"),
                    [SslApplicationProtocol.Http11, SslApplicationProtocol.Http2]);
                var grpc = new GrpcAtHttpPort(PortGuide.OfHttpPort(options).Text, kestrel.Limits.KeepAliveTimeout);
                listen.Use(next => connection => grpc.RunAsync(connection, next));
            });
        });
        return builder.Build();
    }

    private static async Task<T> BindAsync<T>(
        string key, IPEndPoint point, ILoggerFactory loggers, Func<ILoggerFactory, Task<T>> start)
    {
        var own = new StartLoggers(loggers);
        try
        {
            T started = await start(own);
            own.Started();
            return started;
        }
        catch (IOException e)
        {
            string why = e.InnerException is AddressInUseException
                ? "is in use by another process: stop it or choose another port"
                : $"cannot be listened on: {e.Message}";
            throw new StartException(ExitCode.Environment, $"{key} {SettingText.Format(point)} {why}");
        }
        catch (System.Net.Sockets.SocketException e)
        {
            throw new StartException(
                ExitCode.Environment, $"{key} {SettingText.Format(point)} cannot be listened on: {e.Message}");
        }
    }
}
