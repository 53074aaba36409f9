namespace Kv.Rpc;

/// <summary>How stores and clients recognize a request that has reached another port of a store than its own.</summary>
public static class WrongPort
{
    /// <summary>Begins the rejection, which then names the ports.</summary>
    public const string Mark = "wrong port";

    /// <summary>Whether the gRPC method at this path belongs to the peer port.</summary>
    public static bool IsPeerCall(string? path) => path is not null
        && (path.StartsWith("/raft.v1.", StringComparison.Ordinal)
            || path.StartsWith("/placement.v1.", StringComparison.Ordinal));

    /// <summary>Whether the text of a failure holds such a rejection.</summary>
    public static bool IsIn(string? failure) => failure?.Contains(Mark, StringComparison.Ordinal) == true;
}
