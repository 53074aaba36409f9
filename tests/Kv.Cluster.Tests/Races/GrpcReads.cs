using Google.Protobuf;
using Grpc.Core;
using Kv.Client;
using Kv.Protocol.V1;

namespace Kv.Cluster.Tests.Races;

/// <summary>The read paths of single gRPC calls. They go to any store, so most reach a follower.</summary>
internal sealed class GrpcReads(Connections connections, string service)
{
    public ReadPath[] Paths() =>
    [
        .. PathsOf(ReadMode.Lease, ""),
        .. service == "Kv" ? PathsOf(ReadMode.ReadIndex, " by ReadIndex") : [new("Gateway multiplex", MultiplexAsync)],
        new($"{service} stale get", target => GetAsync(
            target, new() { Mode = ReadMode.ReadIndex, MaxStalenessMs = ReadPath.StalenessMs })) { IsStale = true },
        new($"{service} stale multi-get", target => MultiGetAsync(
            target, new() { Mode = ReadMode.ReadIndex, MaxStalenessMs = ReadPath.StalenessMs })) { IsStale = true },
    ];

    private static void ThrowIfSet(IMessage? error)
    {
        if (error is not null)
        {
            throw new KvException($"{error}");
        }
    }

    private ReadPath[] PathsOf(ReadMode mode, string suffix) =>
    [
        new($"{service} get{suffix}", target => GetAsync(target, new() { Mode = mode })),
        new($"{service} exists{suffix}", target => GetAsync(target, new() { Mode = mode, ExistsOnly = true })),
        new($"{service} multi-get{suffix}", target => MultiGetAsync(target, new() { Mode = mode })),
        new($"{service} scan{suffix}", target => ScanAsync(target, new() { Mode = mode })),
        new($"{service} reverse scan{suffix}", target => ScanAsync(target, new() { Mode = mode, Reverse = true })),
    ];

    private async Task<string?> GetAsync(ReadTarget target, GetRequest request)
    {
        request.Key = ByteString.CopyFromUtf8(target.Key);
        GetResponse response = await CallAsync<GetRequest, GetResponse>(target, "Get", request);
        ThrowIfSet(response.RegionError);
        return !response.Found ? null : request.ExistsOnly ? KeyStates.Present : response.Value.ToStringUtf8();
    }

    private async Task<string?[]> MultiGetAsync(ReadTarget target, MultiGetRequest request)
    {
        request.Keys.Add(target.Group.Names.Select(ByteString.CopyFromUtf8));
        MultiGetResponse response = await CallAsync<MultiGetRequest, MultiGetResponse>(target, "MultiGet", request);
        ThrowIfSet(response.RegionError);
        return [.. response.Results.Select(static one => one.Found ? one.Value.ToStringUtf8() : null)];
    }

    private async Task<string?[]> ScanAsync(ReadTarget target, ScanRequest request)
    {
        request.StartKey = ByteString.CopyFromUtf8(target.Group.Start);
        request.EndKey = ByteString.CopyFromUtf8(target.Group.End);
        List<(string, string)> rows = [];
        ScanResponse page;
        do
        {
            page = await CallAsync<ScanRequest, ScanResponse>(target, "Scan", request);
            ThrowIfSet(page.RegionError);
            rows.AddRange(page.Rows.Select(static row => (row.Key.ToStringUtf8(), row.Value.ToStringUtf8())));
            (request.StartKey, request.EndKey) =
                request.Reverse ? (request.StartKey, page.NextKey) : (page.NextKey, request.EndKey);
        }
        while (page.More);

        return target.Group.ValuesOf(rows, request.Reverse);
    }

    private async Task<string?> MultiplexAsync(ReadTarget target)
    {
        var get = new MultiplexedCall { Get = new GetRequest { Key = ByteString.CopyFromUtf8(target.Key) } };
        using var call = connections.Channels[target.Store].Invoker.AsyncServerStreamingCall(
            Connections.Method<MultiplexRequest, MultiplexResponse>(service, "Multiplex").Method,
            host: null,
            new CallOptions(cancellationToken: target.Token),
            new MultiplexRequest { Calls = { get } });
        MultiplexedResult result = await call.ResponseStream.ReadAllAsync(target.Token)
            .SelectMany(static response => response.Results).SingleAsync(target.Token);
        ThrowIfSet(result.Failure);
        return result.Get.Found ? result.Get.Value.ToStringUtf8() : null;
    }

    private ValueTask<TResponse> CallAsync<TRequest, TResponse>(ReadTarget target, string method, TRequest request)
        where TRequest : class, IMessage<TRequest>
        where TResponse : class, IMessage<TResponse> =>
        connections.Channels[target.Store].CallUnaryAsync(
            Connections.Method<TRequest, TResponse>(service, method), request, options: null, target.Token);
}
