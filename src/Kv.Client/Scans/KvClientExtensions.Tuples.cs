// Reads of tuple ranges and packed keys. These overloads have the lowest priority, so a call that compiled without them
// keeps its meaning.
using System.Runtime.CompilerServices;

namespace Kv.Client;

public static partial class KvClientExtensions
{
    /// <summary>Scans a key range in order, fetching pages as the caller iterates.</summary>
    /// <param name="client">The client.</param>
    /// <param name="range">The range, such as <see cref="KvRange.Prefix"/> or <see cref="KvTuple.Range"/>.</param>
    /// <param name="limit">The maximum number of rows, 0 or more; null = all.</param>
    /// <param name="reverse">Whether the scan runs in descending key order.</param>
    /// <param name="keysOnly">Whether the scan omits values.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The rows.</returns>
    /// <exception cref="KvException">The request was invalid, timed out, or could not be sent.</exception>
    [OverloadResolutionPriority(-3)]
    public static IAsyncEnumerable<KeyValueEntry> ScanAsync(
        this IKvClient client, KvRange range, int? limit = null, bool reverse = false, bool keysOnly = false,
        CancellationToken cancellationToken = default) =>
        client.ScanAsync(OptionsOf(range, limit, reverse, keysOnly), cancellationToken);

    /// <inheritdoc cref="ScanAsync(IKvClient, KvRange, int?, bool, bool, CancellationToken)"/>
    [OverloadResolutionPriority(-4)]
    public static IAsyncEnumerable<KeyValueEntry> ScanAsync(
        this IKvClient client, KvRange range, CancellationToken cancellationToken) =>
        client.ScanAsync(range, limit: null, cancellationToken: cancellationToken);

    /// <summary>Reads one page of a key range, and returns a token for the next.</summary>
    /// <param name="client">The client.</param>
    /// <param name="range">The range, such as <see cref="KvRange.Prefix"/> or <see cref="KvTuple.Range"/>.</param>
    /// <param name="continuationToken">The token of the previous page; null = the first page.</param>
    /// <param name="limit">The rows of a page, 1 or more; null = 100.</param>
    /// <param name="reverse">Whether the scan runs in descending key order.</param>
    /// <param name="keysOnly">Whether the scan omits values.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The page.</returns>
    /// <exception cref="KvException">The request was invalid, timed out, or could not be sent.</exception>
    [OverloadResolutionPriority(-3)]
    public static ValueTask<KvPage> ScanPageAsync(
        this IKvClient client, KvRange range, string? continuationToken = null, int? limit = null, bool reverse = false,
        bool keysOnly = false, CancellationToken cancellationToken = default) =>
        client.ScanPageAsync(OptionsOf(range, limit, reverse, keysOnly), continuationToken, cancellationToken);

    /// <summary>Reads many keys that are given as arrays, such as packed tuples.</summary>
    /// <param name="client">The client.</param>
    /// <param name="keys">The keys, which may repeat.</param>
    /// <param name="options">The read options; null = the defaults.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The values in the order of the keys; null for a key that does not exist.</returns>
    /// <exception cref="KvException">The request was invalid, timed out, or could not be sent.</exception>
    [OverloadResolutionPriority(-3)]
    public static ValueTask<IReadOnlyList<ValueWithRevision?>> MultiGetAsync(
        this IKvClient client, IEnumerable<byte[]> keys, GetOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(keys);
        List<ReadOnlyMemory<byte>> all = [.. keys];
        return client.MultiGetAsync(all, options, cancellationToken);
    }

    /// <inheritdoc cref="MultiGetAsync(IKvClient, IEnumerable{byte[]}, GetOptions, CancellationToken)"/>
    [OverloadResolutionPriority(-4)]
    public static ValueTask<IReadOnlyList<ValueWithRevision?>> MultiGetAsync(
        this IKvClient client, IEnumerable<byte[]> keys, CancellationToken cancellationToken) =>
        client.MultiGetAsync(keys, options: null, cancellationToken);

    private static ScanOptions OptionsOf(KvRange range, int? limit, bool reverse, bool keysOnly) =>
        new() { Start = range.Start, End = range.End, Limit = limit, Reverse = reverse, KeysOnly = keysOnly };
}
