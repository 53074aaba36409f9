namespace Kv.Client;

/// <summary>The mutations of a batch that went to one region, or all those of a batch with a condition.</summary>
public sealed record BatchPart
{
    /// <summary>Gets the region that the part was last sent to; 0 if none was found, or it spans several.</summary>
    public required ulong RegionId { get; init; }

    /// <summary>Gets the smallest key of the part.</summary>
    public required ReadOnlyMemory<byte> FirstKey { get; init; }

    /// <summary>Gets the greatest key of the part.</summary>
    public required ReadOnlyMemory<byte> LastKey { get; init; }

    /// <summary>Gets the number of mutations in the part, at least 1.</summary>
    public required int MutationCount { get; init; }

    /// <summary>Gets the outcome of the part.</summary>
    public required BatchPartOutcome Outcome { get; init; }

    /// <summary>
    /// Gets the revision of the write; 0 unless <see cref="Outcome"/> is <see cref="BatchPartOutcome.Applied"/> or
    /// <see cref="BatchPartOutcome.ConditionFailed"/>. It is also 0 if the part spans several regions, each of which
    /// has its own revisions.
    /// </summary>
    public ulong Revision { get; init; }

    /// <summary>
    /// Gets the error that kept the part from being applied; null if it was applied or a condition failed.
    /// </summary>
    public KvException? Error { get; init; }

    /// <summary>
    /// Gets the failed conditions, when <see cref="Outcome"/> is <see cref="BatchPartOutcome.ConditionFailed"/>. The
    /// list is empty if <see cref="ConflictsDropped"/> is set. Of several regions, it has the conditions of the first
    /// one that reported a failure.
    /// </summary>
    public IReadOnlyList<KvConflict> Conflicts { get; init; } = [];

    /// <summary>
    /// Gets whether the conflicts are unknown, because the first response was lost and they were too large to be
    /// remembered for the retry.
    /// </summary>
    public bool ConflictsDropped { get; init; }
}
