namespace Kv.Store.Sharing;

/// <summary>What the callers of a store share. The names appear in metrics and in kvctl.</summary>
public enum Resource
{
    /// <summary>Bytes of requests and responses.</summary>
    Memory,

    /// <summary>Bytes that accepted writes bring, read and rewrite.</summary>
    Writes,

    /// <summary>Long polls, one per watch and region.</summary>
    Polls,

    /// <summary>Watches that this store routes, and the queues whose workers wait here.</summary>
    Watches,

    Views,

    /// <summary>Connections of the client port with a request in progress.</summary>
    ClientConnections,

    /// <summary>Connections of the HTTP port with a request in progress.</summary>
    HttpConnections,

    /// <summary>gRPC calls, streams and HTTP requests in progress.</summary>
    Calls,
}
