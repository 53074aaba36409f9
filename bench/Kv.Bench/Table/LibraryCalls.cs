using Kv.Client;

namespace Kv.Bench.Table;

internal sealed class LibraryCalls(KvClient client) : ITableCalls
{
    private readonly KvCoordination _coordination = new(client);

    public async Task<long> GetAsync(byte[] key) => (await client.GetAsync(key))!.Length;

    public Task PutAsync(byte[] key, ReadOnlyMemory<byte> value) => client.PutAsync(key, value).AsTask();

    public async Task<bool> CompareAndPutAsync(byte[] key, ReadOnlyMemory<byte> value) =>
        (await client.CompareAndPutAsync(key, KvExpectation.Value(value), value)).Applied;

    public Task DeleteAsync(byte[] key) => client.DeleteAsync(key).AsTask();

    public Task AddAsync(byte[] key) => client.AddAsync(key).AsTask();

    public async Task<long> MultiGetAsync(byte[][] keys) =>
        (await client.MultiGetAsync(keys)).Sum(static row => (long)row!.Value.Value.Length);

    public Task MultiPutAsync(Row[] rows) => PutAsync(rows, options: null);

    public Task PutExpiringAsync(Row[] rows, DateTimeOffset end) =>
        PutAsync(rows, new PutOptions { TimeToLive = end - DateTimeOffset.UtcNow });

    public Task BatchAsync(Row[] rows) =>
        client.TransactAsync(transaction => Array.ForEach(rows, row => transaction.Put(row.Key, row.Value)));

    public Task TransactAsync(Row[] rows) => client.TransactAsync(async transaction =>
    {
        await Task.WhenAll(rows.Select(row => transaction.GetAsync(row.Key).AsTask()));
        Array.ForEach(rows, row => transaction.Put(row.Key, row.Value));
    });

    public async Task<long> ScanAsync(byte[][] bounds, bool reverse, bool keysOnly)
    {
        long read = 0;
        var options = new ScanOptions { Start = bounds[0], End = bounds[^1], Reverse = reverse, KeysOnly = keysOnly };
        await foreach (KeyValueEntry row in client.ScanAsync(options))
        {
            read += 1 + row.Value.Length;
        }

        return read;
    }

#if OTHER_LIBRARIES
    public Task<long> CountAsync(byte[] start, byte[] end) => ScanAsync([start, end], reverse: false, keysOnly: true);
#else
    public Task<long> CountAsync(byte[] start, byte[] end) => client.CountAsync(new KvRange(start, end)).AsTask();
#endif

    public Task DeleteRangeAsync(byte[] start, byte[] end) => client.DeleteRangeAsync(new KvRange(start, end)).AsTask();

    public async Task LockAsync(byte[] key)
    {
        await using KvLock held = await client.LockAsync(System.Text.Encoding.UTF8.GetString(key));
    }

    public Task WatchAsync(byte[] key, Action onChange) => _coordination.WatchAsync(key, [.. key, 0], onChange);

    private Task<BatchResult> PutAsync(Row[] rows, PutOptions? options) => client
        .BatchAsync(rows.Aggregate(new WriteBatch(), (batch, row) => batch.Put(row.Key, row.Value, options))).AsTask();
}
