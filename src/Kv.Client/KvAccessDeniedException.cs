using Kv.Protocol.V1;

namespace Kv.Client;

/// <summary>
/// Thrown when the credentials are missing or wrong, or the user lacks a right. The request was not executed.
/// </summary>
/// <param name="message">The error message, in one line.</param>
public sealed class KvAccessDeniedException(string message) : KvException(message)
{
    /// <summary>Null = the error is no denial.</summary>
    internal static KvException? Of(RegionError error) =>
        error is { InvalidRequest.Denied: not Denial.None } ? new KvAccessDeniedException(error.Message) : null;
}
