namespace Kv.Client;

/// <summary>A store as placement knows it.</summary>
public sealed record KvStoreInfo
{
    /// <summary>Gets the store's permanent id.</summary>
    public required ulong Id { get; init; }

    /// <summary>Gets the address (host:port) for clients.</summary>
    public required string ClientAddress { get; init; }

    /// <summary>Gets the address (host:port) for other stores.</summary>
    public required string PeerAddress { get; init; }

    /// <summary>Gets the address (host:port) for status and metrics; empty if the store has none.</summary>
    public required string HttpAddress { get; init; }

    /// <summary>Gets the incarnation, which increases with every start of the store.</summary>
    public required ulong Incarnation { get; init; }

    /// <summary>Gets the version of the store's binary; empty if unknown.</summary>
    public required string Version { get; init; }
}
