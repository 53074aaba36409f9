using Kv.Bench.Loads;
using Kv.Client;

namespace Kv.Bench;

/// <summary>This system, through its client library.</summary>
internal sealed partial class KvTarget(KvClient client) : ITarget
{
    /// <summary>A variable, so that one side of a comparison can have it.</summary>
    private static readonly PutOptions Loaded = new()
    {
        TimeToLive = int.TryParse(Environment.GetEnvironmentVariable("BENCH_TTL_SECONDS"), out int seconds)
            ? TimeSpan.FromSeconds(seconds)
            : null,
    };

    public string Name => "kvstore";

    public KvClient Client => client;

    public ICoordination Coordination { get; } = new KvCoordination(client);

    public static async Task<KvTarget> ConnectAsync(IReadOnlyList<string> seeds, string? token) =>
        new(await KvClient.ConnectAsync(new KvClientOptions { Seeds = seeds, Token = token }, CancellationToken.None));

    public Task PutAsync(byte[] key, byte[] value, CancellationToken cancellationToken) =>
        client.PutAsync(key, value, cancellationToken).AsTask();

    public Task LoadAsync(IEnumerable<(byte[] Key, byte[] Value)> rows, CancellationToken cancellationToken) => client
        .BatchAsync(
            rows.Aggregate(new WriteBatch(), (batch, row) => batch.Put(row.Key, row.Value, Loaded)), cancellationToken)
        .AsTask();

    public Task PutBothAsync(
        byte[] key, byte[] value, byte[] otherKey, byte[] otherValue, CancellationToken cancellationToken) =>
        client.TransactAsync(
            transaction =>
            {
                transaction.Put(key, value);
                transaction.Put(otherKey, otherValue);
            },
            cancellationToken);

    public Task UpdateAsync(byte[] key) => client.IncrementAsync(key).AsTask();

    public async Task<ReadOnlyMemory<byte>?> GetAsync(byte[] key, CancellationToken cancellationToken) =>
        await client.GetAsync(key, null, cancellationToken);

    public async Task<int> ScanAsync(
        byte[] start, byte[] end, int count, Action<ReadOnlySpan<byte>, ReadOnlySpan<byte>> row,
            CancellationToken cancellationToken)
    {
        int rows = 0;
        var range = new ScanOptions { Start = start, End = end, Limit = count };
        await foreach (KeyValueEntry entry in client.ScanAsync(range, cancellationToken))
        {
            row(entry.Key.Span, entry.Value.Span);
            rows++;
        }

        return rows;
    }

    public ValueTask DisposeAsync() => client.DisposeAsync();
}
