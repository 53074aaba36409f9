using Kv.Protocol.V1;

namespace Kv.Client;

/// <summary>
/// Thrown when the credentials are missing or wrong, or the user lacks a right. The request was not executed.
/// </summary>
/// <param name="message">The error message, in one line.</param>
public sealed class KvAccessDeniedException(string message) : KvException(message)
{
    /// <summary>Whether the credentials were rejected, and not a right was missing.</summary>
    internal bool IsUnauthenticated { get; private init; }

    /// <summary>Null = the error is no denial.</summary>
    internal static KvException? Of(RegionError error) => error.InvalidRequest switch
    {
        null or { Denied: Denial.None } => null,
        { ReadOnly: true } denial => new KvReadOnlyException(error.Message) { IsPrimary = !denial.NotPrimary },
        { Denied: var why } =>
            new KvAccessDeniedException(error.Message) { IsUnauthenticated = why == Denial.Unauthenticated },
    };
}
