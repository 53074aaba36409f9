namespace Kv.Client;

/// <summary>
/// Selects how a read achieves linearizability. Both modes see every write acknowledged before the read.
/// </summary>
public enum KvReadMode
{
    /// <summary>
    /// The leader responds at once while its lease is valid, and otherwise uses <see cref="ReadIndex"/>.
    /// </summary>
    Lease = 0,

    /// <summary>
    /// Every read waits for a round trip to a quorum. This mode is slower, and independent of clocks.
    /// </summary>
    ReadIndex = 1,
}
