namespace Kv.Rpc.Client;

/// <summary>Limits, connection and TLS of a channel.</summary>
public sealed record GrpcChannelOptions
{
    /// <summary>Largest response message, before and after decompression; a larger one ends its call with
    /// RESOURCE_EXHAUSTED.</summary>
    public int ReceiveMessageBytesMax { get; init; } = 4 * 1024 * 1024;

    /// <summary>How long a connection may take to come up, TLS included.</summary>
    public TimeSpan ConnectTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>A connection with calls under way that is silent for this long is pinged.</summary>
    public TimeSpan KeepAlivePingDelay { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>A pinged connection that stays silent for this long is closed; its calls end with
    /// UNAVAILABLE.</summary>
    public TimeSpan KeepAlivePingTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// A connection on which the other machine has not acknowledged what was sent for this long is closed; its calls
    /// end with UNAVAILABLE. Where nothing is sent the system asks every second, which unlike pings wakes nobody. A
    /// process that takes nothing for a while, on a machine that is there, loses no connection. Null = the system's own
    /// limit of many minutes. Systems other than Linux apply it only to idle connections.
    /// </summary>
    public TimeSpan? AcknowledgeTimeout { get; init; }

    /// <summary>
    /// Receives the number of TCP segments sent, and how many of them were retransmissions, since its previous call.
    /// Called from a timer, and only with <see cref="AcknowledgeTimeout"/>.
    /// </summary>
    public Action<uint, uint>? OnSegmentsSent { get; init; }

    /// <summary>
    /// Is called when bytes of a response arrive; for a framed stream, only with <see cref="AcknowledgeTimeout"/>.
    /// </summary>
    public Action? OnBytesReceived { get; init; }

    /// <summary>
    /// A write waits while the kernel holds so many unsent bytes, on Linux. Null = the whole send buffer may fill.
    /// </summary>
    public int? UnsentBytesMax { get; init; }

    /// <summary>A connection without calls for this long is closed; the next call opens a new one.</summary>
    public TimeSpan IdleTimeout { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>What may be under way of one call's responses without being read; 64 KiB to 16 MiB.</summary>
    public int StreamWindowBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>
    /// Of a name with several addresses, the one to try first, from 0. The others follow if it does not accept.
    /// </summary>
    public int Machine { get; init; }

    /// <summary>For https addresses; null is the system's defaults.</summary>
    public GrpcChannelTls? Tls { get; init; }
}
