namespace Kv.Bench.Loads;

/// <summary>
/// What is measured: a store of bytes, reached over its own client. Every value read is checked by the caller.
/// </summary>
internal interface ITarget : IAsyncDisposable
{
    string Name { get; }

    ICoordination Coordination => throw new NotSupportedException($"{Name} has no watches and locks");

    Task PutAsync(byte[] key, byte[] value, CancellationToken cancellationToken);

    /// <summary>Sets up to 100 keys in the quickest way, before a run.</summary>
    Task LoadAsync(IEnumerable<(byte[] Key, byte[] Value)> rows, CancellationToken cancellationToken) =>
        Task.WhenAll(rows.Select(row => PutAsync(row.Key, row.Value, cancellationToken)));

    /// <summary>Sets two keys in one transaction.</summary>
    Task PutBothAsync(
        byte[] key, byte[] value, byte[] otherKey, byte[] otherValue, CancellationToken cancellationToken);

    /// <summary>
    /// Scans a room and puts a seat in one transaction; in a full room it also deletes the first seat. Returns how many
    /// seats the scan has found.
    /// </summary>
    Task<int> BookAsync(byte[] start, byte[] end, byte[] seat, int seatsMax) =>
        throw new NotSupportedException($"{Name} has no scans in transactions");

    /// <summary>Changes a value by what it was, in the way that the system offers for that.</summary>
    Task UpdateAsync(byte[] key) => throw new NotSupportedException($"{Name} has no updates");

    /// <summary>The value; null = absent. Linearizable.</summary>
    Task<ReadOnlyMemory<byte>?> GetAsync(byte[] key, CancellationToken cancellationToken);

    /// <summary>
    /// The first <paramref name="count"/> rows of [start, end), values included. The range is no wider than the rows
    /// asked for, because some stores look at all of a range before they cut it.
    /// </summary>
    Task<int> ScanAsync(byte[] start, byte[] end, int count, Action<ReadOnlySpan<byte>, ReadOnlySpan<byte>> row,
        CancellationToken cancellationToken);
}
