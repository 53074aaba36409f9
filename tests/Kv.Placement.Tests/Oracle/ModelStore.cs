namespace Kv.Placement.Tests.Oracle;

/// <summary>A store of a <see cref="GeneratedCluster"/>.</summary>
internal sealed class ModelStore
{
    /// <summary>A store is full once it holds so much more than its capacity.</summary>
    public const long FullMarginBytes = 16L << 20;

    /// <summary>The last part of its capacity, which only repairs may use.</summary>
    public const long LowMarginBytes = 8L << 20;

    public required ulong Id { get; init; }

    /// <summary>Empty in a cluster without zones.</summary>
    public required string Zone { get; init; }

    /// <summary>With so much data it is low on space. Other files on its disk can make this negative.</summary>
    public required long CapacityBytes { get; set; }

    /// <summary>How long a snapshot takes to arrive here, and a removed replica to free its space.</summary>
    public required int DelaySeconds { get; init; }

    /// <summary>It is drained, lost, or lacks a label that the rules require.</summary>
    public bool IsBanned { get; set; }

    /// <summary>It may keep replicas, but gets no more.</summary>
    public bool IsSlow { get; set; }

    /// <summary>Until this second it catches up, and receives no snapshot.</summary>
    public int LagsUntil { get; set; }

    /// <summary>The second from which each replica is on its disk, by region.</summary>
    public Dictionary<ulong, int> Arrivals { get; } = [];

    public List<(int Until, long Bytes)> Unreclaimed { get; } = [];

    public long UsedBytes { get; set; }

    public bool IsFull => UsedBytes > CapacityBytes + FullMarginBytes;

    public override string ToString() => $"store {Id} {Zone}: {CapacityBytes >> 20} MiB, delay {DelaySeconds} s"
        + (IsBanned ? ", banned" : "") + (IsSlow ? ", slow" : "");
}
