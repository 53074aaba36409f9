namespace Kv.Client;

/// <summary>
/// Thrown when so many disks are full that no quorum can accept the write, or when its key's prefix has reached a
/// storage quota. Nothing was written. Reads and deletes still work, and writes resume seconds after space is freed.
/// </summary>
public sealed class KvDiskFullException : KvException
{
    /// <summary>Creates the exception.</summary>
    /// <param name="message">The error message, in one line.</param>
    /// <param name="storeIds">The stores whose disks are full.</param>
    public KvDiskFullException(string message, IReadOnlyList<ulong> storeIds)
        : base(message) => StoreIds = storeIds;

    /// <summary>Gets the ids of the stores whose disks are full.</summary>
    public IReadOnlyList<ulong> StoreIds { get; }

    /// <summary>Gets the prefix that has reached its storage quota. It is empty if disks are full.</summary>
    public ReadOnlyMemory<byte> QuotaPrefix { get; init; }
}
