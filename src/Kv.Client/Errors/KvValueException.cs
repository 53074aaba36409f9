namespace Kv.Client;

/// <summary>
/// Thrown when a key's value does not allow an add or append: it is not an integer, the sum would overflow 64 bits, or
/// the value would be too long. Nothing was written.
/// </summary>
public sealed class KvValueException : KvException
{
    /// <inheritdoc cref="KvException(string, Exception?)"/>
    public KvValueException(string message)
        : base(message)
    {
    }
}
