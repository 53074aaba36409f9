using Google.Protobuf;
using Kv.Bench.Loads;
using Kv.Client;
using Kv.Protocol.V1;
using Kv.Rpc;
using Kv.Rpc.Client;

namespace Kv.Bench;

/// <summary>Unary calls to kv.v1.Gateway, each through a store that does not lead the key's region.</summary>
internal sealed class GatewayTarget(ITarget native, KvClient routes) : PlainTarget(native)
{
    private static readonly GrpcMethod<GetRequest, GetResponse> Get = new(Gateway.Descriptor, "Get");
    private static readonly GrpcMethod<PutRequest, WriteResponse> Put = new(Gateway.Descriptor, "Put");

    private readonly Dictionary<ulong, GrpcChannel> _channels = [];
    private (ReadOnlyMemory<byte> Start, GrpcChannel Channel)[] _regions = [];
    private uint _count;

    public static async Task<GatewayTarget> ConnectAsync(ITarget native, IReadOnlyList<string> seeds)
    {
        var routes = new KvClient(new KvClientOptions { Seeds = seeds });
        var target = new GatewayTarget(native, routes);
        foreach (KvStoreInfo store in await routes.StoresAsync())
        {
            target._channels[store.Id] = GrpcChannel.To(store.ClientAddress, new GrpcChannelOptions());
        }

        await target.FindFollowersAsync();
        return target;
    }

    public override async Task PutAsync(byte[] key, byte[] value, CancellationToken cancellationToken) =>
        await (await ChannelAsync(key)).CallUnaryAsync(
            Put, new() { Key = ByteString.CopyFrom(key), Value = ByteString.CopyFrom(value) }, null, cancellationToken);

    public override async Task<ReadOnlyMemory<byte>?> GetAsync(byte[] key, CancellationToken cancellationToken) =>
        (await (await ChannelAsync(key)).CallUnaryAsync(
            Get, new() { Key = ByteString.CopyFrom(key) }, null, cancellationToken)).Value.Memory;

    public override async ValueTask DisposeAsync()
    {
        _channels.Values.ToList().ForEach(static channel => channel.Dispose());
        await routes.DisposeAsync();
        await base.DisposeAsync();
    }

    private async Task FindFollowersAsync() => _regions =
    [
        .. (await routes.RegionsAsync()).Select(
            region => (region.StartKey, _channels[(region.LeaderStoreId % (ulong)_channels.Count) + 1])),
    ];

    private async ValueTask<GrpcChannel> ChannelAsync(byte[] key)
    {
        // Leaders move.
        await (Interlocked.Increment(ref _count) % 5_000 == 0 ? FindFollowersAsync() : Task.CompletedTask);
        return Array.FindLast(_regions, region => region.Start.Span.SequenceCompareTo(key) <= 0).Channel;
    }
}
