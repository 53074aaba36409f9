using Kv.Bench.Etcd;
using Kv.Rpc;
using static Kv.Bench.Table.Channels;

namespace Kv.Bench.Table;

/// <summary>etcd by gRPC.</summary>
internal sealed class EtcdCalls : ITableCalls
{
    private const int Descending = 2;

    private static readonly Google.Protobuf.Reflection.ServiceDescriptor Service =
        EtcdReflection.Descriptor.Services[0];
    private static readonly GrpcMethod<RangeRequest, RangeResponse> Range = new(Service, "Range");
    private static readonly GrpcMethod<PutRequest, PutResponse> Put = new(Service, "Put");
    private static readonly GrpcMethod<RangeRequest, PutResponse> Delete = new(Service, "DeleteRange");
    private static readonly GrpcMethod<TxnRequest, TxnResponse> Txn = new(Service, "Txn");

    private readonly Channels _peers;
    private readonly EtcdCoordination _coordination;

    private EtcdCalls(string[] addresses)
    {
        _peers = new Channels(addresses);
        _coordination = new EtcdCoordination(() => _peers.Next);
    }

    public static async Task<ITableCalls> ConnectAsync(string[] addresses)
    {
        await using EtcdTarget ready = await EtcdTarget.ConnectAsync(addresses, TimeSpan.FromSeconds(30));
        return new EtcdCalls(addresses);
    }

    public async Task<long> GetAsync(byte[] key) =>
        (await _peers.CallAsync(Range, new() { Key = Wrap(key) })).Kvs[0].Value.Length;

    public Task PutAsync(byte[] key, ReadOnlyMemory<byte> value) =>
        _peers.CallAsync(Put, new() { Key = Wrap(key), Value = Wrap(value) });

    public Task<bool> CompareAndPutAsync(byte[] key, ReadOnlyMemory<byte> value) => CommitAsync(
        [new Row(key, value)],
        [new Compare { Target = Compare.Types.Field.Value, Key = Wrap(key), Value = Wrap(value) }]);

    public Task DeleteAsync(byte[] key) => DeleteRangeAsync(key, []);

    public Task AddAsync(byte[] key) => PutAsync(key, "1"u8.ToArray());

    public async Task<long> MultiGetAsync(byte[][] keys) =>
        (await ReadAsync(keys)).Sum(static row => (long)row.Value.Length);

    public Task MultiPutAsync(Row[] rows) => CommitAsync(rows, []);

    public Task PutExpiringAsync(Row[] rows, DateTimeOffset end) => CommitAsync(rows, [], lease: 1);

    public Task BatchAsync(Row[] rows) => CommitAsync(rows, []);

    public async Task TransactAsync(Row[] rows)
    {
        IEnumerable<Compare> unchanged = (await ReadAsync(rows.Select(static row => row.Key))).Select(
            static row =>
                new Compare { Target = Compare.Types.Field.Mod, Key = row.Key, ModRevision = row.ModRevision });
        if (!await CommitAsync(rows, unchanged))
        {
            throw new InvalidOperationException("a transaction has conflicted");
        }
    }

    public async Task<long> ScanAsync(byte[][] bounds, bool reverse, bool keysOnly)
    {
        long read = 0;
        IEnumerable<(byte[], byte[])> pages = bounds.Zip(bounds.Skip(1));
        foreach ((byte[] start, byte[] end) in reverse ? pages.Reverse() : pages)
        {
            var page = new RangeRequest
            {
                Key = Wrap(start),
                RangeEnd = Wrap(end),
                SortOrder = reverse ? Descending : 0,
                KeysOnly = keysOnly,
            };
            read += (await _peers.CallAsync(Range, page)).Kvs.Sum(static row => 1L + row.Value.Length);
        }

        return read;
    }

    public async Task<long> CountAsync(byte[] start, byte[] end) =>
        (await _peers.CallAsync(Range, new() { Key = Wrap(start), RangeEnd = Wrap(end), CountOnly = true })).Count;

    public Task DeleteRangeAsync(byte[] start, byte[] end) =>
        _peers.CallAsync(Delete, new() { Key = Wrap(start), RangeEnd = Wrap(end) });

    public Task LockAsync(byte[] key) => _coordination.TakeTurnAsync();

    public Task WatchAsync(byte[] key, Action onChange) => _coordination.WatchAsync(key, [.. key, 0], onChange);

    private async Task<IEnumerable<EtcdKeyValue>> ReadAsync(IEnumerable<byte[]> keys)
    {
        IEnumerable<RequestOp> gets =
            keys.Select(static key => new RequestOp { RequestRange = new() { Key = Wrap(key) } });
        TxnResponse read = await _peers.CallAsync(Txn, new() { Success = { gets } });
        return read.Responses.Select(static one => one.ResponseRange.Kvs[0]);
    }

    private async Task<bool> CommitAsync(Row[] rows, IEnumerable<Compare> conditions, long lease = 0)
    {
        IEnumerable<RequestOp> puts = rows.Select(
            row =>
                new RequestOp { RequestPut = new() { Key = Wrap(row.Key), Value = Wrap(row.Value), Lease = lease } });
        return (await _peers.CallAsync(Txn, new() { Compare = { conditions }, Success = { puts } })).Succeeded;
    }
}
