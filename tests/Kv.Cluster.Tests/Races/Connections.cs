using Google.Protobuf;
using Grpc.Core;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Cluster.Tests.Overload;
using Kv.Protocol.V1;
using Kv.Rpc;
using Kv.Rpc.Client;

namespace Kv.Cluster.Tests.Races;

/// <summary>The connections to every port of a cluster.</summary>
internal sealed class Connections(TestCluster cluster) : IAsyncDisposable
{
    public const int Stores = 3;

    public KvClient Framed { get; } = new(new KvClientOptions { Seeds = cluster.Seeds });

    public KvClient Streamed { get; } = new(new KvClientOptions { Seeds = cluster.Seeds, GrpcOnly = true });

    public KvAdmin Admin { get; } = new(cluster.Seeds, TimeSpan.FromMinutes(1));

    public HttpClient Http { get; } = Flood.NewClient();

    public IReadOnlyList<GrpcChannel> Channels { get; } =
        [.. cluster.Seeds.Select(static seed => GrpcChannel.To(seed, new GrpcChannelOptions()))];

    /// <summary>Whether a call has ended without a result, as any call may.</summary>
    public static bool IsCallError(Exception error) =>
        error is KvException or RpcException or HttpRequestException or IOException or OperationCanceledException;

    public static GrpcMethod<TRequest, TResponse> Method<TRequest, TResponse>(string service, string name)
        where TRequest : class, IMessage<TRequest>
        where TResponse : class, IMessage<TResponse> =>
        new(KvReflection.Descriptor.Services.Single(one => one.Name == service), name);

    public Uri Url(int store, string route) => new($"http://{cluster.Stores[store].Addresses.Http}/v1/{route}");

    public async ValueTask DisposeAsync()
    {
        await Framed.DisposeAsync();
        await Streamed.DisposeAsync();
        await Admin.DisposeAsync();
        Http.Dispose();
        foreach (GrpcChannel channel in Channels)
        {
            channel.Dispose();
        }
    }
}
