using System.Collections.Concurrent;
using Google.Protobuf;
using Kv.Bench.Etcd;
using Kv.Bench.Loads;
using Kv.Rpc;
using Kv.Rpc.Client;

namespace Kv.Bench;

/// <summary>All watches share one stream, and each waiter reuses a lease, as in etcd's own client.</summary>
internal sealed class EtcdCoordination(Func<GrpcChannel> channel) : ICoordination
{
    private static readonly GrpcMethod<WatchRequest, WatchResponse> Watch =
        new(EtcdReflection.Descriptor.Services[1], "Watch");

    private static readonly GrpcMethod<LeaseGrantRequest, PutResponse> Grant =
        new(EtcdReflection.Descriptor.Services[2], "LeaseGrant");

    private static readonly GrpcMethod<LockRequest, LockResponse> Lock =
        new(EtcdLockReflection.Descriptor.Services[0], "Lock");

    private static readonly GrpcMethod<LockRequest, LockResponse> Unlock =
        new(EtcdLockReflection.Descriptor.Services[0], "Unlock");

    private readonly ConcurrentQueue<long> _leases = new();
    private readonly ConcurrentQueue<(TaskCompletionSource Created, Action OnChange)> _creating = new();
    private GrpcDuplexCall<WatchRequest, WatchResponse>? _stream;
    private Task _reading = Task.CompletedTask;

    public async Task WatchAsync(byte[] start, byte[] end, Action onChange)
    {
        if (_stream is null)
        {
            _stream = channel().OpenDuplex(Watch);
            _reading = ReadAsync(_stream);
        }

        // etcd finds the watchers of single keys faster than those of ranges.
        var range = new RangeRequest { Key = ByteString.CopyFrom(start) };
        range.RangeEnd = end.Length == start.Length + 1 ? ByteString.Empty : ByteString.CopyFrom(end);
        var created = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _creating.Enqueue((created, onChange));
        await _stream.WriteAsync(new WatchRequest { CreateRequest = range });
        await await Task.WhenAny(created.Task, _reading);
    }

    public async Task TakeTurnAsync()
    {
        if (!_leases.TryDequeue(out long lease))
        {
            lease = Random.Shared.NextInt64(2, long.MaxValue);
            await channel().CallUnaryAsync(Grant, new LeaseGrantRequest { Id = lease, Ttl = 86_400 });
        }

        LockResponse held = await channel().CallUnaryAsync(
            Lock, new LockRequest { Name = ByteString.CopyFromUtf8("lock"), Lease = lease });
        await channel().CallUnaryAsync(Unlock, new LockRequest { Name = held.Key });
        _leases.Enqueue(lease);
    }

    private async Task ReadAsync(GrpcDuplexCall<WatchRequest, WatchResponse> stream)
    {
        var watchers = new Dictionary<long, Action>();
        while (await stream.ReadAsync() is { } response)
        {
            if (response.Created && _creating.TryDequeue(out (TaskCompletionSource Created, Action OnChange) next))
            {
                watchers[response.WatchId] = next.OnChange;
                next.Created.SetResult();
            }

            for (int i = 0; i < response.Events.Count; i++)
            {
                watchers[response.WatchId]();
            }
        }
    }
}
