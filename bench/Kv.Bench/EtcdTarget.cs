using System.Diagnostics;
using Google.Protobuf;
using Kv.Bench.Etcd;
using Kv.Bench.Loads;
using Kv.Ctl.Playground;
using Kv.Rpc;
using Kv.Rpc.Client;

namespace Kv.Bench;

/// <summary>etcd v3, by unary calls over one channel per member in turn, as its own clients do.</summary>
internal sealed class EtcdTarget : ITarget
{
    private readonly GrpcChannel[] _channels;
    private readonly GrpcMethod<RangeRequest, RangeResponse> _range;
    private readonly GrpcMethod<PutRequest, PutResponse> _put;
    private readonly GrpcMethod<TxnRequest, TxnResponse> _txn;
    private readonly CallOptions? _timed = CallTimeout.Value is { } time ? new() { Timeout = time } : null;
    private int _next;

    private EtcdTarget(IReadOnlyList<string> endpoints)
    {
        _channels = [.. endpoints.Select(endpoint => new GrpcChannel(new Uri("http://" + endpoint)))];
        _range = new(EtcdReflection.Descriptor.Services[0], "Range");
        _put = new(EtcdReflection.Descriptor.Services[0], "Put");
        _txn = new(EtcdReflection.Descriptor.Services[0], "Txn");
        Coordination = new EtcdCoordination(() => Channel);
    }

    public string Name => "etcd";

    public ICoordination Coordination { get; }

    private GrpcChannel Channel => _channels[(uint)Interlocked.Increment(ref _next) % _channels.Length];

    /// <summary>Waits until each member answers a linearizable read, which takes a leader.</summary>
    /// <exception cref="LocalClusterException">One did not within this time.</exception>
    public static async Task<EtcdTarget> ConnectAsync(IReadOnlyList<string> endpoints, TimeSpan timeout)
    {
        var target = new EtcdTarget(endpoints);
        var clock = Stopwatch.StartNew();
        foreach (GrpcChannel channel in target._channels)
        {
            await target.WaitReadyAsync(channel, clock, timeout);
        }

        return target;
    }

    public async Task PutAsync(byte[] key, byte[] value, CancellationToken cancellationToken) =>
        await Channel.CallUnaryAsync(
            _put,
            new PutRequest
            {
                Key = UnsafeByteOperations.UnsafeWrap(key),
                Value = UnsafeByteOperations.UnsafeWrap(value)
            },
            _timed,
            cancellationToken);

    public Task PutBothAsync(
        byte[] key, byte[] value, byte[] otherKey, byte[] otherValue, CancellationToken cancellationToken) =>
        LoadAsync([(key, value), (otherKey, otherValue)], cancellationToken);

    public async Task LoadAsync(IEnumerable<(byte[] Key, byte[] Value)> rows, CancellationToken cancellationToken)
    {
        var request = new TxnRequest();
        foreach ((byte[] one, byte[] put) in rows)
        {
            request.Success.Add(new RequestOp
            {
                RequestPut = new PutRequest
                {
                    Key = UnsafeByteOperations.UnsafeWrap(one),
                    Value = UnsafeByteOperations.UnsafeWrap(put),
                },
            });
        }

        await Channel.CallUnaryAsync(_txn, request, _timed, cancellationToken);
    }

    /// <summary>The comparison would miss a delete, but every booking also puts a key.</summary>
    public async Task<int> BookAsync(byte[] start, byte[] end, byte[] seat, int seatsMax)
    {
        var room = new RangeRequest { Key = ByteString.CopyFrom(start), RangeEnd = ByteString.CopyFrom(end) };
        while (true)
        {
            RangeResponse seats = await Channel.CallUnaryAsync(_range, room);
            var request = new TxnRequest();
            request.Compare.Add(new Compare
            {
                Result = Compare.Types.Relation.Less,
                Target = Compare.Types.Field.Mod,
                Key = room.Key,
                RangeEnd = room.RangeEnd,
                ModRevision = seats.Header.Revision + 1,
            });
            if (seats.Kvs.Count >= seatsMax)
            {
                request.Success.Add(new RequestOp { RequestDeleteRange = new() { Key = seats.Kvs[0].Key } });
            }

            request.Success.Add(new RequestOp { RequestPut = new() { Key = ByteString.CopyFrom(seat) } });
            if ((await Channel.CallUnaryAsync(_txn, request)).Succeeded)
            {
                return seats.Kvs.Count;
            }
        }
    }

    public async Task UpdateAsync(byte[] key)
    {
        var read = new RangeRequest { Key = ByteString.CopyFrom(key) };
        for (var clock = Stopwatch.StartNew(); clock.Elapsed < (CallTimeout.Value ?? TimeSpan.MaxValue);)
        {
            RangeResponse held = await Channel.CallUnaryAsync(_range, read, _timed);
            var request = new TxnRequest();
            request.Compare.Add(new Compare
            {
                Result = Compare.Types.Relation.Less,
                Target = Compare.Types.Field.Mod,
                Key = read.Key,
                ModRevision = held.Header.Revision + 1,
            });
            request.Success.Add(new RequestOp { RequestPut = new() { Key = read.Key, Value = read.Key } });
            if ((await Channel.CallUnaryAsync(_txn, request, _timed)).Succeeded)
            {
                return;
            }
        }

        throw new TimeoutException("every attempt has conflicted");
    }

    public async Task<ReadOnlyMemory<byte>?> GetAsync(byte[] key, CancellationToken cancellationToken)
    {
        RangeResponse response = await Channel.CallUnaryAsync(
            _range, new RangeRequest { Key = UnsafeByteOperations.UnsafeWrap(key) }, _timed, cancellationToken);
        return response.Kvs.Count == 0 ? null : response.Kvs[0].Value.Memory;
    }

    public async Task<int> ScanAsync(
        byte[] start, byte[] end, int count, Action<ReadOnlySpan<byte>, ReadOnlySpan<byte>> row,
            CancellationToken cancellationToken)
    {
        RangeResponse response = await Channel.CallUnaryAsync(
            _range,
            new RangeRequest
            {
                Key = UnsafeByteOperations.UnsafeWrap(start),
                RangeEnd = UnsafeByteOperations.UnsafeWrap(end),
                Limit = count,
            },
            _timed,
            cancellationToken);
        foreach (EtcdKeyValue pair in response.Kvs)
        {
            row(pair.Key.Span, pair.Value.Span);
        }

        return response.Kvs.Count;
    }

    public ValueTask DisposeAsync()
    {
        foreach (GrpcChannel channel in _channels)
        {
            channel.Dispose();
        }

        return ValueTask.CompletedTask;
    }

    private async Task WaitReadyAsync(GrpcChannel channel, Stopwatch clock, TimeSpan timeout)
    {
        while (true)
        {
            try
            {
                await channel.CallUnaryAsync(
                    _range, new RangeRequest { Key = ByteString.CopyFrom(0) },
                    new CallOptions { Timeout = TimeSpan.FromSeconds(1) });
                return;
            }
            catch (Grpc.Core.RpcException cause)
            {
                if (clock.Elapsed >= timeout)
                {
                    throw new LocalClusterException(
                        $"etcd at {channel.Address.Authority} was not ready within {timeout.TotalSeconds:0} s: "
                            + cause.Status.Detail,
                        cause);
                }
            }

            await Task.Delay(100);
        }
    }
}
