namespace Kv.Client;

/// <summary>
/// Thrown when a range delete failed after it had deleted a part of the range. <see cref="Result"/> shows the progress,
/// and the inner exception the cause.
/// </summary>
public sealed class KvDeleteRangeException : KvException
{
    /// <summary>Creates the exception.</summary>
    /// <param name="message">The error message, in one line.</param>
    /// <param name="result">The progress of the delete.</param>
    /// <param name="innerException">The cause, if any.</param>
    public KvDeleteRangeException(string message, DeleteRangeResult result, Exception innerException)
        : base(message, innerException) => Result = result;

    /// <summary>Gets the progress of the delete.</summary>
    public DeleteRangeResult Result { get; }

    /// <summary>Gets true: some keys were deleted.</summary>
    public override bool MaybeApplied => true;
}
