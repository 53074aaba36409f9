namespace Kv.Client.Queues;

/// <summary>Thrown when a handler completes a job that it no longer holds. Nothing was written.</summary>
public sealed class KvClaimLostException : KvException
{
    /// <inheritdoc cref="KvException(string, Exception?)"/>
    public KvClaimLostException(string message, Exception? innerException = null)
        : base(message, innerException)
    {
    }
}
