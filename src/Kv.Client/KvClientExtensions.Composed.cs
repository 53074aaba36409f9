// Operations that are composed of others, and so work over any IKvClient.
using System.Runtime.CompilerServices;
using Kv.Client.Core;

namespace Kv.Client;

public static partial class KvClientExtensions
{
    /// <summary>
    /// Returns a client for the keys below <paramref name="prefix"/>. Every operation adds the prefix to the keys that
    /// it is given and removes it from those that it returns, also in batches, transactions, views and locks. Ranges
    /// without bounds end at the prefix. It shares the connections of <paramref name="client"/>.
    /// </summary>
    /// <exception cref="ArgumentException">The prefix is null or empty.</exception>
    public static IKvClient WithPrefix(this IKvClient client, KvBytes prefix) => prefix.IsEmpty
        ? throw new ArgumentException("the prefix must not be null or empty", nameof(prefix))
        : new PrefixedClient(client, new KeyPrefix(prefix.ToArray()));

    /// <summary>
    /// Sets a key if it is as <paramref name="expected"/>, with the TTL of <paramref name="options"/>.
    /// </summary>
    [OverloadResolutionPriority(-1)]
    public static async ValueTask<ConditionalReceipt> CompareAndPutAsync(
        this IKvClient client, KvBytes key, KvExpectation expected, KvBytes value, PutOptions options,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        if (options == PutOptions.Default)
        {
            return await client.CompareAndPutAsync(key.NotNull(), expected, value.NotNull(), cancellationToken)
                .ConfigureAwait(false);
        }

        WriteBatch batch = new WriteBatch().Require(key.NotNull(), expected).Put(key.Memory, value.NotNull(), options);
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
    /// Sets a key with the TTL of <paramref name="options"/>, and returns its previous value; null if it was absent.
    /// It takes two round trips or more.
    /// </summary>
    [OverloadResolutionPriority(-1)]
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

    /// <summary>Deletes all keys of a range, region by region.</summary>
    /// <exception cref="ArgumentNullException">The range is the prefix null, which would be every key.</exception>
    public static ValueTask<DeleteRangeResult> DeleteRangeAsync(
        this IKvClient client, KvRange range, CancellationToken cancellationToken = default) =>
        client.DeleteRangeAsync(range.End.IsEmpty ? range.Start.NotNull() : range.Start, range.End, cancellationToken);

    /// <summary>Deletes all keys of [start, end), region by region; two empty bounds delete everything.</summary>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<DeleteRangeResult> DeleteRangeAsync(
        this IKvClient client, KvBytes start, KvBytes end, CancellationToken cancellationToken = default) =>
        client.DeleteRangeAsync(start.NotNull(), end.NotNull(), cancellationToken);

    /// <summary>
    /// Reads one page of a scan, of <see cref="ScanOptions.Limit"/> rows or, without a limit, 100. For the next page,
    /// pass the same options and the <see cref="KvPage.ContinuationToken"/> of this one, in any process. No token
    /// leads outside the range of <paramref name="options"/>.
    /// </summary>
    /// <exception cref="KvInvalidRequestException">The token is not from a scan in this direction.</exception>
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
                .ToListAsync(cancellationToken).ConfigureAwait(false)
            : [];
        return rows.Count > size
            ? new KvPage(rows[..^1], PageToken.After(rows[^2].Key.Span, options.Reverse))
            : new KvPage(rows, ContinuationToken: null);
    }

    /// <summary>Reads the first page of a scan, of <see cref="ScanOptions.Limit"/> rows or 100.</summary>
    public static ValueTask<KvPage> ScanPageAsync(
        this IKvClient client, ScanOptions options, CancellationToken cancellationToken) =>
        client.ScanPageAsync(options, continuationToken: null, cancellationToken);
}
