namespace Kv.Client.Core;

/// <summary>A range, of which <see cref="ReadAhead"/> wants the first page in the order of the read.</summary>
/// <param name="Start">The first key.</param>
/// <param name="End">Exclusive; empty = to the last key.</param>
internal readonly record struct PageRequest(ReadOnlyMemory<byte> Start, ReadOnlyMemory<byte> End)
{
    public bool Reverse { get; init; }

    /// <summary>0 = the reader's usual size.</summary>
    public uint BytesMax { get; init; }

    /// <summary>The rows that are still wanted.</summary>
    public long RowsMax { get; init; } = long.MaxValue;

    /// <summary>Asks for bounds instead of rows.</summary>
    public bool PlansPages { get; init; }

    /// <summary>The part of the range that follows a bound.</summary>
    public PageRequest From(ReadOnlyMemory<byte> bound) =>
        Reverse ? this with { End = bound } : this with { Start = bound };

    /// <summary>The part of the range that comes before a bound.</summary>
    public PageRequest UpTo(ReadOnlyMemory<byte> bound) =>
        Reverse ? this with { Start = bound } : this with { End = bound };
}
