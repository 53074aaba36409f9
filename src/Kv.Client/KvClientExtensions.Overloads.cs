// One rule for all operations: a key or value is text or bytes, options are optional, and the token comes last. These
// overloads have a lower priority, so a call that compiled without them keeps its meaning.
using System.Runtime.CompilerServices;
using System.Text;
using Kv.Client.Core;

namespace Kv.Client;

public static partial class KvClientExtensions
{
    /// <summary>Reads a value; null if the key does not exist.</summary>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<byte[]?> GetAsync(
        this IKvClient client, KvBytes key, GetOptions? options = null,
        CancellationToken cancellationToken = default) =>
        client.GetAsync(key.NotNull(), options, cancellationToken);

    /// <summary>Reads a value as UTF-8 text; null if the key does not exist.</summary>
    [OverloadResolutionPriority(-1)]
    public static async ValueTask<string?> GetTextAsync(
        this IKvClient client, KvBytes key, GetOptions? options = null,
        CancellationToken cancellationToken = default) =>
        await client.GetAsync(key.NotNull(), options, cancellationToken).ConfigureAwait(false) is { } value
            ? Encoding.UTF8.GetString(value)
            : null;

    /// <summary>Reads a value as UTF-8 text; null if the key does not exist.</summary>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<string?> GetTextAsync(
        this IKvClient client, KvBytes key, CancellationToken cancellationToken) =>
        client.GetTextAsync(key, options: null, cancellationToken);

    /// <summary>Reads a value and its revision; null if the key does not exist.</summary>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<ValueWithRevision?> GetWithRevisionAsync(
        this IKvClient client, KvBytes key, GetOptions? options = null,
        CancellationToken cancellationToken = default) =>
        client.GetWithRevisionAsync(key.NotNull(), options, cancellationToken);

    /// <summary>Checks whether a key exists.</summary>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<bool> ExistsAsync(
        this IKvClient client, KvBytes key, GetOptions? options = null,
        CancellationToken cancellationToken = default) =>
        client.ExistsAsync(key.NotNull(), options, cancellationToken);

    /// <summary>Reads many keys. The values are in the order of the keys; null = absent.</summary>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<IReadOnlyList<ValueWithRevision?>> MultiGetAsync(
        this IKvClient client, IReadOnlyList<string> keys, GetOptions? options = null,
        CancellationToken cancellationToken = default) =>
        client.MultiGetAsync(TextBytes.Of(keys, nameof(keys)), options, cancellationToken);

    /// <summary>Sets a key to a value.</summary>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<WriteReceipt> PutAsync(
        this IKvClient client, KvBytes key, KvBytes value, CancellationToken cancellationToken = default) =>
        client.PutAsync(key.NotNull(), value.NotNull(), cancellationToken);

    /// <summary>Sets a key to a value, with the TTL of <paramref name="options"/>.</summary>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<WriteReceipt> PutAsync(
        this IKvClient client, KvBytes key, KvBytes value, PutOptions options,
        CancellationToken cancellationToken = default) =>
        client.PutAsync(key.NotNull(), value.NotNull(), options, cancellationToken);

    /// <summary>Sets a key unless it exists.</summary>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<ConditionalReceipt> PutIfAbsentAsync(
        this IKvClient client, KvBytes key, KvBytes value, CancellationToken cancellationToken = default) =>
        client.PutIfAbsentAsync(key.NotNull(), value.NotNull(), cancellationToken);

    /// <summary>Sets a key unless it exists. Its TTL is a lease of up to 7 days.</summary>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<ConditionalReceipt> PutIfAbsentAsync(
        this IKvClient client, KvBytes key, KvBytes value, PutOptions options,
        CancellationToken cancellationToken = default) =>
        client.PutIfAbsentAsync(key.NotNull(), value.NotNull(), options, cancellationToken);

    /// <summary>Sets a key if it is as <paramref name="expected"/>.</summary>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<ConditionalReceipt> CompareAndPutAsync(
        this IKvClient client, KvBytes key, KvExpectation expected, KvBytes value,
        CancellationToken cancellationToken = default) =>
        client.CompareAndPutAsync(key.NotNull(), expected, value.NotNull(), cancellationToken);

    /// <summary>Deletes a key if it is as <paramref name="expected"/>.</summary>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<ConditionalReceipt> CompareAndDeleteAsync(
        this IKvClient client, KvBytes key, KvExpectation expected, CancellationToken cancellationToken = default) =>
        client.CompareAndDeleteAsync(key.NotNull(), expected, cancellationToken);

    /// <summary>Sets a key and returns its previous value; null if it was absent.</summary>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<ValueWithRevision?> GetAndPutAsync(
        this IKvClient client, KvBytes key, KvBytes value, CancellationToken cancellationToken = default) =>
        client.GetAndPutAsync(key.NotNull(), value.NotNull(), cancellationToken);

    /// <summary>Deletes a key, whether or not it exists.</summary>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<WriteReceipt> DeleteAsync(
        this IKvClient client, KvBytes key, CancellationToken cancellationToken = default) =>
        client.DeleteAsync(key.NotNull(), cancellationToken);

    /// <summary>Adds 1 to the decimal number that a key holds, and returns the sum.</summary>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<long> AddAsync(
        this IKvClient client, KvBytes key, CancellationToken cancellationToken) =>
        client.AddAsync(key.NotNull(), 1, options: null, cancellationToken);

    /// <summary>Adds to the decimal number that a key holds, and returns the sum.</summary>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<long> AddAsync(
        this IKvClient client, KvBytes key, long by, CancellationToken cancellationToken) =>
        client.AddAsync(key.NotNull(), by, options: null, cancellationToken);

    /// <summary>Appends to the value of a key, and returns the new length.</summary>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<long> AppendAsync(
        this IKvClient client, KvBytes key, KvBytes more, CancellationToken cancellationToken = default) =>
        client.AppendAsync(key.NotNull(), more.NotNull(), cancellationToken);

    /// <summary>Takes the next numbers of the sequence of a key.</summary>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<SequenceBlock> NextSequenceAsync(
        this IKvClient client, KvBytes key, long count = 1, CancellationToken cancellationToken = default) =>
        client.NextSequenceAsync(key.NotNull(), count, cancellationToken);

    /// <summary>Gets the next number of the sequence of a key, without taking it.</summary>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<long> GetSequenceAsync(
        this IKvClient client, KvBytes key, CancellationToken cancellationToken = default) =>
        client.GetSequenceAsync(key.NotNull(), cancellationToken);

    /// <summary>Sets the next number of a sequence, and returns the previous one. Numbers may repeat.</summary>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<long> ResetSequenceAsync(
        this IKvClient client, KvBytes key, long next = 0, CancellationToken cancellationToken = default) =>
        client.ResetSequenceAsync(key.NotNull(), next, cancellationToken);

    /// <summary>Resets a sequence to 0, and returns its previous position. Numbers may repeat.</summary>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<long> ResetSequenceAsync(
        this IKvClient client, KvBytes key, CancellationToken cancellationToken) =>
        client.ResetSequenceAsync(key.NotNull(), 0, cancellationToken);

    /// <summary>Scans all keys, in order.</summary>
    [OverloadResolutionPriority(-1)]
    public static IAsyncEnumerable<KeyValueEntry> ScanAsync(
        this IKvClient client, CancellationToken cancellationToken) =>
        client.ScanAsync(options: null, cancellationToken);

    /// <summary>Scans all keys that begin with a prefix, in order.</summary>
    [OverloadResolutionPriority(-1)]
    public static IAsyncEnumerable<KeyValueEntry> ScanPrefixAsync(
        this IKvClient client, KvBytes prefix, CancellationToken cancellationToken = default) =>
        client.ScanAsync(new ScanOptions { Prefix = prefix.NotNull() }, cancellationToken);

    /// <summary>Opens a view of a range with the default options.</summary>
    [OverloadResolutionPriority(-1)]
    public static Task<KvView> OpenViewAsync(
        this IKvClient client, KvRange range, CancellationToken cancellationToken) =>
        client.OpenViewAsync(range, options: null, cancellationToken);

    /// <summary>Lists all regions, in the order of their keys.</summary>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<IReadOnlyList<KvRegionInfo>> RegionsAsync(
        this IKvClient client, CancellationToken cancellationToken) =>
        client.RegionsAsync(start: default, end: default, cancellationToken);

    /// <summary>Lists the regions that hold keys of a range, in order.</summary>
    [OverloadResolutionPriority(-1)]
    public static ValueTask<IReadOnlyList<KvRegionInfo>> RegionsAsync(
        this IKvClient client, KvRange range, CancellationToken cancellationToken = default) =>
        client.RegionsAsync(range.Start, range.End, cancellationToken);
}
