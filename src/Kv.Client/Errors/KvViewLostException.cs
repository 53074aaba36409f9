namespace Kv.Client;

/// <summary>
/// Thrown when no store has a part of a view any more: its stores restarted, the view expired, or a disk filled up.
/// Earlier reads remain valid; open another view for the rest.
/// </summary>
public sealed class KvViewLostException : KvException
{
    /// <summary>Creates the exception.</summary>
    /// <param name="message">The error message, in one line.</param>
    public KvViewLostException(string message)
        : base(message)
    {
    }
}
