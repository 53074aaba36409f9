namespace Kv.Client;

/// <summary>
/// Thrown when the requested data is corrupt on the only store that has it. Nothing was written. Other keys stay
/// available, and the key can be overwritten by a write that does not read it.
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
}
