using System.Text;
using Kv.Client.Core;

namespace Kv.Client;

/// <summary>
/// Everything that <see cref="KvClient"/> does, so that code can take a fake or a decorator in its place; what each
/// call means is said there. Who implements it writes the methods that have no body here: the others, above all those
/// that take text, go through these. More shapes of the same calls are extension methods
/// (<see cref="KvClientExtensions"/>). A decorator derives from <see cref="DelegatingKvClient"/>.
/// </summary>
public interface IKvClient
{
    /// <inheritdoc cref="KvClient.GetAsync(ReadOnlyMemory{byte}, GetOptions?, CancellationToken)"/>
    async ValueTask<byte[]?> GetAsync(
        ReadOnlyMemory<byte> key, GetOptions? options = null, CancellationToken cancellationToken = default) =>
        (await GetWithRevisionAsync(key, options, cancellationToken).ConfigureAwait(false))?.Value;

    /// <inheritdoc cref="KvClient.GetAsync(string, GetOptions?, CancellationToken)"/>
    ValueTask<byte[]?> GetAsync(
        string key, GetOptions? options = null, CancellationToken cancellationToken = default) =>
        GetAsync(TextBytes.Of(key, nameof(key)), options, cancellationToken);

    /// <inheritdoc cref="KvClient.GetTextAsync"/>
    async ValueTask<string?> GetTextAsync(
        string key, GetOptions? options = null, CancellationToken cancellationToken = default) =>
        await GetAsync(TextBytes.Of(key, nameof(key)), options, cancellationToken).ConfigureAwait(false) is { } value
            ? Encoding.UTF8.GetString(value)
            : null;

    /// <inheritdoc cref="KvClient.GetWithRevisionAsync(ReadOnlyMemory{byte}, GetOptions?, CancellationToken)"/>
    ValueTask<ValueWithRevision?> GetWithRevisionAsync(
        ReadOnlyMemory<byte> key, GetOptions? options = null, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="KvClient.GetWithRevisionAsync(string, GetOptions?, CancellationToken)"/>
    ValueTask<ValueWithRevision?> GetWithRevisionAsync(
        string key, GetOptions? options = null, CancellationToken cancellationToken = default) =>
        GetWithRevisionAsync(TextBytes.Of(key, nameof(key)), options, cancellationToken);

    /// <inheritdoc cref="KvClient.ExistsAsync(ReadOnlyMemory{byte}, GetOptions?, CancellationToken)"/>
    async ValueTask<bool> ExistsAsync(
        ReadOnlyMemory<byte> key, GetOptions? options = null, CancellationToken cancellationToken = default) =>
        await GetWithRevisionAsync(key, options, cancellationToken).ConfigureAwait(false) is not null;

    /// <inheritdoc cref="KvClient.ExistsAsync(string, GetOptions?, CancellationToken)"/>
    ValueTask<bool> ExistsAsync(
        string key, GetOptions? options = null, CancellationToken cancellationToken = default) =>
        ExistsAsync(TextBytes.Of(key, nameof(key)), options, cancellationToken);

    /// <inheritdoc cref="KvClient.MultiGetAsync(IReadOnlyList{ReadOnlyMemory{byte}}, GetOptions?, CancellationToken)"/>
    ValueTask<IReadOnlyList<ValueWithRevision?>> MultiGetAsync(
        IReadOnlyList<ReadOnlyMemory<byte>> keys,
        GetOptions? options = null,
        CancellationToken cancellationToken = default);

    /// <inheritdoc cref="KvClient.MultiGetAsync(IReadOnlyList{string}, GetOptions?, CancellationToken)"/>
    ValueTask<IReadOnlyList<ValueWithRevision?>> MultiGetAsync(
        IReadOnlyList<string> keys, GetOptions? options = null, CancellationToken cancellationToken = default) =>
        MultiGetAsync(TextBytes.Of(keys, nameof(keys)), options, cancellationToken);

    /// <inheritdoc cref="KvClient.PutAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    ValueTask<WriteReceipt> PutAsync(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="KvClient.PutAsync(string, string, CancellationToken)"/>
    ValueTask<WriteReceipt> PutAsync(string key, string value, CancellationToken cancellationToken = default) =>
        PutAsync(TextBytes.Of(key, nameof(key)), TextBytes.Of(value, nameof(value)), cancellationToken);

    /// <summary>Sets a key to a value that may end by itself: <see cref="PutOptions.TimeToLive"/>.</summary>
    /// <exception cref="NotSupportedException">This implementation has no values that end.</exception>
    ValueTask<WriteReceipt> PutAsync(
        ReadOnlyMemory<byte> key,
        ReadOnlyMemory<byte> value,
        PutOptions options,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        return options == PutOptions.Default
            ? PutAsync(key, value, cancellationToken)
            : throw new NotSupportedException($"{GetType().Name} has no values that end");
    }

    /// <inheritdoc cref="KvClient.AddAsync"/>
    /// <exception cref="NotSupportedException">This implementation has no values that end.</exception>
    ValueTask<long> AddAsync(
        ReadOnlyMemory<byte> key, long by = 1, PutOptions? options = null,
        CancellationToken cancellationToken = default) => options?.TimeToLive is null
            ? this.IncrementAsync(key, by, cancellationToken)
            : throw new NotSupportedException($"{GetType().Name} has no values that end");

    /// <inheritdoc cref="KvClient.AppendAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    async ValueTask<long> AppendAsync(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> more, CancellationToken cancellationToken = default)
    {
        byte[] added = more.ToArray();
        byte[]? whole = await this.UpdateAsync(key, held => [.. held ?? [], .. added], cancellationToken)
            .ConfigureAwait(false);
        return whole!.Length;
    }

    /// <inheritdoc cref="KvClient.DeleteAsync(ReadOnlyMemory{byte}, CancellationToken)"/>
    ValueTask<WriteReceipt> DeleteAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="KvClient.DeleteAsync(string, CancellationToken)"/>
    ValueTask<WriteReceipt> DeleteAsync(string key, CancellationToken cancellationToken = default) =>
        DeleteAsync(TextBytes.Of(key, nameof(key)), cancellationToken);

    /// <inheritdoc cref="KvClient.PutIfAbsentAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    ValueTask<ConditionalReceipt> PutIfAbsentAsync(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="KvClient.PutIfAbsentAsync(string, string, CancellationToken)"/>
    ValueTask<ConditionalReceipt> PutIfAbsentAsync(
        string key, string value, CancellationToken cancellationToken = default) =>
        PutIfAbsentAsync(TextBytes.Of(key, nameof(key)), TextBytes.Of(value, nameof(value)), cancellationToken);

    /// <summary>
    /// The same with a value that may end: with <see cref="PutOptions.TimeToLive"/> it is under a lease.
    /// </summary>
    /// <exception cref="NotSupportedException">This implementation has no values that end.</exception>
    ValueTask<ConditionalReceipt> PutIfAbsentAsync(
        ReadOnlyMemory<byte> key,
        ReadOnlyMemory<byte> value,
        PutOptions options,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        return options.TimeToLive is null
            ? PutIfAbsentAsync(key, value, cancellationToken)
            : throw new NotSupportedException($"{GetType().Name} has no values that end");
    }

    /// <summary>
    /// Has the value of a key end <paramref name="timeToLive"/> from now, if it is as <paramref name="expected"/>.
    /// </summary>
    /// <exception cref="NotSupportedException">This implementation has no values that end.</exception>
    ValueTask<ConditionalReceipt> TouchAsync(
        ReadOnlyMemory<byte> key,
        KvExpectation expected,
        TimeSpan timeToLive,
        CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} has no values that end");

    /// <summary>
    /// Sets a key if it is as <paramref name="expected"/>: absent, of certain bytes, or of a certain revision.
    /// </summary>
    ValueTask<ConditionalReceipt> CompareAndPutAsync(
        ReadOnlyMemory<byte> key,
        KvExpectation expected,
        ReadOnlyMemory<byte> value,
        CancellationToken cancellationToken = default);

    /// <inheritdoc cref="KvClient.CompareAndPutAsync(string, KvExpectation, string, CancellationToken)"/>
    ValueTask<ConditionalReceipt> CompareAndPutAsync(
        string key, KvExpectation expected, string value, CancellationToken cancellationToken = default) =>
        CompareAndPutAsync(
            TextBytes.Of(key, nameof(key)), expected, TextBytes.Of(value, nameof(value)), cancellationToken);

    /// <inheritdoc cref="KvClient.CompareAndDeleteAsync(ReadOnlyMemory{byte}, KvExpectation, CancellationToken)"/>
    ValueTask<ConditionalReceipt> CompareAndDeleteAsync(
        ReadOnlyMemory<byte> key, KvExpectation expected, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="KvClient.CompareAndDeleteAsync(string, KvExpectation, CancellationToken)"/>
    ValueTask<ConditionalReceipt> CompareAndDeleteAsync(
        string key, KvExpectation expected, CancellationToken cancellationToken = default) =>
        CompareAndDeleteAsync(TextBytes.Of(key, nameof(key)), expected, cancellationToken);

    /// <inheritdoc cref="KvClient.GetAndPutAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    ValueTask<ValueWithRevision?> GetAndPutAsync(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="KvClient.GetAndPutAsync(string, string, CancellationToken)"/>
    ValueTask<ValueWithRevision?> GetAndPutAsync(
        string key, string value, CancellationToken cancellationToken = default) =>
        GetAndPutAsync(TextBytes.Of(key, nameof(key)), TextBytes.Of(value, nameof(value)), cancellationToken);

    /// <inheritdoc cref="KvClient.BatchAsync(WriteBatch, CancellationToken)"/>
    ValueTask<BatchResult> BatchAsync(WriteBatch batch, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="KvClient.TransactAsync"/>
    /// <exception cref="NotSupportedException">This implementation has no transactions.</exception>
    Task<T> TransactAsync<T>(Func<KvTransaction, Task<T>> work, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} has no transactions");

    /// <inheritdoc cref="KvClient.OpenViewAsync"/>
    /// <exception cref="NotSupportedException">This implementation has no views.</exception>
    Task<KvView> OpenViewAsync(
        KvRange range, KvViewOptions? options = null, CancellationToken cancellationToken = default) =>
        throw new NotSupportedException($"{GetType().Name} has no views");

    /// <inheritdoc cref="KvClient.DeleteRangeAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    ValueTask<DeleteRangeResult> DeleteRangeAsync(
        ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> end, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="KvClient.DeleteRangeAsync(string, string, CancellationToken)"/>
    ValueTask<DeleteRangeResult> DeleteRangeAsync(
        string start, string end, CancellationToken cancellationToken = default) =>
        DeleteRangeAsync(TextBytes.Of(start, nameof(start)), TextBytes.Of(end, nameof(end)), cancellationToken);

    /// <inheritdoc cref="KvClient.NextSequenceAsync(ReadOnlyMemory{byte}, long, CancellationToken)"/>
    ValueTask<SequenceBlock> NextSequenceAsync(
        ReadOnlyMemory<byte> key, long count = 1, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="KvClient.NextSequenceAsync(string, long, CancellationToken)"/>
    ValueTask<SequenceBlock> NextSequenceAsync(
        string key, long count = 1, CancellationToken cancellationToken = default) =>
        NextSequenceAsync(TextBytes.Of(key, nameof(key)), count, cancellationToken);

    /// <inheritdoc cref="KvClient.GetSequenceAsync(ReadOnlyMemory{byte}, CancellationToken)"/>
    ValueTask<long> GetSequenceAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="KvClient.GetSequenceAsync(string, CancellationToken)"/>
    ValueTask<long> GetSequenceAsync(string key, CancellationToken cancellationToken = default) =>
        GetSequenceAsync(TextBytes.Of(key, nameof(key)), cancellationToken);

    /// <inheritdoc cref="KvClient.ResetSequenceAsync(ReadOnlyMemory{byte}, long, CancellationToken)"/>
    ValueTask<long> ResetSequenceAsync(
        ReadOnlyMemory<byte> key, long next = 0, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="KvClient.ResetSequenceAsync(string, long, CancellationToken)"/>
    ValueTask<long> ResetSequenceAsync(
        string key, long next = 0, CancellationToken cancellationToken = default) =>
        ResetSequenceAsync(TextBytes.Of(key, nameof(key)), next, cancellationToken);

    /// <inheritdoc cref="KvClient.ScanAsync(ScanOptions?, CancellationToken)"/>
    IAsyncEnumerable<KeyValueEntry> ScanAsync(
        ScanOptions? options = null, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="KvClient.ScanPrefixAsync(string, CancellationToken)"/>
    IAsyncEnumerable<KeyValueEntry> ScanPrefixAsync(string prefix, CancellationToken cancellationToken = default) =>
        ScanAsync(ScanOptions.ForPrefix(prefix), cancellationToken);

    /// <inheritdoc cref="KvClient.RegionsAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    ValueTask<IReadOnlyList<KvRegionInfo>> RegionsAsync(
        ReadOnlyMemory<byte> start = default,
        ReadOnlyMemory<byte> end = default,
        CancellationToken cancellationToken = default);

    /// <inheritdoc cref="KvClient.StoresAsync(CancellationToken)"/>
    ValueTask<IReadOnlyList<KvStoreInfo>> StoresAsync(CancellationToken cancellationToken = default);
}
