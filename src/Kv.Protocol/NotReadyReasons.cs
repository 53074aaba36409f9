namespace Kv.Protocol;

/// <summary>Reasons why a store is not ready that tools recognize. Every release uses these words.</summary>
public static class NotReadyReasons
{
    /// <summary>The store's raft log or its engine does not move (Progress law).</summary>
    public const string DiskStalls = "its disk does not complete writes";

    /// <summary>With this a store ends the open calls when it stops.</summary>
    public const string Stopping = "the server is stopping";

    /// <summary>Follows the number of such replicas.</summary>
    public const string CatchingUp = "replicas have not caught up with a leader";
}
