using Kv.Client.Core;

namespace Kv.Client;

/// <summary>
/// More shapes of the calls of <see cref="IKvClient"/>: keys as text with values as bytes, and a cancellation token
/// without options before it. They stand here, and not beside the others, so that no call that compiled without them
/// means anything else with them.
/// </summary>
public static partial class KvClientExtensions
{
    /// <inheritdoc cref="KvClient.GetAsync(string, GetOptions?, CancellationToken)"/>
    public static ValueTask<byte[]?> GetAsync(
        this IKvClient client, string key, CancellationToken cancellationToken) =>
        client.GetAsync(key, options: null, cancellationToken);

    /// <inheritdoc cref="KvClient.GetAsync(ReadOnlyMemory{byte}, GetOptions?, CancellationToken)"/>
    public static ValueTask<byte[]?> GetAsync(
        this IKvClient client, ReadOnlyMemory<byte> key, CancellationToken cancellationToken) =>
        client.GetAsync(key, options: null, cancellationToken);

    /// <inheritdoc cref="KvClient.GetTextAsync"/>
    public static ValueTask<string?> GetTextAsync(
        this IKvClient client, string key, CancellationToken cancellationToken) =>
        client.GetTextAsync(key, options: null, cancellationToken);

    /// <inheritdoc cref="KvClient.GetWithRevisionAsync(string, GetOptions?, CancellationToken)"/>
    public static ValueTask<ValueWithRevision?> GetWithRevisionAsync(
        this IKvClient client, string key, CancellationToken cancellationToken) =>
        client.GetWithRevisionAsync(key, options: null, cancellationToken);

    /// <inheritdoc cref="KvClient.GetWithRevisionAsync(ReadOnlyMemory{byte}, GetOptions?, CancellationToken)"/>
    public static ValueTask<ValueWithRevision?> GetWithRevisionAsync(
        this IKvClient client, ReadOnlyMemory<byte> key, CancellationToken cancellationToken) =>
        client.GetWithRevisionAsync(key, options: null, cancellationToken);

    /// <inheritdoc cref="KvClient.ExistsAsync(string, GetOptions?, CancellationToken)"/>
    public static ValueTask<bool> ExistsAsync(
        this IKvClient client, string key, CancellationToken cancellationToken) =>
        client.ExistsAsync(key, options: null, cancellationToken);

    /// <inheritdoc cref="KvClient.ExistsAsync(ReadOnlyMemory{byte}, GetOptions?, CancellationToken)"/>
    public static ValueTask<bool> ExistsAsync(
        this IKvClient client, ReadOnlyMemory<byte> key, CancellationToken cancellationToken) =>
        client.ExistsAsync(key, options: null, cancellationToken);

    /// <inheritdoc cref="KvClient.MultiGetAsync(IReadOnlyList{string}, GetOptions?, CancellationToken)"/>
    public static ValueTask<IReadOnlyList<ValueWithRevision?>> MultiGetAsync(
        this IKvClient client, IReadOnlyList<string> keys, CancellationToken cancellationToken) =>
        client.MultiGetAsync(keys, options: null, cancellationToken);

    /// <inheritdoc cref="KvClient.MultiGetAsync(IReadOnlyList{ReadOnlyMemory{byte}}, GetOptions?, CancellationToken)"/>
    public static ValueTask<IReadOnlyList<ValueWithRevision?>> MultiGetAsync(
        this IKvClient client, IReadOnlyList<ReadOnlyMemory<byte>> keys, CancellationToken cancellationToken) =>
        client.MultiGetAsync(keys, options: null, cancellationToken);

    /// <inheritdoc cref="KvClient.PutAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    public static ValueTask<WriteReceipt> PutAsync(
        this IKvClient client, string key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        client.PutAsync(TextBytes.Of(key, nameof(key)), value, cancellationToken);

    /// <inheritdoc cref="KvClient.PutIfAbsentAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    public static ValueTask<ConditionalReceipt> PutIfAbsentAsync(
        this IKvClient client, string key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        client.PutIfAbsentAsync(TextBytes.Of(key, nameof(key)), value, cancellationToken);

    /// <summary>
    /// Sets a key if it is as <paramref name="expected"/>: absent, of certain bytes, or of a certain revision.
    /// </summary>
    public static ValueTask<ConditionalReceipt> CompareAndPutAsync(
        this IKvClient client,
        string key,
        KvExpectation expected,
        ReadOnlyMemory<byte> value,
        CancellationToken cancellationToken = default) =>
        client.CompareAndPutAsync(TextBytes.Of(key, nameof(key)), expected, value, cancellationToken);

    /// <inheritdoc cref="KvClient.GetAndPutAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    public static ValueTask<ValueWithRevision?> GetAndPutAsync(
        this IKvClient client, string key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        client.GetAndPutAsync(TextBytes.Of(key, nameof(key)), value, cancellationToken);

    /// <summary>Takes the next number of the key's sequence.</summary>
    public static ValueTask<SequenceBlock> NextSequenceAsync(
        this IKvClient client, string key, CancellationToken cancellationToken) =>
        client.NextSequenceAsync(key, count: 1, cancellationToken);

    /// <summary>Takes the next number of the key's sequence.</summary>
    public static ValueTask<SequenceBlock> NextSequenceAsync(
        this IKvClient client, ReadOnlyMemory<byte> key, CancellationToken cancellationToken) =>
        client.NextSequenceAsync(key, count: 1, cancellationToken);

    /// <summary>Scans all keys that begin with <paramref name="prefix"/>, in order.</summary>
    public static IAsyncEnumerable<KeyValueEntry> ScanPrefixAsync(
        this IKvClient client, ReadOnlyMemory<byte> prefix, CancellationToken cancellationToken = default) =>
        client.ScanAsync(new ScanOptions { Prefix = prefix }, cancellationToken);

    /// <summary>Sets a key to a value that may end by itself: <see cref="PutOptions.TimeToLive"/>.</summary>
    public static ValueTask<WriteReceipt> PutAsync(
        this IKvClient client, string key, string value, PutOptions options,
        CancellationToken cancellationToken = default) =>
        client.PutAsync(TextBytes.Of(key, nameof(key)), TextBytes.Of(value, nameof(value)), options, cancellationToken);

    /// <inheritdoc cref="KvClient.AddAsync"/>
    public static ValueTask<long> AddAsync(
        this IKvClient client, string key, long by = 1, PutOptions? options = null,
        CancellationToken cancellationToken = default) =>
        client.AddAsync(TextBytes.Of(key, nameof(key)), by, options, cancellationToken);

    /// <inheritdoc cref="KvClient.AddAsync"/>
    public static ValueTask<long> AddAsync(
        this IKvClient client, string key, long by, CancellationToken cancellationToken) =>
        client.AddAsync(key, by, options: null, cancellationToken);

    /// <inheritdoc cref="KvClient.AppendAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    public static ValueTask<long> AppendAsync(
        this IKvClient client, string key, string more, CancellationToken cancellationToken = default) =>
        client.AppendAsync(TextBytes.Of(key, nameof(key)), TextBytes.Of(more, nameof(more)), cancellationToken);

    /// <inheritdoc cref="KvClient.TouchAsync(ReadOnlyMemory{byte}, KvExpectation, TimeSpan, CancellationToken)"/>
    public static ValueTask<ConditionalReceipt> TouchAsync(
        this IKvClient client, string key, KvExpectation expected, TimeSpan timeToLive,
        CancellationToken cancellationToken = default) =>
        client.TouchAsync(TextBytes.Of(key, nameof(key)), expected, timeToLive, cancellationToken);

    /// <summary>The same for a function without a result.</summary>
    /// <inheritdoc cref="KvClient.TransactAsync"/>
    public static Task TransactAsync(
        this IKvClient client, Func<KvTransaction, Task> work, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(work);
        return client.TransactAsync(
            async transaction =>
            {
                await work(transaction).ConfigureAwait(false);
                return true;
            },
            cancellationToken);
    }

    /// <summary>The same for a function that waits for nothing, since it reads nothing.</summary>
    /// <inheritdoc cref="KvClient.TransactAsync"/>
    public static Task TransactAsync(
        this IKvClient client, Action<KvTransaction> work, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(work);
        return client.TransactAsync(
            transaction =>
            {
                work(transaction);
                return Task.FromResult(true);
            },
            cancellationToken);
    }
}
