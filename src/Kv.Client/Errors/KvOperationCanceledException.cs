namespace Kv.Client;

/// <summary>
/// Thrown for every cancelled operation if <see cref="KvClientOptions.CancelsAsCanceled"/> is set.
/// <see cref="MaybeApplied"/> shows whether a write may still have taken effect. The inner exception is the one that
/// would have been thrown otherwise.
/// </summary>
public sealed class KvOperationCanceledException : OperationCanceledException
{
    /// <summary>Creates the exception.</summary>
    /// <param name="message">The error message, in one line.</param>
    /// <param name="maybeApplied">Whether a write may have taken effect.</param>
    /// <param name="innerException">The cause, if any.</param>
    /// <param name="cancellationToken">The token that cancelled the operation.</param>
    public KvOperationCanceledException(
        string message, bool maybeApplied, Exception? innerException, CancellationToken cancellationToken)
        : base(message, innerException, cancellationToken) => MaybeApplied = maybeApplied;

    /// <summary>
    /// Gets whether a write may have taken effect, or still may. If false, it has not and never will. Reads always
    /// return false.
    /// </summary>
    public bool MaybeApplied { get; }

    internal static KvOperationCanceledException BeforeSending(CancellationToken cancellationToken) =>
        new("the operation was cancelled before it was sent", maybeApplied: false, null, cancellationToken);
}
