// Operations that are composed of others, and so work over any IKvClient.
using Kv.Client.Core;

namespace Kv.Client;

public static partial class KvClientExtensions
{
    /// <summary>
    /// Returns a client for the keys under a prefix. Every operation adds the prefix to its keys and removes it from
    /// results, also in batches, transactions, views and locks. Open ranges end at the bounds of the prefix.
    /// </summary>
    /// <param name="client">The client.</param>
    /// <param name="prefix">The key prefix.</param>
    /// <returns>A client that shares the connections of <paramref name="client"/>.</returns>
    /// <exception cref="ArgumentException">The prefix is null or empty.</exception>
    public static IKvClient WithPrefix(this IKvClient client, KvBytes prefix) => prefix.IsEmpty
        ? throw new ArgumentException("the prefix must not be null or empty", nameof(prefix))
        : new PrefixedClient(client, new KeyPrefix(prefix.ToArray()));

    /// <summary>Sets a key if it matches an expectation, with the TTL of the options.</summary>
    /// <param name="client">The client.</param>
    /// <param name="key">The key.</param>
    /// <param name="expected">The condition: the key is absent, or has a value or a revision.</param>
    /// <param name="value">The value, which may be empty.</param>
    /// <param name="options">Sets or keeps the TTL.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>Whether the write was applied, and otherwise the current value.</returns>
    /// <exception cref="KvUndeterminedException">The write may or may not have taken effect.</exception>
    /// <exception cref="KvException">The request was invalid, timed out, or was rejected.</exception>
    public static async ValueTask<ConditionalReceipt> CompareAndPutAsync(
        this IKvClient client, KvBytes key, KvExpectation expected, KvBytes value, PutOptions options,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        if (options == PutOptions.Default)
        {
            return await client.CompareAndPutAsync(key, expected, value, cancellationToken).ConfigureAwait(false);
        }

        WriteBatch batch = new WriteBatch().Require(key, expected).Put(key, value, options);
        BatchPart part = (await client.BatchAsync(batch, cancellationToken).ConfigureAwait(false)).Parts[0];
        KvConflict? conflict = part.Conflicts is [var first, ..] ? first : null;
        return new ConditionalReceipt
        {
            Applied = part.Outcome == BatchPartOutcome.Applied,
            Revision = part.Revision,
            RegionId = part.RegionId,
            Current = conflict?.Current,
            CurrentDropped = part.ConflictsDropped || conflict is { CurrentDropped: true },
        };
    }

    /// <summary>
    /// Sets a key with the TTL of the options, and returns its previous value. It takes two round trips or more.
    /// </summary>
    /// <param name="client">The client.</param>
    /// <param name="key">The key.</param>
    /// <param name="value">The value, which may be empty.</param>
    /// <param name="options">Sets or keeps the TTL.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The previous value, or null if the key did not exist.</returns>
    /// <exception cref="KvUndeterminedException">The write may or may not have taken effect.</exception>
    /// <exception cref="KvException">The request was invalid, timed out, or was rejected.</exception>
    public static async ValueTask<ValueWithRevision?> GetAndPutAsync(
        this IKvClient client, KvBytes key, KvBytes value, PutOptions options,
        CancellationToken cancellationToken = default)
    {
        byte[] own = value.NotNull().ToArray();
        ValueWithRevision? before = null;
        await KvUpdateExtensions.ChangeAsync(client, key.NotNull(), Replace, options, cancellationToken)
            .ConfigureAwait(false);
        return before;

        byte[] Replace(ValueWithRevision? held)
        {
            before = held;
            return own;
        }
    }

    /// <summary>
    /// Reads one page of a scan: <see cref="ScanOptions.Limit"/> rows, or 100 without a limit. Any process can continue
    /// with the same options and the page's token. No token leads outside the range.
    /// </summary>
    /// <param name="client">The client.</param>
    /// <param name="options">The range, direction and page size.</param>
    /// <param name="continuationToken">The token of the previous page; null for the first page.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The rows, and the token of the next page.</returns>
    /// <exception cref="KvInvalidRequestException">The token is not from a scan in this direction.</exception>
    /// <exception cref="KvException">The request was invalid, timed out, or could not be sent.</exception>
    public static async ValueTask<KvPage> ScanPageAsync(
        this IKvClient client, ScanOptions options, string? continuationToken = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        long size = options.Limit ?? KvPage.DefaultSize;
        if (size is < 1 or >= int.MaxValue)
        {
            throw new KvInvalidRequestException("limit", $"limit: {size} rows for a page, must be 1 or more");
        }

        // One more row shows whether there is another page.
        List<KeyValueEntry> rows = PageToken.Continue(options, continuationToken) is { } rest
            ? await client.ScanAsync(rest with { Limit = size + 1 }, cancellationToken)
                .CollectAsync(cancellationToken).ConfigureAwait(false)
            : [];
        return rows.Count > size
            ? new KvPage(rows[..^1], PageToken.After(rows[^2].Key.Span, options.Reverse))
            : new KvPage(rows, ContinuationToken: null);
    }

    /// <inheritdoc cref="ScanPageAsync(IKvClient, ScanOptions, string?, CancellationToken)"/>
    public static ValueTask<KvPage> ScanPageAsync(
        this IKvClient client, ScanOptions options, CancellationToken cancellationToken) =>
        client.ScanPageAsync(options, continuationToken: null, cancellationToken);
}
