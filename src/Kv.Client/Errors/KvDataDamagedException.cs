namespace Kv.Client;

/// <summary>
/// Thrown when the requested data is corrupt on the only store that has it. Nothing was written. Other keys stay
/// available, and the key can be overwritten by a write that does not read it. It is also thrown for keys that
/// <see cref="IsLost">are lost</see>.
/// </summary>
public sealed class KvDataDamagedException : KvException
{
    /// <summary>Creates the exception.</summary>
    /// <param name="message">The error message, in one line.</param>
    /// <param name="storeId">The store that holds the corrupt data.</param>
    public KvDataDamagedException(string message, ulong storeId)
        : base(message) => StoreId = storeId;

    /// <summary>Gets the id of the store that holds the corrupt data.</summary>
    public ulong StoreId { get; }

    /// <summary>
    /// Gets whether the keys were lost with all their replicas. They can then be neither read nor written until an
    /// administrator has restored them.
    /// </summary>
    public bool IsLost { get; init; }
}
