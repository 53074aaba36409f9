namespace Kv.Recovery.Data;

/// <summary>One key with its value; the value is empty when only keys were asked for.</summary>
internal readonly record struct KeyValueRow(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value)
{
    /// <summary>When the value ends, to the second or so; null = it stays.</summary>
    public DateTimeOffset? Expires { get; init; }

    /// <summary>The next number of the key's sequence; null = it has none, or nobody asked.</summary>
    public long? Sequence { get; init; }

    /// <summary>Whether the key has no value. The row has a sequence then, or a condition for a delete.</summary>
    public bool IsAbsent { get; init; }

    /// <summary>Null = the row replaces whatever the key has.</summary>
    public RowCondition? Condition { get; init; }
}
