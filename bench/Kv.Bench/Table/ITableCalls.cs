namespace Kv.Bench.Table;

/// <summary>
/// The calls of the table, through one interface of one system. A read returns the bytes of its values, and a scan one
/// more for each row.
/// </summary>
internal interface ITableCalls
{
    Task<long> GetAsync(byte[] key);

    Task PutAsync(byte[] key, ReadOnlyMemory<byte> value);

    /// <summary>Puts the value if the key has it already.</summary>
    Task<bool> CompareAndPutAsync(byte[] key, ReadOnlyMemory<byte> value);

    Task DeleteAsync(byte[] key);

    /// <summary>In etcd, a put.</summary>
    Task AddAsync(byte[] key);

    Task<long> MultiGetAsync(byte[][] keys);

    /// <summary>It need not be atomic.</summary>
    Task MultiPutAsync(Row[] rows);

    /// <summary>Puts the rows atomically.</summary>
    Task BatchAsync(Row[] rows);

    /// <summary>Reads the keys, and puts the rows if none of them has changed.</summary>
    Task TransactAsync(Row[] rows);

    /// <summary>Reads from the first bound to the last. etcd gets a request for each page between them.</summary>
    Task<long> ScanAsync(byte[][] bounds, bool reverse, bool keysOnly);

    Task<long> CountAsync(byte[] start, byte[] end);

    Task DeleteRangeAsync(byte[] start, byte[] end);

    /// <summary>Acquires a lock, and releases it.</summary>
    Task LockAsync(byte[] key);

    /// <summary>Returns once the watch is established.</summary>
    Task WatchAsync(byte[] key, Action onChange);

    /// <summary>Puts rows that expire at this time. In etcd, they get the lease 1 instead.</summary>
    Task PutExpiringAsync(Row[] rows, DateTimeOffset end) => throw new NotSupportedException();
}

internal readonly record struct Row(byte[] Key, ReadOnlyMemory<byte> Value);
