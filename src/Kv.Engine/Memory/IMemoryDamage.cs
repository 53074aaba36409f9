namespace Kv.Engine.Memory;

/// <summary>The corrupt tables of a <see cref="MemoryEngineDisk"/>.</summary>
internal interface IMemoryDamage
{
    /// <summary>The tables that a read has met since the engine was opened.</summary>
    TableDamage[] Found { get; }

    /// <summary>The tables that were dropped, in that order.</summary>
    TableDamage[] Dropped { get; }

    /// <summary>Returns null if the table has been dropped.</summary>
    TableDamage? Find(TableDamage table);

    /// <summary>Throws <see cref="EngineDamagedException"/> if the key is in a corrupt table.</summary>
    void Check(ColumnFamily family, ReadOnlySpan<byte> key);

    /// <summary>The same for a range. An empty <paramref name="end"/> that is not touched is an open end.</summary>
    void Check(ColumnFamily family, ReadOnlySpan<byte> start, ReadOnlySpan<byte> end, bool isEndTouched);
}
