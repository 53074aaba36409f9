using System.Collections.Concurrent;
using System.Net;
using Grpc.Core;
using Kv.Protocol;
using Kv.Protocol.Raft.V1;
using Kv.Rpc;
using Kv.Rpc.Client;
using Kv.Server.Peer;
using Kv.Server.Ports;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Server.Tests;

/// <summary>
/// A store whose binary supports only the oldest protocol, at its peer address. It accepts every caller, so only the
/// caller can keep from it what it could not read.
/// </summary>
internal sealed class OlderStore : Protocol.Raft.V1.Raft.RaftBase, IAsyncDisposable
{
    public const uint Version = ProtocolVersion.Oldest;

    private readonly ulong _id;
    private GrpcListener? _server;

    private OlderStore(ulong id) => _id = id;

    /// <summary>What came behind the first message of a stream.</summary>
    public ConcurrentBag<StoreEnvelope> Taken { get; } = [];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static async Task<OlderStore> StartAsync(ulong id, string peerAddress)
    {
        var store = new OlderStore(id);
        var service = new GrpcService(
            RaftReflection.Descriptor.Services[0], binder => Protocol.Raft.V1.Raft.BindService(binder, store));
        var listen = new GrpcPort { EndPoint = IPEndPoint.Parse(peerAddress), Services = [service] };
        store._server = await GrpcListener.StartAsync(listen, NullLoggerFactory.Instance, Token);
        return store;
    }

    /// <summary>Calls another store, and tells why it is turned away.</summary>
    public async Task<string> CallAsync(ulong cluster, ulong to, string peerAddress)
    {
        using var channel = new GrpcChannel(new Uri($"http://{peerAddress}"));
        using GrpcDuplexCall<StoreEnvelope, Welcome> call =
            channel.OpenDuplex(PeerMethods.Exchange, Token);
        var hello = new Hello
        {
            ClusterId = cluster,
            FromStoreId = _id,
            FromIncarnation = 9,
            ToStoreId = to,
            ProtocolVersion = Version,
            NewestProtocol = Version,
        };
        await call.WriteAsync(new StoreEnvelope { Hello = hello });
        RpcException refused =
            await Assert.ThrowsAsync<RpcException>(async () => await call.ReadAsync());
        return refused.Detail;
    }

    public ValueTask DisposeAsync() => _server?.DisposeAsync() ?? ValueTask.CompletedTask;

    public override async Task Exchange(
        IAsyncStreamReader<StoreEnvelope> requests, IServerStreamWriter<Welcome> responses, ServerCallContext context)
    {
        await requests.MoveNext(context.CancellationToken);
        var welcome =
            new Welcome { StoreId = _id, Incarnation = 9, ProtocolVersion = Version, NewestProtocol = Version };
        await responses.WriteAsync(welcome, context.CancellationToken);
        while (await requests.MoveNext(context.CancellationToken))
        {
            Taken.Add(requests.Current);
        }
    }
}
