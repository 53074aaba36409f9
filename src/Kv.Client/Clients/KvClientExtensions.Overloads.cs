// One rule for all operations: a key or value is text or bytes, options are optional, and the token comes last. These
// overloads have a lower priority, so a call that compiled without them keeps its meaning.
using System.Runtime.CompilerServices;
using System.Text;
using Kv.Client.Core;

namespace Kv.Client;

public static partial class KvClientExtensions
{
    /// <inheritdoc cref="IKvClient.GetAsync(ReadOnlyMemory{byte}, GetOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<byte[]?> GetAsync(
        this IKvClient client, KvBytes key, GetOptions? options = null,
        CancellationToken cancellationToken = default) =>
        client.GetAsync(key.NotNull(), options, cancellationToken);

    /// <inheritdoc cref="IKvClient.GetTextAsync"/>
    [OverloadResolutionPriority(-1)]
    public static async ValueTask<string?> GetTextAsync(
        this IKvClient client, KvBytes key, GetOptions? options = null,
        CancellationToken cancellationToken = default) =>
        await client.GetAsync(key.NotNull(), options, cancellationToken).ConfigureAwait(false) is { } value
            ? Encoding.UTF8.GetString(value)
            : null;

    /// <inheritdoc cref="IKvClient.GetTextAsync"/>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<string?> GetTextAsync(
        this IKvClient client, KvBytes key, CancellationToken cancellationToken) =>
        client.GetTextAsync(key, options: null, cancellationToken);

    /// <inheritdoc cref="IKvClient.GetWithRevisionAsync(ReadOnlyMemory{byte}, GetOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<ValueWithRevision?> GetWithRevisionAsync(
        this IKvClient client, KvBytes key, GetOptions? options = null,
        CancellationToken cancellationToken = default) =>
        client.GetWithRevisionAsync(key.NotNull(), options, cancellationToken);

    /// <inheritdoc cref="IKvClient.ExistsAsync(ReadOnlyMemory{byte}, GetOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<bool> ExistsAsync(
        this IKvClient client, KvBytes key, GetOptions? options = null,
        CancellationToken cancellationToken = default) =>
        client.ExistsAsync(key.NotNull(), options, cancellationToken);

    /// <inheritdoc
    ///     cref="IKvClient.MultiGetAsync(IReadOnlyList{ReadOnlyMemory{byte}}, GetOptions?, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<IReadOnlyList<ValueWithRevision?>> MultiGetAsync(
        this IKvClient client, IReadOnlyList<string> keys, GetOptions? options = null,
        CancellationToken cancellationToken = default) =>
        client.MultiGetAsync(TextBytes.Of(keys, nameof(keys)), options, cancellationToken);

    /// <inheritdoc cref="IKvClient.PutAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<WriteReceipt> PutAsync(
        this IKvClient client, KvBytes key, KvBytes value, CancellationToken cancellationToken = default) =>
        client.PutAsync(key.NotNull(), value.NotNull(), cancellationToken);

    /// <inheritdoc
    ///     cref="IKvClient.PutAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, PutOptions, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<WriteReceipt> PutAsync(
        this IKvClient client, KvBytes key, KvBytes value, PutOptions options,
        CancellationToken cancellationToken = default) =>
        client.PutAsync(key.NotNull(), value.NotNull(), options, cancellationToken);

    /// <inheritdoc cref="IKvClient.PutIfAbsentAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<ConditionalReceipt> PutIfAbsentAsync(
        this IKvClient client, KvBytes key, KvBytes value, CancellationToken cancellationToken = default) =>
        client.PutIfAbsentAsync(key.NotNull(), value.NotNull(), cancellationToken);

    /// <inheritdoc
    ///     cref="IKvClient.PutIfAbsentAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, PutOptions,
    ///     CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<ConditionalReceipt> PutIfAbsentAsync(
        this IKvClient client, KvBytes key, KvBytes value, PutOptions options,
        CancellationToken cancellationToken = default) =>
        client.PutIfAbsentAsync(key.NotNull(), value.NotNull(), options, cancellationToken);

    /// <inheritdoc
    ///     cref="IKvClient.CompareAndPutAsync(ReadOnlyMemory{byte}, KvExpectation, ReadOnlyMemory{byte},
    ///     CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<ConditionalReceipt> CompareAndPutAsync(
        this IKvClient client, KvBytes key, KvExpectation expected, KvBytes value,
        CancellationToken cancellationToken = default) =>
        client.CompareAndPutAsync(key.NotNull(), expected, value.NotNull(), cancellationToken);

    /// <inheritdoc cref="IKvClient.CompareAndDeleteAsync(ReadOnlyMemory{byte}, KvExpectation, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<ConditionalReceipt> CompareAndDeleteAsync(
        this IKvClient client, KvBytes key, KvExpectation expected, CancellationToken cancellationToken = default) =>
        client.CompareAndDeleteAsync(key.NotNull(), expected, cancellationToken);

    /// <inheritdoc cref="IKvClient.GetAndPutAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<ValueWithRevision?> GetAndPutAsync(
        this IKvClient client, KvBytes key, KvBytes value, CancellationToken cancellationToken = default) =>
        client.GetAndPutAsync(key.NotNull(), value.NotNull(), cancellationToken);

    /// <inheritdoc cref="IKvClient.DeleteAsync(ReadOnlyMemory{byte}, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<WriteReceipt> DeleteAsync(
        this IKvClient client, KvBytes key, CancellationToken cancellationToken = default) =>
        client.DeleteAsync(key.NotNull(), cancellationToken);

    /// <inheritdoc cref="IKvClient.AddAsync"/>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<long> AddAsync(
        this IKvClient client, KvBytes key, CancellationToken cancellationToken) =>
        client.AddAsync(key.NotNull(), 1, options: null, cancellationToken);

    /// <inheritdoc cref="IKvClient.AddAsync"/>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<long> AddAsync(
        this IKvClient client, KvBytes key, long by, CancellationToken cancellationToken) =>
        client.AddAsync(key.NotNull(), by, options: null, cancellationToken);

    /// <inheritdoc cref="IKvClient.AppendAsync"/>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<long> AppendAsync(
        this IKvClient client, KvBytes key, KvBytes more, CancellationToken cancellationToken = default) =>
        client.AppendAsync(key.NotNull(), more.NotNull(), cancellationToken);

    /// <inheritdoc cref="IKvClient.NextSequenceAsync(ReadOnlyMemory{byte}, long, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<SequenceBlock> NextSequenceAsync(
        this IKvClient client, KvBytes key, long count = 1, CancellationToken cancellationToken = default) =>
        client.NextSequenceAsync(key.NotNull(), count, cancellationToken);

    /// <inheritdoc cref="IKvClient.GetSequenceAsync(ReadOnlyMemory{byte}, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<long> GetSequenceAsync(
        this IKvClient client, KvBytes key, CancellationToken cancellationToken = default) =>
        client.GetSequenceAsync(key.NotNull(), cancellationToken);

    /// <inheritdoc cref="IKvClient.ResetSequenceAsync(ReadOnlyMemory{byte}, long, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<long> ResetSequenceAsync(
        this IKvClient client, KvBytes key, long next = 0, CancellationToken cancellationToken = default) =>
        client.ResetSequenceAsync(key.NotNull(), next, cancellationToken);

    /// <inheritdoc cref="IKvClient.ResetSequenceAsync(ReadOnlyMemory{byte}, long, CancellationToken)"/>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<long> ResetSequenceAsync(
        this IKvClient client, KvBytes key, CancellationToken cancellationToken) =>
        client.ResetSequenceAsync(key.NotNull(), 0, cancellationToken);

    /// <inheritdoc cref="IKvClient.ScanAsync"/>
    [OverloadResolutionPriority(-1)]
    public static IAsyncEnumerable<KeyValueEntry> ScanAsync(
        this IKvClient client, CancellationToken cancellationToken) =>
        client.ScanAsync(options: null, cancellationToken);

    /// <inheritdoc cref="IKvClient.ScanPrefixAsync"/>
    [OverloadResolutionPriority(-1)]
    public static IAsyncEnumerable<KeyValueEntry> ScanPrefixAsync(
        this IKvClient client, KvBytes prefix, CancellationToken cancellationToken = default) =>
        client.ScanAsync(new ScanOptions { Prefix = prefix }, cancellationToken);

    /// <inheritdoc cref="IKvClient.OpenViewAsync"/>
    [OverloadResolutionPriority(-1)]
    public static Task<KvView> OpenViewAsync(
        this IKvClient client, KvRange range, CancellationToken cancellationToken) =>
        client.OpenViewAsync(range, options: null, cancellationToken);

    /// <inheritdoc cref="IKvClient.RegionsAsync"/>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<IReadOnlyList<KvRegionInfo>> RegionsAsync(
        this IKvClient client, CancellationToken cancellationToken) =>
        client.RegionsAsync(start: default, end: default, cancellationToken);

    /// <inheritdoc cref="IKvClient.RegionsAsync"/>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<IReadOnlyList<KvRegionInfo>> RegionsAsync(
        this IKvClient client, KvRange range, CancellationToken cancellationToken = default) =>
        client.RegionsAsync(range.Start, range.End, cancellationToken);
}
