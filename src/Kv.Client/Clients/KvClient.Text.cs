using System.Runtime.CompilerServices;
using System.Text;
using Kv.Client.Core;

namespace Kv.Client;

// The same operations with keys and values as text, stored as UTF-8.
public sealed partial class KvClient
{
    /// <inheritdoc/>
    public ValueTask<byte[]?> GetAsync(
        string key, GetOptions? options = null, CancellationToken cancellationToken = default) =>
        GetAsync(TextBytes.Of(key, nameof(key)), options, cancellationToken);

    /// <inheritdoc/>
    public async ValueTask<string?> GetTextAsync(
        string key, GetOptions? options = null, CancellationToken cancellationToken = default)
    {
        var get = new GetOperation(TextBytes.Of(key, nameof(key)), options);
        await RunAsync(get, cancellationToken).ConfigureAwait(false);
        return get.Found ? Encoding.UTF8.GetString(get.Value.Span) : null;
    }

    /// <inheritdoc/>
    public ValueTask<ValueWithRevision?> GetWithRevisionAsync(
        string key, GetOptions? options = null, CancellationToken cancellationToken = default) =>
        GetWithRevisionAsync(TextBytes.Of(key, nameof(key)), options, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<WriteReceipt> PutAsync(string key, string value, CancellationToken cancellationToken = default) =>
        PutAsync(TextBytes.Of(key, nameof(key)), TextBytes.Of(value, nameof(value)), cancellationToken);

    /// <inheritdoc/>
    public ValueTask<WriteReceipt> DeleteAsync(string key, CancellationToken cancellationToken = default) =>
        DeleteAsync(TextBytes.Of(key, nameof(key)), cancellationToken);

    /// <inheritdoc/>
    public ValueTask<bool> ExistsAsync(
        string key, GetOptions? options = null, CancellationToken cancellationToken = default) =>
        ExistsAsync(TextBytes.Of(key, nameof(key)), options, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<IReadOnlyList<ValueWithRevision?>> MultiGetAsync(
        IReadOnlyList<string> keys, GetOptions? options = null, CancellationToken cancellationToken = default) =>
        MultiGetAsync(TextBytes.Of(keys, nameof(keys)), options, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<ConditionalReceipt> PutIfAbsentAsync(
        string key, string value, CancellationToken cancellationToken = default) =>
        PutIfAbsentAsync(TextBytes.Of(key, nameof(key)), TextBytes.Of(value, nameof(value)), cancellationToken);

    /// <inheritdoc/>
    public ValueTask<ConditionalReceipt> CompareAndPutAsync(
        string key, KvExpectation expected, string value, CancellationToken cancellationToken = default) =>
        CompareAndPutAsync(
            TextBytes.Of(key, nameof(key)), expected, TextBytes.Of(value, nameof(value)), cancellationToken);

    /// <inheritdoc/>
    public ValueTask<ConditionalReceipt> CompareAndDeleteAsync(
        string key, KvExpectation expected, CancellationToken cancellationToken = default) =>
        CompareAndDeleteAsync(TextBytes.Of(key, nameof(key)), expected, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<ValueWithRevision?> GetAndPutAsync(
        string key, string value, CancellationToken cancellationToken = default) =>
        GetAndPutAsync(TextBytes.Of(key, nameof(key)), TextBytes.Of(value, nameof(value)), cancellationToken);

    /// <inheritdoc/>
    public ValueTask<DeleteRangeResult> DeleteRangeAsync(
        string start, string end, CancellationToken cancellationToken = default) =>
        NullBound.DeleteRangeAsync(
            this, TextBytes.OfBound(start, nameof(start)), TextBytes.OfBound(end, nameof(end)), cancellationToken);

    /// <inheritdoc/>
    public ValueTask<SequenceBlock> NextSequenceAsync(
        string key, long count = 1, CancellationToken cancellationToken = default) =>
        NextSequenceAsync(TextBytes.Of(key, nameof(key)), count, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<long> GetSequenceAsync(string key, CancellationToken cancellationToken = default) =>
        GetSequenceAsync(TextBytes.Of(key, nameof(key)), cancellationToken);

    /// <inheritdoc/>
    public ValueTask<long> ResetSequenceAsync(
        string key, long next = 0, CancellationToken cancellationToken = default) =>
        ResetSequenceAsync(TextBytes.Of(key, nameof(key)), next, cancellationToken);

    /// <inheritdoc/>
    public async IAsyncEnumerable<KeyValueEntry> ScanPrefixAsync(
        string prefix, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        await foreach (KeyValueEntry entry in
            ScanAsync(ScanOptions.ForPrefix(prefix ?? ""), cancellationToken).ConfigureAwait(false))
        {
            yield return entry;
        }
    }
}
