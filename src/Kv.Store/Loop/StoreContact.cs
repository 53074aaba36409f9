using Kv.Base;
using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;

namespace Kv.Store.Loop;

/// <summary>What this store knows of another one by its heartbeats.</summary>
internal sealed class StoreContact
{
    public Instant LastHeard { get; set; }

    public ulong Incarnation { get; set; }

    public bool Silent { get; set; }

    /// <summary>When the same incarnation was last heard again after a silence; null = never.</summary>
    public Instant? ReturnedAt { get; set; }

    /// <summary>Until then the link counts as flapping.</summary>
    public Instant FlapsUntil { get; set; }

    public DiskState Disk { get; set; }

    /// <summary>Its disk is full, but still has space for the writes of queue workers.</summary>
    public bool AcceptsWorkers { get; set; }

    public Engine.EngineBacklog Backlog { get; set; } = Engine.EngineBacklog.None;

    /// <summary>How long its log or apply loop had not moved when it sent its last heartbeat.</summary>
    public long StuckMs { get; set; }

    /// <summary>When it was answered last what is remembered of it.</summary>
    public Instant GreetedAt { get; set; }

    /// <summary>When it was sent a heartbeat last.</summary>
    public Instant HeartbeatSent { get; set; }

    /// <summary>The apply loop's answer that the last heartbeat rested on; MaxValue = there was none.</summary>
    public ulong ProvedBy { get; set; } = ulong.MaxValue;

    /// <summary>The stores that it was told of last, and when; null = it may know none of them.</summary>
    public IReadOnlyList<StoreInfo>? Told { get; set; }

    public Instant ToldAt { get; set; }
}
