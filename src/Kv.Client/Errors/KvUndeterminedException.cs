namespace Kv.Client;

/// <summary>
/// Thrown when a write was sent and may or may not have taken effect: after a timeout, a cancellation or the closing of
/// the client, or when the region no longer remembers the outcome. The client never resends such a write. Read the key
/// to find out.
/// </summary>
public sealed class KvUndeterminedException : KvException
{
    /// <inheritdoc cref="KvException(string, Exception?)"/>
    public KvUndeterminedException(string message, Exception? innerException = null)
        : base(message, innerException)
    {
    }

    /// <summary>Gets true: the write may have taken effect.</summary>
    public override bool MaybeApplied => true;
}
