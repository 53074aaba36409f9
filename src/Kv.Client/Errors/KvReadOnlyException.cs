namespace Kv.Client;

/// <summary>
/// Thrown when the cluster is read-only: it is a standby, a switchover has moved its writes to another cluster, or an
/// administrator maintains it. The message says which. Nothing was written, and reads still work.
/// </summary>
/// <param name="message">The error message, in one line.</param>
public sealed class KvReadOnlyException(string message) : KvException(message)
{
    /// <summary>Whether the cause is maintenance, and not another site.</summary>
    internal bool IsPrimary { get; init; }

    /// <summary>A read of this key waits for the next primary; null = the client has no other site.</summary>
    internal ReadOnlyMemory<byte>? WaitKey { get; init; }
}
