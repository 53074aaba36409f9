using Kv.Protocol.V1;
using Kv.Rpc;
using static Kv.Bench.Table.Channels;

namespace Kv.Bench.Table;

/// <summary>kv.v1.Gateway, as a generated client calls it.</summary>
internal sealed class GatewayCalls(string[] addresses) : ITableCalls
{
    private const int PageRows = 1_000;

    private static readonly GrpcMethod<GetRequest, GetResponse> Get = new(Gateway.Descriptor, "Get");
    private static readonly GrpcMethod<MultiGetRequest, MultiGetResponse> MultiGet =
        new(Gateway.Descriptor, "MultiGet");
    private static readonly GrpcMethod<PutRequest, WriteResponse> Put = new(Gateway.Descriptor, "Put");
    private static readonly GrpcMethod<WriteRequest, WriteResponse> Write = new(Gateway.Descriptor, "Write");
    private static readonly GrpcMethod<ScanRequest, ScanResponse> Scan = new(Gateway.Descriptor, "Scan");
    private static readonly GrpcMethod<ScanRequest, ScanResponse> ScanStream = new(Gateway.Descriptor, "ScanStream");
    private static readonly GrpcMethod<CountRequest, CountResponse> Count = new(Gateway.Descriptor, "Count");
    private static readonly GrpcMethod<TransactRequest, TransactResponse> Transact =
        new(Gateway.Descriptor, "Transact");
    private static readonly GrpcMethod<WatchRequest, WatchResponse> Watch = new(Gateway.Descriptor, "Watch");

    private static readonly GrpcMethod<MultiWriteRequest, MultiWriteResponse> MultiWrite =
        new(Gateway.Descriptor, "MultiWrite");

    private readonly Channels _stores = new(addresses);

    public async Task<long> GetAsync(byte[] key) =>
        (await _stores.CallAsync(Get, new() { Key = Wrap(key) })).Value.Length;

    public Task PutAsync(byte[] key, ReadOnlyMemory<byte> value) =>
        _stores.CallAsync(Put, new() { Key = Wrap(key), Value = Wrap(value) });

    public async Task<bool> CompareAndPutAsync(byte[] key, ReadOnlyMemory<byte> value)
    {
        var swap = new Mutation { Value = Wrap(value), Expected = new Expectation { Value = Wrap(value) } };
        return (await WriteAsync(MutationKind.CompareAndPut, key, swap)).Outcome == WriteOutcome.Applied;
    }

    public Task DeleteAsync(byte[] key) => WriteAsync(MutationKind.Delete, key, new Mutation());

    public Task AddAsync(byte[] key) => WriteAsync(MutationKind.Add, key, new Mutation { Number = 1 });

    public async Task<long> MultiGetAsync(byte[][] keys) =>
        (await ReadAsync(keys)).Sum(static row => (long)row.Value.Length);

    public Task MultiPutAsync(Row[] rows) => _stores.CallAsync(MultiWrite, new() { Mutations = { PutsOf(rows) } });

    public Task BatchAsync(Row[] rows) => CommitAsync(PutsOf(rows));

    public async Task TransactAsync(Row[] rows)
    {
        IEnumerable<Mutation> checks = rows.Zip(
            await ReadAsync(Array.ConvertAll(rows, static row => row.Key)),
            static (row, read) => new Mutation
            {
                Kind = MutationKind.Check,
                Key = Wrap(row.Key),
                Expected = new Expectation { Revision = read.Revision },
            });
        await CommitAsync(checks.Concat(PutsOf(rows)));
    }

    /// <summary>As a library does it: one page, and then a stream of the rest.</summary>
    public async Task<long> ScanAsync(byte[][] bounds, bool reverse, bool keysOnly)
    {
        var range = new ScanRequest
        {
            StartKey = Wrap(bounds[0]),
            EndKey = Wrap(bounds[^1]),
            Reverse = reverse,
            KeysOnly = keysOnly,
        };
        ScanResponse first = await _stores.CallAsync(Scan, new ScanRequest(range) { Limit = PageRows });
        (range.StartKey, range.EndKey) = reverse ? (range.StartKey, first.NextKey) : (first.NextKey, range.EndKey);
        return BytesOf(first)
            + (first.More ? (await _stores.StreamAsync(ScanStream, range).Select(BytesOf).SumAsync()) : 0);

        static long BytesOf(ScanResponse page) => page.Rows.Sum(static row => 1L + row.Value.Length);
    }

    public async Task<long> CountAsync(byte[] start, byte[] end) =>
        (long)(await _stores.CallAsync(Count, new() { StartKey = Wrap(start), EndKey = Wrap(end) })).Count;

    public Task DeleteRangeAsync(byte[] start, byte[] end) =>
        WriteAsync(MutationKind.DeleteRange, start, new Mutation { EndKey = Wrap(end) });

    public async Task LockAsync(byte[] key)
    {
        var lease = new Mutation { Value = Wrap("table #0123456789abcdef"u8.ToArray()), TtlMs = 10_000 };
        var held = new Expectation { Revision = (await WriteAsync(MutationKind.PutLease, key, lease)).Revision };
        await WriteAsync(MutationKind.CompareAndDelete, key, new Mutation { Expected = held });
    }

    public async Task WatchAsync(byte[] key, Action onChange)
    {
        var established = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await await Task.WhenAny(established.Task, FollowAsync());

        async Task FollowAsync()
        {
            var request = new WatchRequest { StartKey = Wrap(key), EndKey = Wrap((byte[])[.. key, 0]), FromNow = true };
            await foreach (WatchResponse batch in _stores.StreamAsync(Watch, request))
            {
                batch.Changes.ToList().ForEach(_ => onChange());
                if (batch.IsCurrent)
                {
                    established.TrySetResult();
                }
            }
        }
    }

    private static IEnumerable<Mutation> PutsOf(Row[] rows) =>
        rows.Select(static row => new Mutation { Key = Wrap(row.Key), Value = Wrap(row.Value) });

    private Task<WriteResponse> WriteAsync(MutationKind kind, byte[] key, Mutation mutation)
    {
        (mutation.Kind, mutation.Key) = (kind, Wrap(key));
        return _stores.CallAsync(Write, new() { Mutations = { mutation } });
    }

    private async Task<List<GetResult>> ReadAsync(byte[][] keys)
    {
        List<GetResult> results = [];
        while (results.Count < keys.Length)
        {
            var request = new MultiGetRequest { Keys = { keys.Skip(results.Count).Select(static key => Wrap(key)) } };
            results.AddRange((await _stores.CallAsync(MultiGet, request)).Results);
        }

        return results;
    }

    private async Task CommitAsync(IEnumerable<Mutation> mutations)
    {
        if ((await _stores.CallAsync(Transact, new() { Mutations = { mutations } })).Outcome != WriteOutcome.Applied)
        {
            throw new InvalidOperationException("a transaction has conflicted");
        }
    }
}
