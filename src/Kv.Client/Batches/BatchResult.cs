namespace Kv.Client;

/// <summary>
/// The result of a batch, with one part per region. Each part is atomic; there is no order or atomicity between parts.
/// A batch with a condition always has one part.
/// </summary>
public sealed record BatchResult
{
    /// <summary>Gets the parts in key order; empty for an empty batch.</summary>
    public required IReadOnlyList<BatchPart> Parts { get; init; }

    /// <summary>Gets whether every part took effect.</summary>
    public bool AllApplied => Count(BatchPartOutcome.Applied) == Parts.Count;

    /// <summary>Gets whether at least one part took effect or may have.</summary>
    public bool MaybeApplied => Count(BatchPartOutcome.Applied) + Count(BatchPartOutcome.Undetermined) > 0;

    /// <summary>Counts the parts with an outcome.</summary>
    /// <param name="outcome">The outcome to count.</param>
    /// <returns>The number of parts.</returns>
    public int Count(BatchPartOutcome outcome)
    {
        int count = 0;
        foreach (BatchPart part in Parts)
        {
            if (part.Outcome == outcome)
            {
                count++;
            }
        }

        return count;
    }
}
