namespace Kv.Client.Core;

/// <summary>The keys below a prefix, as if they were the whole key space.</summary>
internal sealed class PrefixedClient(IKvClient inner, KeyPrefix prefix) : DelegatingKvClient(inner)
{
    public KeyPrefix Prefix => prefix;

    public override ValueTask<ValueWithRevision?> GetWithRevisionAsync(
        ReadOnlyMemory<byte> key, GetOptions? options = null, CancellationToken cancellationToken = default) =>
        Inner.GetWithRevisionAsync(prefix.Add(key), options, cancellationToken);

    public override ValueTask<bool> ExistsAsync(
        ReadOnlyMemory<byte> key, GetOptions? options = null, CancellationToken cancellationToken = default) =>
        Inner.ExistsAsync(prefix.Add(key), options, cancellationToken);

    public override ValueTask<IReadOnlyList<ValueWithRevision?>> MultiGetAsync(
        IReadOnlyList<ReadOnlyMemory<byte>> keys,
        GetOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(keys);
        return Inner.MultiGetAsync([.. keys.Select(key => prefix.Add(key).AsMemory())], options, cancellationToken);
    }

    public override ValueTask<WriteReceipt> PutAsync(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, PutOptions options,
        CancellationToken cancellationToken = default) =>
        Inner.PutAsync(prefix.Add(key), value, options, cancellationToken);

    public override ValueTask<ConditionalReceipt> PutIfAbsentAsync(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, PutOptions options,
        CancellationToken cancellationToken = default) =>
        Inner.PutIfAbsentAsync(prefix.Add(key), value, options, cancellationToken);

    public override ValueTask<long> AddAsync(
        ReadOnlyMemory<byte> key, long by = 1, PutOptions? options = null,
        CancellationToken cancellationToken = default) =>
        Inner.AddAsync(prefix.Add(key), by, options, cancellationToken);

    public override ValueTask<long> AppendAsync(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> more, CancellationToken cancellationToken = default) =>
        Inner.AppendAsync(prefix.Add(key), more, cancellationToken);

    public override ValueTask<WriteReceipt> DeleteAsync(
        ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default) =>
        Inner.DeleteAsync(prefix.Add(key), cancellationToken);

    public override ValueTask<ConditionalReceipt> TouchAsync(
        ReadOnlyMemory<byte> key, KvExpectation expected, TimeSpan timeToLive,
        CancellationToken cancellationToken = default) =>
        Inner.TouchAsync(prefix.Add(key), expected, timeToLive, cancellationToken);

    public override ValueTask<ConditionalReceipt> CompareAndPutAsync(
        ReadOnlyMemory<byte> key, KvExpectation expected, ReadOnlyMemory<byte> value,
        CancellationToken cancellationToken = default) =>
        Inner.CompareAndPutAsync(prefix.Add(key), expected, value, cancellationToken);

    public override ValueTask<ConditionalReceipt> CompareAndDeleteAsync(
        ReadOnlyMemory<byte> key, KvExpectation expected, CancellationToken cancellationToken = default) =>
        Inner.CompareAndDeleteAsync(prefix.Add(key), expected, cancellationToken);

    public override ValueTask<ValueWithRevision?> GetAndPutAsync(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        Inner.GetAndPutAsync(prefix.Add(key), value, cancellationToken);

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
        ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> end, CancellationToken cancellationToken = default)
    {
        NullBound.CheckDelete(start, end);
        KvRange range = prefix.Add(new KvRange(start, end));
        try
        {
            return Remove(
                await Inner.DeleteRangeAsync(range.Start, range.End, cancellationToken).ConfigureAwait(false));
        }
        catch (KvDeleteRangeException error)
        {
            throw new KvDeleteRangeException(error.Message, Remove(error.Result), error.InnerException!);
        }
    }

    public override ValueTask<SequenceBlock> NextSequenceAsync(
        ReadOnlyMemory<byte> key, long count = 1, CancellationToken cancellationToken = default) =>
        Inner.NextSequenceAsync(prefix.Add(key), count, cancellationToken);

    public override ValueTask<long> GetSequenceAsync(
        ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default) =>
        Inner.GetSequenceAsync(prefix.Add(key), cancellationToken);

    public override ValueTask<long> ResetSequenceAsync(
        ReadOnlyMemory<byte> key, long next = 0, CancellationToken cancellationToken = default) =>
        Inner.ResetSequenceAsync(prefix.Add(key), next, cancellationToken);

    public override IAsyncEnumerable<KeyValueEntry> ScanAsync(
        ScanOptions? options = null, CancellationToken cancellationToken = default)
    {
        options ??= new ScanOptions();
        KvRange range = prefix.Add(new KvRange(options.Start, options.End));
        return Inner
            .ScanAsync(
                options with { Start = range.Start, End = range.End, Prefix = prefix.Add(options.Prefix.Memory) },
                cancellationToken)
            .MapAsync(row => row with { Key = prefix.Remove(row.Key) }, CancellationToken.None);
    }

    public override async ValueTask<IReadOnlyList<KvRegionInfo>> RegionsAsync(
        ReadOnlyMemory<byte> start = default,
        ReadOnlyMemory<byte> end = default,
        CancellationToken cancellationToken = default)
    {
        KvRange range = prefix.Add(new KvRange(start, end));
        IReadOnlyList<KvRegionInfo> regions =
            await Inner.RegionsAsync(range.Start, range.End, cancellationToken).ConfigureAwait(false);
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
