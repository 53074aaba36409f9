namespace Kv.Client;

/// <summary>
/// Thrown when a transaction requires a lock (<see cref="KvTransaction.Require"/>) that its holder has lost. Nothing
/// was written.
/// </summary>
public sealed class KvLockLostException : KvException
{
    /// <inheritdoc cref="KvException(string, Exception?)"/>
    public KvLockLostException(string message, Exception? innerException = null)
        : base(message, innerException)
    {
    }
}
