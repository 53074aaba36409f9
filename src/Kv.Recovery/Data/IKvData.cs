using Kv.Client;
using Kv.Recovery.Transfer;

namespace Kv.Recovery.Data;

/// <summary>
/// The operations on data that kvctl's commands use: on a cluster through <see cref="KvClient"/>, in tests on a
/// map in memory. Calls may run at the same time. Failures are the exceptions of Kv.Client.
/// </summary>
internal interface IKvData : IAsyncDisposable
{
    /// <summary>Longer values are refused before they are sent.</summary>
    int ValueBytesMax { get; }

    /// <summary>Null when there is no such key; an empty value is a value.</summary>
    ValueTask<ReadOnlyMemory<byte>?> GetAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken);

    /// <summary>For all that is no single command of kvctl: locks, restores.</summary>
    IKvClient Client { get; }

    ValueTask PutAsync(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken);

    /// <summary>
    /// Puts rows in their order, with TTLs. Their bytes must never change afterwards. After a failure, any of them may
    /// have been put.
    /// </summary>
    ValueTask PutManyAsync(IEnumerable<KeyValueRow> rows, CancellationToken cancellationToken);

    /// <summary>Sets a key to a value that ends after this time.</summary>
    ValueTask PutExpiringAsync(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, TimeSpan timeToLive, CancellationToken cancellationToken);

    /// <summary>The sum.</summary>
    ValueTask<long> AddAsync(ReadOnlyMemory<byte> key, long by, CancellationToken cancellationToken);

    /// <summary>The length of the value from now on.</summary>
    ValueTask<long> AppendAsync(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> more, CancellationToken cancellationToken);

    /// <summary>Runs a transaction, again if others were faster.</summary>
    Task TransactAsync(Func<KvTransaction, Task> work, CancellationToken cancellationToken);

    ValueTask DeleteAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken);

    ValueTask<bool> ExistsAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken);

    /// <summary>Values in the order of the keys; null = absent.</summary>
    ValueTask<IReadOnlyList<ValueWithRevision?>> GetManyAsync(
        IReadOnlyList<ReadOnlyMemory<byte>> keys, CancellationToken cancellationToken);

    ValueTask<ConditionalReceipt> PutIfAsync(
        ReadOnlyMemory<byte> key,
        KvExpectation expected,
        ReadOnlyMemory<byte> value,
        CancellationToken cancellationToken);

    ValueTask<ConditionalReceipt> DeleteIfAsync(
        ReadOnlyMemory<byte> key, KvExpectation expected, CancellationToken cancellationToken);

    /// <summary>What the key held before; null = absent.</summary>
    ValueTask<ValueWithRevision?> GetAndPutAsync(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken);

    /// <summary>Deletes all keys of the range; the rest of <paramref name="range"/> means nothing here.</summary>
    ValueTask<DeleteRangeResult> DeleteRangeAsync(ScanRange range, CancellationToken cancellationToken);

    ValueTask<SequenceBlock> NextSequenceAsync(
        ReadOnlyMemory<byte> key, long count, CancellationToken cancellationToken);

    ValueTask<long> GetSequenceAsync(ReadOnlyMemory<byte> key, CancellationToken cancellationToken);

    /// <summary>Where the sequence stood before.</summary>
    ValueTask<long> ResetSequenceAsync(ReadOnlyMemory<byte> key, long next, CancellationToken cancellationToken);

    IAsyncEnumerable<KeyValueRow> ScanAsync(ScanRange range, CancellationToken cancellationToken);

    /// <summary>Counts the keys of the range; the rest of <paramref name="range"/> means nothing here.</summary>
    ValueTask<long> CountAsync(ScanRange range, CancellationToken cancellationToken);

    /// <summary>Opens a view of a range, with its sequences. It stays open while the counters grow.</summary>
    Task<IRowSource> OpenViewAsync(
        ScanRange range, bool isPerRegion, TransferCounters counters, CancellationToken cancellationToken);

    /// <summary>
    /// The first keys of the regions, in order; the first of them is empty. A hint for cutting work into parts.
    /// </summary>
    ValueTask<IReadOnlyList<byte[]>> RegionStartsAsync(CancellationToken cancellationToken);

    /// <summary>At least those that lie inside a range. Placement and the other regions may be unavailable.</summary>
    ValueTask<IReadOnlyList<byte[]>> RegionStartsAsync(ScanRange range, CancellationToken cancellationToken) =>
        RegionStartsAsync(cancellationToken);
}
