namespace Kv.Client;

/// <summary>
/// Thrown when the keys of a batch with <see cref="WriteBatch.MustBeAtomic"/> are in several regions, which can
/// happen whenever a region splits. Nothing was written. Use a transaction instead.
/// </summary>
public sealed class KvSeveralRegionsException : KvException
{
    /// <inheritdoc cref="KvException(string, Exception?)"/>
    public KvSeveralRegionsException(string message)
        : base(message)
    {
    }
}
