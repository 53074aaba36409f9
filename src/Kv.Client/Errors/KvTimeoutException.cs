namespace Kv.Client;

/// <summary>
/// Thrown when an operation timed out and nothing was written. A write that may have been executed throws
/// <see cref="KvUndeterminedException"/> instead. The message lists the retries and the last error.
/// </summary>
public sealed class KvTimeoutException : KvException
{
    /// <inheritdoc cref="KvException(string, Exception?)"/>
    public KvTimeoutException(string message)
        : base(message)
    {
    }
}
