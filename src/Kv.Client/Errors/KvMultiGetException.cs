namespace Kv.Client;

/// <summary>Thrown when only some keys of a multi-get could be read. The inner exception is the first cause.</summary>
public sealed class KvMultiGetException : KvException
{
    /// <summary>Creates the exception.</summary>
    /// <param name="message">The error message, in one line.</param>
    /// <param name="values">The values that were read.</param>
    /// <param name="failedKeys">The indexes of the keys that failed.</param>
    /// <param name="innerException">The cause, if any.</param>
    public KvMultiGetException(
        string message,
        IReadOnlyList<ValueWithRevision?> values,
        IReadOnlyList<int> failedKeys,
        Exception? innerException)
        : base(message, innerException)
    {
        Values = values;
        FailedKeys = failedKeys;
    }

    /// <summary>Gets the values in the order of the keys; null if the key is absent or failed.</summary>
    public IReadOnlyList<ValueWithRevision?> Values { get; }

    /// <summary>Gets the indexes of the keys that could not be read, in ascending order.</summary>
    public IReadOnlyList<int> FailedKeys { get; }
}
