using System.Text;

namespace Kv.Client;

/// <summary>
/// Base class of decorators: passes every operation to an inner client. Every read of one value passes through
/// <see cref="GetWithRevisionAsync"/>. Operations inside a transaction or a view do not pass through these methods; to
/// change keys, use <see cref="KvClientExtensions.WithPrefix"/>. The inner client stays the caller's to dispose.
/// </summary>
public abstract class DelegatingKvClient : IKvClient
{
    /// <summary>Creates a decorator.</summary>
    /// <param name="inner">The client that receives the operations.</param>
    protected DelegatingKvClient(IKvClient inner)
    {
        ArgumentNullException.ThrowIfNull(inner);
        Inner = inner;
    }

    /// <summary>Gets the client that receives the operations.</summary>
    protected internal IKvClient Inner { get; }

    /// <inheritdoc/>
    public async ValueTask<byte[]?> GetAsync(
        KvBytes key, GetOptions? options = null, CancellationToken cancellationToken = default) =>
        (await GetWithRevisionAsync(key, options, cancellationToken).ConfigureAwait(false))?.Value;

    /// <inheritdoc/>
    public async ValueTask<string?> GetTextAsync(
        KvBytes key, GetOptions? options = null, CancellationToken cancellationToken = default) =>
        await GetWithRevisionAsync(key, options, cancellationToken).ConfigureAwait(false) is { } found
            ? Encoding.UTF8.GetString(found.Value)
            : null;

    /// <inheritdoc/>
    public virtual ValueTask<ValueWithRevision?> GetWithRevisionAsync(
        KvBytes key, GetOptions? options = null, CancellationToken cancellationToken = default) =>
        Inner.GetWithRevisionAsync(key, options, cancellationToken);

    /// <inheritdoc/>
    public virtual ValueTask<bool> ExistsAsync(
        KvBytes key, GetOptions? options = null, CancellationToken cancellationToken = default) =>
        Inner.ExistsAsync(key, options, cancellationToken);

    /// <inheritdoc/>
    public virtual ValueTask<IReadOnlyList<ValueWithRevision?>> MultiGetAsync(
        IReadOnlyList<KvBytes> keys, GetOptions? options = null, CancellationToken cancellationToken = default) =>
        Inner.MultiGetAsync(keys, options, cancellationToken);

    /// <inheritdoc/>
    public virtual ValueTask<WriteReceipt> PutAsync(
        KvBytes key, KvBytes value, PutOptions? options = null, CancellationToken cancellationToken = default) =>
        Inner.PutAsync(key, value, options, cancellationToken);

    /// <inheritdoc/>
    public virtual ValueTask<ConditionalReceipt> PutIfAbsentAsync(
        KvBytes key, KvBytes value, PutOptions? options = null, CancellationToken cancellationToken = default) =>
        Inner.PutIfAbsentAsync(key, value, options, cancellationToken);

    /// <inheritdoc/>
    public virtual ValueTask<long> AddAsync(
        KvBytes key, long by = 1, PutOptions? options = null, CancellationToken cancellationToken = default) =>
        Inner.AddAsync(key, by, options, cancellationToken);

    /// <inheritdoc/>
    public virtual ValueTask<long> AppendAsync(
        KvBytes key, KvBytes more, CancellationToken cancellationToken = default) =>
        Inner.AppendAsync(key, more, cancellationToken);

    /// <inheritdoc/>
    public virtual ValueTask<WriteReceipt> DeleteAsync(KvBytes key, CancellationToken cancellationToken = default) =>
        Inner.DeleteAsync(key, cancellationToken);

    /// <inheritdoc/>
    public virtual ValueTask<ConditionalReceipt> TouchAsync(
        KvBytes key, KvExpectation expected, TimeSpan timeToLive, CancellationToken cancellationToken = default) =>
        Inner.TouchAsync(key, expected, timeToLive, cancellationToken);

    /// <inheritdoc/>
    public virtual ValueTask<ConditionalReceipt> CompareAndPutAsync(
        KvBytes key, KvExpectation expected, KvBytes value, CancellationToken cancellationToken = default) =>
        Inner.CompareAndPutAsync(key, expected, value, cancellationToken);

    /// <inheritdoc/>
    public virtual ValueTask<ConditionalReceipt> CompareAndDeleteAsync(
        KvBytes key, KvExpectation expected, CancellationToken cancellationToken = default) =>
        Inner.CompareAndDeleteAsync(key, expected, cancellationToken);

    /// <inheritdoc/>
    public virtual ValueTask<ValueWithRevision?> GetAndPutAsync(
        KvBytes key, KvBytes value, CancellationToken cancellationToken = default) =>
        Inner.GetAndPutAsync(key, value, cancellationToken);

    /// <inheritdoc/>
    public virtual ValueTask<BatchResult> BatchAsync(
        WriteBatch batch, CancellationToken cancellationToken = default) =>
        Inner.BatchAsync(batch, cancellationToken);

    /// <inheritdoc/>
    public virtual Task<T> TransactAsync<T>(
        Func<KvTransaction, Task<T>> work, CancellationToken cancellationToken = default) =>
        Inner.TransactAsync(work, cancellationToken);

    /// <inheritdoc/>
    public virtual Task<KvView> OpenViewAsync(
        KvRange range, KvViewOptions? options = null, CancellationToken cancellationToken = default) =>
        Inner.OpenViewAsync(range, options, cancellationToken);

    /// <inheritdoc/>
    public virtual IAsyncEnumerable<KvChanges> WatchAsync(
        KvRange range, KvWatchOptions? options = null, CancellationToken cancellationToken = default) =>
        Inner.WatchAsync(range, options, cancellationToken);

    /// <inheritdoc/>
    public virtual ValueTask<DeleteRangeResult> DeleteRangeAsync(
        KvRange range, CancellationToken cancellationToken = default) =>
        Inner.DeleteRangeAsync(range, cancellationToken);

    /// <inheritdoc/>
    public virtual ValueTask<SequenceBlock> NextSequenceAsync(
        KvBytes key, long count = 1, CancellationToken cancellationToken = default) =>
        Inner.NextSequenceAsync(key, count, cancellationToken);

    /// <inheritdoc/>
    public virtual ValueTask<long> GetSequenceAsync(KvBytes key, CancellationToken cancellationToken = default) =>
        Inner.GetSequenceAsync(key, cancellationToken);

    /// <inheritdoc/>
    public virtual ValueTask<long> ResetSequenceAsync(
        KvBytes key, long next = 0, CancellationToken cancellationToken = default) =>
        Inner.ResetSequenceAsync(key, next, cancellationToken);

    /// <inheritdoc/>
    public virtual IAsyncEnumerable<KeyValueEntry> ScanAsync(
        ScanOptions? options = null, CancellationToken cancellationToken = default) =>
        Inner.ScanAsync(options, cancellationToken);

    /// <inheritdoc/>
    public virtual ValueTask<long> CountAsync(KvRange range, CancellationToken cancellationToken = default) =>
        Inner.CountAsync(range, cancellationToken);

    /// <inheritdoc/>
    public virtual ValueTask<IReadOnlyList<KvRegionInfo>> RegionsAsync(
        KvRange range = default, CancellationToken cancellationToken = default) =>
        Inner.RegionsAsync(range, cancellationToken);

    /// <inheritdoc/>
    public virtual ValueTask<IReadOnlyList<KvStoreInfo>> StoresAsync(
        CancellationToken cancellationToken = default) =>
        Inner.StoresAsync(cancellationToken);
}
