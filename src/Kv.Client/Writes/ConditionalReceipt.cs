namespace Kv.Client;

/// <summary>The result of a conditional write.</summary>
public sealed record ConditionalReceipt
{
    /// <summary>Gets whether the condition held and the write took effect. If false, nothing changed.</summary>
    public required bool Applied { get; init; }

    /// <summary>Gets the revision of the write, which is the key's new revision after an applied put.</summary>
    public required ulong Revision { get; init; }

    /// <summary>Gets the region that executed the write.</summary>
    public required ulong RegionId { get; init; }

    /// <summary>
    /// Gets the key's current value if the condition failed; null if the key is absent or <see cref="CurrentDropped"/>
    /// is set.
    /// </summary>
    public ValueWithRevision? Current { get; init; }

    /// <summary>
    /// Gets whether <see cref="Current"/> is unknown, because the first response was lost and the value was too large
    /// to be remembered for the retry. Read the key instead.
    /// </summary>
    public bool CurrentDropped { get; init; }
}
