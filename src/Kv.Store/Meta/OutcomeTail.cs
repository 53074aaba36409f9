using Kv.Base;

namespace Kv.Store.Meta;

/// <summary>
/// The newest outcome row of a region, while it stands in the row of the applied state instead of one of its own. With
/// thousands of active regions nearly every entry carries one write, whose outcome is forgotten with the next one: then
/// the region writes one row here instead of two, and deletes none.
/// </summary>
/// <param name="Index">Place in the log of the entry that it is of.</param>
/// <param name="Row">The outcome row, in its own format.</param>
internal sealed record OutcomeTail(LogIndex Index, byte[] Row)
{
    /// <summary>Longer rows hold many writes and live on: they would only be written twice.</summary>
    public const int RowBytesMax = 256;

    public LogIndex Index { get; private set; } = Index;

    /// <summary>Overwrites <paramref name="spare"/> if that has the row's length. Nobody may refer to it.</summary>
    public static OutcomeTail Of(LogIndex index, ReadOnlySpan<byte> row, OutcomeTail? spare)
    {
        if (spare?.Row.Length != row.Length)
        {
            return new OutcomeTail(index, row.ToArray());
        }

        spare.Index = index;
        row.CopyTo(spare.Row);
        return spare;
    }

    public bool Equals(OutcomeTail? other) =>
        other is not null && Index == other.Index && Row.AsSpan().SequenceEqual(other.Row);

    public override int GetHashCode() => HashCode.Combine(Index, Row.Length);
}
