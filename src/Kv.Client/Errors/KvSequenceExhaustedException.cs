namespace Kv.Client;

/// <summary>
/// Thrown when a sequence has fewer numbers left than requested. No numbers were allocated; request fewer, or reset the
/// sequence.
/// </summary>
public sealed class KvSequenceExhaustedException : KvException
{
    /// <inheritdoc cref="KvException(string, Exception?)"/>
    public KvSequenceExhaustedException(string message)
        : base(message)
    {
    }
}
