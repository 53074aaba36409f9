namespace Kv.Client;

/// <summary>
/// Thrown when the cluster is read-only: it is a standby, a switchover has moved its writes to another cluster, or an
/// administrator maintains it. The message says which. Nothing was written, and reads still work.
/// </summary>
/// <param name="message">The error message, in one line.</param>
public sealed class KvReadOnlyException(string message) : KvException(message);
