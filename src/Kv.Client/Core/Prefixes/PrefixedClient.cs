namespace Kv.Client.Core;

/// <summary>The keys below a prefix, as if they were the whole key space.</summary>
internal sealed class PrefixedClient(IKvClient inner, KeyPrefix prefix) : DelegatingKvClient(inner)
{
    public KeyPrefix Prefix => prefix;

    public override ValueTask<ValueWithRevision?> GetWithRevisionAsync(
        KvBytes key, GetOptions? options = null, CancellationToken cancellationToken = default) =>
        Inner.GetWithRevisionAsync(prefix.Add(key.NotNull()), options, cancellationToken);

    public override ValueTask<bool> ExistsAsync(
        KvBytes key, GetOptions? options = null, CancellationToken cancellationToken = default) =>
        Inner.ExistsAsync(prefix.Add(key.NotNull()), options, cancellationToken);

    public override ValueTask<IReadOnlyList<ValueWithRevision?>> MultiGetAsync(
        IReadOnlyList<KvBytes> keys, GetOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(keys);
        return Inner.MultiGetAsync(
            [.. keys.Select(key => (KvBytes)prefix.Add(key.NotNull(nameof(keys))))], options, cancellationToken);
    }

    public override ValueTask<WriteReceipt> PutAsync(
        KvBytes key, KvBytes value, PutOptions? options = null, CancellationToken cancellationToken = default) =>
        Inner.PutAsync(prefix.Add(key.NotNull()), value, options, cancellationToken);

    public override ValueTask<ConditionalReceipt> PutIfAbsentAsync(
        KvBytes key, KvBytes value, PutOptions? options = null, CancellationToken cancellationToken = default) =>
        Inner.PutIfAbsentAsync(prefix.Add(key.NotNull()), value, options, cancellationToken);

    public override ValueTask<long> AddAsync(
        KvBytes key, long by = 1, PutOptions? options = null, CancellationToken cancellationToken = default) =>
        Inner.AddAsync(prefix.Add(key.NotNull()), by, options, cancellationToken);

    public override ValueTask<long> AppendAsync(
        KvBytes key, KvBytes more, CancellationToken cancellationToken = default) =>
        Inner.AppendAsync(prefix.Add(key.NotNull()), more, cancellationToken);

    public override ValueTask<WriteReceipt> DeleteAsync(KvBytes key, CancellationToken cancellationToken = default) =>
        Inner.DeleteAsync(prefix.Add(key.NotNull()), cancellationToken);

    public override ValueTask<ConditionalReceipt> TouchAsync(
        KvBytes key, KvExpectation expected, TimeSpan timeToLive, CancellationToken cancellationToken = default) =>
        Inner.TouchAsync(prefix.Add(key.NotNull()), expected, timeToLive, cancellationToken);

    public override ValueTask<ConditionalReceipt> CompareAndPutAsync(
        KvBytes key, KvExpectation expected, KvBytes value, CancellationToken cancellationToken = default) =>
        Inner.CompareAndPutAsync(prefix.Add(key.NotNull()), expected, value, cancellationToken);

    public override ValueTask<ConditionalReceipt> CompareAndDeleteAsync(
        KvBytes key, KvExpectation expected, CancellationToken cancellationToken = default) =>
        Inner.CompareAndDeleteAsync(prefix.Add(key.NotNull()), expected, cancellationToken);

    public override ValueTask<ValueWithRevision?> GetAndPutAsync(
        KvBytes key, KvBytes value, CancellationToken cancellationToken = default) =>
        Inner.GetAndPutAsync(prefix.Add(key.NotNull()), value, cancellationToken);

    public override async ValueTask<BatchResult> BatchAsync(
        WriteBatch batch, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(batch);
        try
        {
            return Remove(await Inner.BatchAsync(batch.Below(prefix), cancellationToken).ConfigureAwait(false));
        }
        catch (KvBatchException error)
        {
            throw new KvBatchException(error.Message, Remove(error.Result), error.InnerException);
        }
    }

    public override Task<T> TransactAsync<T>(
        Func<KvTransaction, Task<T>> work, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(work);
        return Inner.TransactAsync(transaction => work(transaction.Below(prefix)), cancellationToken);
    }

    public override async Task<KvView> OpenViewAsync(
        KvRange range, KvViewOptions? options = null, CancellationToken cancellationToken = default) =>
        (await Inner.OpenViewAsync(prefix.Add(range), options, cancellationToken).ConfigureAwait(false)).Below(prefix);

    public override IAsyncEnumerable<KvChanges> WatchAsync(
        KvRange range, KvWatchOptions? options = null, CancellationToken cancellationToken = default) =>
        Inner.WatchAsync(prefix.Add(range), options, cancellationToken)
            .MapAsync(batch => batch.Below(prefix), CancellationToken.None);

    public override async ValueTask<DeleteRangeResult> DeleteRangeAsync(
        KvRange range, CancellationToken cancellationToken = default)
    {
        range.RequireBounds();
        try
        {
            return Remove(await Inner.DeleteRangeAsync(prefix.Add(range), cancellationToken).ConfigureAwait(false));
        }
        catch (KvDeleteRangeException error)
        {
            throw new KvDeleteRangeException(error.Message, Remove(error.Result), error.InnerException!);
        }
    }

    public override ValueTask<SequenceBlock> NextSequenceAsync(
        KvBytes key, long count = 1, CancellationToken cancellationToken = default) =>
        Inner.NextSequenceAsync(prefix.Add(key.NotNull()), count, cancellationToken);

    public override ValueTask<long> GetSequenceAsync(KvBytes key, CancellationToken cancellationToken = default) =>
        Inner.GetSequenceAsync(prefix.Add(key.NotNull()), cancellationToken);

    public override ValueTask<long> ResetSequenceAsync(
        KvBytes key, long next = 0, CancellationToken cancellationToken = default) =>
        Inner.ResetSequenceAsync(prefix.Add(key.NotNull()), next, cancellationToken);

    public override IAsyncEnumerable<KeyValueEntry> ScanAsync(
        ScanOptions? options = null, CancellationToken cancellationToken = default)
    {
        options ??= new ScanOptions();
        KvRange range = prefix.Add(new KvRange(options.Start, options.End));

        // A delimiter counts only after the whole prefix.
        byte[] whole = [.. prefix.Bytes.Span, .. options.Prefix.Span];
        return Inner
            .ScanAsync(options with { Start = range.Start, End = range.End, Prefix = whole }, cancellationToken)
            .MapAsync(row => row with { Key = prefix.Remove(row.Key) }, CancellationToken.None);
    }

    public override ValueTask<long> CountAsync(KvRange range, CancellationToken cancellationToken = default) =>
        Inner.CountAsync(prefix.Add(range), cancellationToken);

    public override async ValueTask<IReadOnlyList<KvRegionInfo>> RegionsAsync(
        KvRange range = default, CancellationToken cancellationToken = default)
    {
        IReadOnlyList<KvRegionInfo> regions =
            await Inner.RegionsAsync(prefix.Add(range), cancellationToken).ConfigureAwait(false);
        return
        [
            .. regions.Select(region => region with
            {
                StartKey = prefix.RemoveFromBound(region.StartKey),
                EndKey = prefix.RemoveFromBound(region.EndKey),
            }),
        ];
    }

    private DeleteRangeResult Remove(DeleteRangeResult result) =>
        result with { Next = prefix.RemoveFromBound(result.Next) };

    private BatchResult Remove(BatchResult result) => new()
    {
        Parts =
        [
            .. result.Parts.Select(part => part with
            {
                FirstKey = prefix.Remove(part.FirstKey),
                LastKey = prefix.Remove(part.LastKey),
                Conflicts = [.. part.Conflicts.Select(conflict => conflict with { Key = prefix.Remove(conflict.Key) })],
            }),
        ],
    };
}
