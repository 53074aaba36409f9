namespace Kv.Cluster.Tests.Races;

internal enum WriteKind
{
    Put,
    Delete,
    RangeDelete,

    /// <summary>Deletes a key and so many absent keys after it that a scan remembers a gap.</summary>
    MassDelete,

    /// <summary>A put in a transaction over two regions.</summary>
    Transaction,

    /// <summary>A put with a short TTL, which is left to expire.</summary>
    Expire,

    /// <summary>A put with a short TTL, which a transaction over two regions removes at the last moment.</summary>
    Keep,
}
