// A null array converts to empty memory. So the overloads with such a value have a lower priority than those with
// KvBytes, which reject null.
using System.Runtime.CompilerServices;
using Kv.Client.Core;

namespace Kv.Client;

/// <summary>Provides overloads of the operations of <see cref="IKvClient"/>, key prefixes, and paging.</summary>
public static partial class KvClientExtensions
{
    /// <inheritdoc cref="IKvClient.GetAsync(ReadOnlyMemory{byte}, GetOptions?, CancellationToken)"/>
    public static ValueTask<byte[]?> GetAsync(
        this IKvClient client, string key, CancellationToken cancellationToken) =>
        client.GetAsync(key, options: null, cancellationToken);

    /// <inheritdoc cref="IKvClient.GetAsync(ReadOnlyMemory{byte}, GetOptions?, CancellationToken)"/>
    public static ValueTask<byte[]?> GetAsync(
        this IKvClient client, ReadOnlyMemory<byte> key, CancellationToken cancellationToken) =>
        client.GetAsync(key, options: null, cancellationToken);

    /// <inheritdoc cref="IKvClient.GetTextAsync"/>
    public static ValueTask<string?> GetTextAsync(
        this IKvClient client, string key, CancellationToken cancellationToken) =>
        client.GetTextAsync(key, options: null, cancellationToken);

    /// <inheritdoc cref="IKvClient.GetWithRevisionAsync(ReadOnlyMemory{byte}, GetOptions?, CancellationToken)"/>
    public static ValueTask<ValueWithRevision?> GetWithRevisionAsync(
        this IKvClient client, string key, CancellationToken cancellationToken) =>
        client.GetWithRevisionAsync(key, options: null, cancellationToken);

    /// <inheritdoc cref="IKvClient.GetWithRevisionAsync(ReadOnlyMemory{byte}, GetOptions?, CancellationToken)"/>
    public static ValueTask<ValueWithRevision?> GetWithRevisionAsync(
        this IKvClient client, ReadOnlyMemory<byte> key, CancellationToken cancellationToken) =>
        client.GetWithRevisionAsync(key, options: null, cancellationToken);

    /// <inheritdoc cref="IKvClient.ExistsAsync(ReadOnlyMemory{byte}, GetOptions?, CancellationToken)"/>
    public static ValueTask<bool> ExistsAsync(
        this IKvClient client, string key, CancellationToken cancellationToken) =>
        client.ExistsAsync(key, options: null, cancellationToken);

    /// <inheritdoc cref="IKvClient.ExistsAsync(ReadOnlyMemory{byte}, GetOptions?, CancellationToken)"/>
    public static ValueTask<bool> ExistsAsync(
        this IKvClient client, ReadOnlyMemory<byte> key, CancellationToken cancellationToken) =>
        client.ExistsAsync(key, options: null, cancellationToken);

    /// <inheritdoc
    ///     cref="IKvClient.MultiGetAsync(IReadOnlyList{ReadOnlyMemory{byte}}, GetOptions?, CancellationToken)"/>
    public static ValueTask<IReadOnlyList<ValueWithRevision?>> MultiGetAsync(
        this IKvClient client, IReadOnlyList<string> keys, CancellationToken cancellationToken) =>
        client.MultiGetAsync(keys, options: null, cancellationToken);

    /// <inheritdoc
    ///     cref="IKvClient.MultiGetAsync(IReadOnlyList{ReadOnlyMemory{byte}}, GetOptions?, CancellationToken)"/>
    public static ValueTask<IReadOnlyList<ValueWithRevision?>> MultiGetAsync(
        this IKvClient client, IReadOnlyList<ReadOnlyMemory<byte>> keys, CancellationToken cancellationToken) =>
        client.MultiGetAsync(keys, options: null, cancellationToken);

    /// <inheritdoc cref="IKvClient.PutAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    [OverloadResolutionPriority(-2)]
    public static ValueTask<WriteReceipt> PutAsync(
        this IKvClient client, string key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        client.PutAsync(TextBytes.Of(key, nameof(key)), value, cancellationToken);

    /// <inheritdoc cref="IKvClient.PutIfAbsentAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    [OverloadResolutionPriority(-2)]
    public static ValueTask<ConditionalReceipt> PutIfAbsentAsync(
        this IKvClient client, string key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        client.PutIfAbsentAsync(TextBytes.Of(key, nameof(key)), value, cancellationToken);

    /// <inheritdoc
    ///     cref="IKvClient.CompareAndPutAsync(ReadOnlyMemory{byte}, KvExpectation, ReadOnlyMemory{byte},
    ///     CancellationToken)"/>
    [OverloadResolutionPriority(-2)]
    public static ValueTask<ConditionalReceipt> CompareAndPutAsync(
        this IKvClient client,
        string key,
        KvExpectation expected,
        ReadOnlyMemory<byte> value,
        CancellationToken cancellationToken = default) =>
        client.CompareAndPutAsync(TextBytes.Of(key, nameof(key)), expected, value, cancellationToken);

    /// <inheritdoc cref="IKvClient.GetAndPutAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, CancellationToken)"/>
    [OverloadResolutionPriority(-2)]
    public static ValueTask<ValueWithRevision?> GetAndPutAsync(
        this IKvClient client, string key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default) =>
        client.GetAndPutAsync(TextBytes.Of(key, nameof(key)), value, cancellationToken);

    /// <inheritdoc cref="IKvClient.NextSequenceAsync(ReadOnlyMemory{byte}, long, CancellationToken)"/>
    public static ValueTask<SequenceBlock> NextSequenceAsync(
        this IKvClient client, string key, CancellationToken cancellationToken) =>
        client.NextSequenceAsync(key, count: 1, cancellationToken);

    /// <inheritdoc cref="IKvClient.NextSequenceAsync(ReadOnlyMemory{byte}, long, CancellationToken)"/>
    public static ValueTask<SequenceBlock> NextSequenceAsync(
        this IKvClient client, ReadOnlyMemory<byte> key, CancellationToken cancellationToken) =>
        client.NextSequenceAsync(key, count: 1, cancellationToken);

    /// <inheritdoc cref="IKvClient.ScanPrefixAsync"/>
    public static IAsyncEnumerable<KeyValueEntry> ScanPrefixAsync(
        this IKvClient client, ReadOnlyMemory<byte> prefix, CancellationToken cancellationToken = default) =>
        client.ScanAsync(new ScanOptions { Prefix = prefix }, cancellationToken);

    /// <inheritdoc
    ///     cref="IKvClient.PutAsync(ReadOnlyMemory{byte}, ReadOnlyMemory{byte}, PutOptions, CancellationToken)"/>
    public static ValueTask<WriteReceipt> PutAsync(
        this IKvClient client, string key, string value, PutOptions options,
        CancellationToken cancellationToken = default) =>
        client.PutAsync(TextBytes.Of(key, nameof(key)), TextBytes.Of(value, nameof(value)), options, cancellationToken);

    /// <inheritdoc cref="IKvClient.AddAsync"/>
    public static ValueTask<long> AddAsync(
        this IKvClient client, string key, long by = 1, PutOptions? options = null,
        CancellationToken cancellationToken = default) =>
        client.AddAsync(TextBytes.Of(key, nameof(key)), by, options, cancellationToken);

    /// <inheritdoc cref="IKvClient.AddAsync"/>
    public static ValueTask<long> AddAsync(
        this IKvClient client, string key, long by, CancellationToken cancellationToken) =>
        client.AddAsync(key, by, options: null, cancellationToken);

    /// <inheritdoc cref="IKvClient.AppendAsync"/>
    public static ValueTask<long> AppendAsync(
        this IKvClient client, string key, string more, CancellationToken cancellationToken = default) =>
        client.AppendAsync(TextBytes.Of(key, nameof(key)), TextBytes.Of(more, nameof(more)), cancellationToken);

    /// <inheritdoc cref="IKvClient.TouchAsync"/>
    public static ValueTask<ConditionalReceipt> TouchAsync(
        this IKvClient client, string key, KvExpectation expected, TimeSpan timeToLive,
        CancellationToken cancellationToken = default) =>
        client.TouchAsync(TextBytes.Of(key, nameof(key)), expected, timeToLive, cancellationToken);
}
