namespace Kv.Client;

/// <summary>Selects the replica that serves a read.</summary>
public enum KvReadFrom
{
    /// <summary>The region's leader, which needs no other replica while its lease is valid.</summary>
    Leader = 0,

    /// <summary>
    /// The replica with the lowest latency. It first gets a read index from the leader, unless
    /// <see cref="GetOptions.MaxStaleness"/> allows a stale read.
    /// </summary>
    Nearest = 1,
}
