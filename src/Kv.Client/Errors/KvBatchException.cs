namespace Kv.Client;

/// <summary>
/// Thrown when a batch without a condition spans regions, and did not take effect as a whole. <see cref="Result"/>
/// shows which parts did.
/// </summary>
public sealed class KvBatchException : KvException
{
    /// <summary>Creates the exception.</summary>
    /// <param name="message">The error message, in one line.</param>
    /// <param name="result">The outcome of each part.</param>
    /// <param name="innerException">The cause, if any.</param>
    public KvBatchException(string message, BatchResult result, Exception? innerException = null)
        : base(message, innerException) => Result = result;

    /// <summary>Gets every part with its outcome, in key order.</summary>
    public BatchResult Result { get; }

    /// <summary>Gets whether at least one part took effect or may have.</summary>
    public override bool MaybeApplied => Result.MaybeApplied;
}
