using Google.Protobuf;
using Grpc.Core;
using Kv.Rpc;
using Kv.Rpc.Client;

namespace Kv.Bench.Table;

/// <summary>Plain gRPC calls to the members of a cluster in turn.</summary>
internal sealed class Channels(string[] addresses)
{
    private readonly GrpcChannel[] _channels = Array.ConvertAll(
        addresses,
        static address => GrpcChannel.To(address, new GrpcChannelOptions { ReceiveMessageBytesMax = int.MaxValue }));

    private uint _turn;

    public GrpcChannel Next => _channels[Interlocked.Increment(ref _turn) % _channels.Length];

    public static ByteString Wrap(ReadOnlyMemory<byte> bytes) => UnsafeByteOperations.UnsafeWrap(bytes);

    public Task<TResponse> CallAsync<TRequest, TResponse>(GrpcMethod<TRequest, TResponse> method, TRequest request)
        where TRequest : class, IMessage<TRequest>
        where TResponse : class, IMessage<TResponse> =>
        Next.CallUnaryAsync(method, request).AsTask();

    public async IAsyncEnumerable<TResponse> StreamAsync<TRequest, TResponse>(
        GrpcMethod<TRequest, TResponse> method, TRequest request)
        where TRequest : class, IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>
    {
        using AsyncServerStreamingCall<TResponse> call =
            Next.Invoker.AsyncServerStreamingCall(method.Method, host: null, default, request);
        while (await call.ResponseStream.MoveNext(CancellationToken.None))
        {
            yield return call.ResponseStream.Current;
        }
    }
}
