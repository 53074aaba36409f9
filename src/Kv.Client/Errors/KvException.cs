namespace Kv.Client;

/// <summary>
/// The base class of the client's exceptions, except for <see cref="OperationCanceledException"/> and
/// <see cref="ArgumentException"/>. The message is one line that names the operation and the cause.
/// </summary>
public class KvException : Exception
{
    /// <summary>Creates the exception.</summary>
    /// <param name="message">The error message, in one line.</param>
    /// <param name="innerException">The cause, if any.</param>
    public KvException(string message, Exception? innerException = null)
        : base(message, innerException)
    {
    }

    /// <summary>
    /// Gets whether a write may have taken effect, or still may. If false, it has not and never will. Reads always
    /// return false.
    /// </summary>
    public virtual bool MaybeApplied => false;

    /// <summary>Whether another cluster has taken the place of the client's, so that waiting does not help.</summary>
    internal bool IsClusterReplaced { get; set; }

    /// <summary>Whether the caller's context did not run a function. A retry would keep that caller blocked.</summary>
    internal bool IsContextStuck { get; init; }
}
