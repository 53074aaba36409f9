namespace Kv.Client;

/// <summary>Numbers that a sequence has allocated to one caller.</summary>
/// <param name="Start">The first number, inclusive.</param>
/// <param name="End">The end of the block, exclusive.</param>
public readonly record struct SequenceBlock(long Start, long End)
{
    /// <summary>Gets the count of numbers in the block.</summary>
    public long Count => End - Start;
}
