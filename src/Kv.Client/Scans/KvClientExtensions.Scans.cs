namespace Kv.Client;

public static partial class KvClientExtensions
{
    /// <inheritdoc cref="IKvClient.ScanAsync"/>
    public static IAsyncEnumerable<KeyValueEntry> ScanAsync(
        this IKvClient client, CancellationToken cancellationToken) =>
        client.ScanAsync(options: null, cancellationToken);

    /// <summary>Scans all keys that begin with a prefix, in order.</summary>
    /// <param name="client">The client.</param>
    /// <param name="prefix">The key prefix; empty or null = all keys.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The rows.</returns>
    /// <exception cref="KvException">The request was invalid, timed out, or could not be sent.</exception>
    public static IAsyncEnumerable<KeyValueEntry> ScanPrefixAsync(
        this IKvClient client, KvBytes prefix, CancellationToken cancellationToken = default) =>
        client.ScanAsync(new ScanOptions { Prefix = prefix }, cancellationToken);

    /// <summary>Scans a key range in order, fetching pages as the caller iterates.</summary>
    /// <param name="client">The client.</param>
    /// <param name="range">The range, such as <see cref="KvRange.Prefix"/> or <see cref="KvTuple.Range"/>.</param>
    /// <param name="limit">The maximum number of rows, 0 or more; null = all.</param>
    /// <param name="reverse">Whether the scan runs in descending key order.</param>
    /// <param name="keysOnly">Whether the scan omits values.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The rows.</returns>
    /// <exception cref="KvException">The request was invalid, timed out, or could not be sent.</exception>
    public static IAsyncEnumerable<KeyValueEntry> ScanAsync(
        this IKvClient client, KvRange range, int? limit = null, bool reverse = false, bool keysOnly = false,
        CancellationToken cancellationToken = default) =>
        client.ScanAsync(OptionsOf(range, limit, reverse, keysOnly), cancellationToken);

    /// <inheritdoc cref="ScanAsync(IKvClient, KvRange, int?, bool, bool, CancellationToken)"/>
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
    public static ValueTask<KvPage> ScanPageAsync(
        this IKvClient client, KvRange range, string? continuationToken = null, int? limit = null, bool reverse = false,
        bool keysOnly = false, CancellationToken cancellationToken = default) =>
        client.ScanPageAsync(OptionsOf(range, limit, reverse, keysOnly), continuationToken, cancellationToken);

    private static ScanOptions OptionsOf(KvRange range, int? limit, bool reverse, bool keysOnly) =>
        new() { Start = range.Start, End = range.End, Limit = limit, Reverse = reverse, KeysOnly = keysOnly };
}
