namespace Kv.Rpc.Client;

/// <summary>How one call is made.</summary>
public sealed record CallOptions
{
    /// <summary>The call's deadline, counted from its start and sent to the server; when it passes the call ends with
    /// DEADLINE_EXCEEDED on both sides. Null is none.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>The bearer token; null is none.</summary>
    public string? Token { get; init; }
}
