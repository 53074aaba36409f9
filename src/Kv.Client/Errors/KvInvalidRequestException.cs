namespace Kv.Client;

/// <summary>
/// Thrown when a request is invalid, such as an empty key or a value over the limit. The request was not executed, and
/// a retry cannot help. The message names the argument and the limit.
/// </summary>
public sealed class KvInvalidRequestException : KvException
{
    /// <summary>Creates the exception.</summary>
    /// <param name="argument">The name of the invalid argument.</param>
    /// <param name="message">The error message, in one line.</param>
    public KvInvalidRequestException(string argument, string message)
        : base(message) => Argument = argument;

    /// <summary>Gets the name of the invalid argument or request field; empty if the store did not name one.</summary>
    public string Argument { get; }
}
