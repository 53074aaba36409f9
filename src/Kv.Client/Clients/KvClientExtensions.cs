// Shorter forms of the operations: a token without options, two bounds for a range, and other lists of keys.
namespace Kv.Client;

/// <summary>Provides shorter forms of the operations of <see cref="IKvClient"/>, key prefixes, and paging.</summary>
public static partial class KvClientExtensions
{
    /// <inheritdoc cref="IKvClient.GetAsync"/>
    public static ValueTask<byte[]?> GetAsync(
        this IKvClient client, KvBytes key, CancellationToken cancellationToken) =>
        client.GetAsync(key, options: null, cancellationToken);

    /// <inheritdoc cref="IKvClient.GetTextAsync"/>
    public static ValueTask<string?> GetTextAsync(
        this IKvClient client, KvBytes key, CancellationToken cancellationToken) =>
        client.GetTextAsync(key, options: null, cancellationToken);

    /// <inheritdoc cref="IKvClient.GetWithRevisionAsync"/>
    public static ValueTask<ValueWithRevision?> GetWithRevisionAsync(
        this IKvClient client, KvBytes key, CancellationToken cancellationToken) =>
        client.GetWithRevisionAsync(key, options: null, cancellationToken);

    /// <inheritdoc cref="IKvClient.ExistsAsync"/>
    public static ValueTask<bool> ExistsAsync(
        this IKvClient client, KvBytes key, CancellationToken cancellationToken) =>
        client.ExistsAsync(key, options: null, cancellationToken);

    /// <inheritdoc cref="IKvClient.PutAsync"/>
    public static ValueTask<WriteReceipt> PutAsync(
        this IKvClient client, KvBytes key, KvBytes value, CancellationToken cancellationToken) =>
        client.PutAsync(key, value, options: null, cancellationToken);

    /// <inheritdoc cref="IKvClient.PutIfAbsentAsync"/>
    public static ValueTask<ConditionalReceipt> PutIfAbsentAsync(
        this IKvClient client, KvBytes key, KvBytes value, CancellationToken cancellationToken) =>
        client.PutIfAbsentAsync(key, value, options: null, cancellationToken);

    /// <inheritdoc cref="IKvClient.AddAsync"/>
    public static ValueTask<long> AddAsync(this IKvClient client, KvBytes key, CancellationToken cancellationToken) =>
        client.AddAsync(key, by: 1, options: null, cancellationToken);

    /// <inheritdoc cref="IKvClient.AddAsync"/>
    public static ValueTask<long> AddAsync(
        this IKvClient client, KvBytes key, long by, CancellationToken cancellationToken) =>
        client.AddAsync(key, by, options: null, cancellationToken);

    /// <inheritdoc cref="IKvClient.NextSequenceAsync"/>
    public static ValueTask<SequenceBlock> NextSequenceAsync(
        this IKvClient client, KvBytes key, CancellationToken cancellationToken) =>
        client.NextSequenceAsync(key, count: 1, cancellationToken);

    /// <inheritdoc cref="IKvClient.ResetSequenceAsync"/>
    public static ValueTask<long> ResetSequenceAsync(
        this IKvClient client, KvBytes key, CancellationToken cancellationToken) =>
        client.ResetSequenceAsync(key, next: 0, cancellationToken);

    /// <inheritdoc cref="IKvClient.DeleteRangeAsync"/>
    public static ValueTask<DeleteRangeResult> DeleteRangeAsync(
        this IKvClient client, KvBytes start, KvBytes end, CancellationToken cancellationToken = default) =>
        client.DeleteRangeAsync(new KvRange(start, end), cancellationToken);

    /// <inheritdoc cref="IKvClient.OpenViewAsync"/>
    public static Task<KvView> OpenViewAsync(
        this IKvClient client, KvRange range, CancellationToken cancellationToken) =>
        client.OpenViewAsync(range, options: null, cancellationToken);

    /// <inheritdoc cref="IKvClient.RegionsAsync"/>
    public static ValueTask<IReadOnlyList<KvRegionInfo>> RegionsAsync(
        this IKvClient client, CancellationToken cancellationToken) =>
        client.RegionsAsync(KvRange.All, cancellationToken);

    /// <inheritdoc cref="IKvClient.MultiGetAsync"/>
    public static ValueTask<IReadOnlyList<ValueWithRevision?>> MultiGetAsync(
        this IKvClient client, IReadOnlyList<KvBytes> keys, CancellationToken cancellationToken) =>
        client.MultiGetAsync(keys, options: null, cancellationToken);

    /// <inheritdoc cref="IKvClient.MultiGetAsync"/>
    public static ValueTask<IReadOnlyList<ValueWithRevision?>> MultiGetAsync(
        this IKvClient client, IEnumerable<string> keys, GetOptions? options = null,
        CancellationToken cancellationToken = default) =>
        client.MultiGetAsync(ListOf(keys, static key => key), options, cancellationToken);

    /// <inheritdoc cref="IKvClient.MultiGetAsync"/>
    public static ValueTask<IReadOnlyList<ValueWithRevision?>> MultiGetAsync(
        this IKvClient client, IEnumerable<string> keys, CancellationToken cancellationToken) =>
        client.MultiGetAsync(keys, options: null, cancellationToken);

    /// <inheritdoc cref="IKvClient.MultiGetAsync"/>
    public static ValueTask<IReadOnlyList<ValueWithRevision?>> MultiGetAsync(
        this IKvClient client, IEnumerable<byte[]> keys, GetOptions? options = null,
        CancellationToken cancellationToken = default) =>
        client.MultiGetAsync(ListOf(keys, static key => key), options, cancellationToken);

    /// <inheritdoc cref="IKvClient.MultiGetAsync"/>
    public static ValueTask<IReadOnlyList<ValueWithRevision?>> MultiGetAsync(
        this IKvClient client, IEnumerable<byte[]> keys, CancellationToken cancellationToken) =>
        client.MultiGetAsync(keys, options: null, cancellationToken);

    /// <inheritdoc cref="IKvClient.MultiGetAsync"/>
    public static ValueTask<IReadOnlyList<ValueWithRevision?>> MultiGetAsync(
        this IKvClient client, IEnumerable<ReadOnlyMemory<byte>> keys, GetOptions? options = null,
        CancellationToken cancellationToken = default) =>
        client.MultiGetAsync(ListOf(keys, static key => key), options, cancellationToken);

    /// <inheritdoc cref="IKvClient.MultiGetAsync"/>
    public static ValueTask<IReadOnlyList<ValueWithRevision?>> MultiGetAsync<TKeys>(
        this IKvClient client, TKeys keys, CancellationToken cancellationToken)
        where TKeys : IEnumerable<ReadOnlyMemory<byte>> => // Generic, or [.. memories] would be ambiguous.
        client.MultiGetAsync(keys, options: null, cancellationToken);

    private static KvBytes[] ListOf<T>(IEnumerable<T> keys, Func<T, KvBytes> convert)
    {
        ArgumentNullException.ThrowIfNull(keys);
        return [.. keys.Select(convert)];
    }
}
