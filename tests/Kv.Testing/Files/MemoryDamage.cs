// Owns the damaged tables of a memory engine's disk. The engine has no table files: damage is a range of keys that no
// read may touch, as no read of RocksDB gets past a damaged block.
// Invariant: the list of tables is never changed, only replaced, so reads look at it without a lock.
using System.Globalization;
using Kv.Engine;
using Kv.Engine.Memory;

namespace Kv.Testing.Files;

internal sealed class MemoryDamage : IMemoryDamage
{
    private readonly Lock _lock = new();
    private readonly SortedSet<string> _found = new(StringComparer.Ordinal);
    private TableDamage[] _tables = [];
    private TableDamage[] _dropped = [];
    private int _made;

    public TableDamage[] Dropped => Volatile.Read(ref _dropped);

    public TableDamage[] Found
    {
        get
        {
            lock (_lock)
            {
                return [.. _tables.Where(table => _found.Contains(table.File))];
            }
        }
    }

    public void Add(ColumnFamily family, byte[] firstKey, byte[] lastKey, bool isFound)
    {
        lock (_lock)
        {
            string file = string.Create(CultureInfo.InvariantCulture, $"{++_made:D6}.table");
            var table = new TableDamage(family, file, firstKey, lastKey, "Corruption: injected corruption");
            Volatile.Write(ref _tables, [.. _tables, table]);
            if (isFound)
            {
                _found.Add(file);
            }
        }
    }

    public TableDamage? Find(TableDamage table) =>
        Array.Find(Volatile.Read(ref _tables), one => one.File == table.File && one.Family == table.Family);

    public void Remove(TableDamage table)
    {
        lock (_lock)
        {
            _found.Remove(table.File);
            Volatile.Write(ref _dropped, [.. _dropped, table]);
            Volatile.Write(ref _tables, [.. _tables.Where(one => one != table)]);
        }
    }

    /// <summary>A new open has met nothing yet.</summary>
    public void Forget()
    {
        lock (_lock)
        {
            _found.Clear();
        }
    }

    /// <summary>What lies on a copy of the disk.</summary>
    public MemoryDamage Copy() => new() { _tables = Volatile.Read(ref _tables), _made = _made };

    public void Check(ColumnFamily family, ReadOnlySpan<byte> key) => Check(family, key, key, isEndTouched: true);

    public void Check(ColumnFamily family, ReadOnlySpan<byte> start, ReadOnlySpan<byte> end, bool isEndTouched)
    {
        foreach (TableDamage table in Volatile.Read(ref _tables))
        {
            int toEnd = end.IsEmpty && !isEndTouched ? -1 : table.FirstKey.AsSpan().SequenceCompareTo(end);
            if (table.Family == family && start.SequenceCompareTo(table.LastKey) <= 0
                && (toEnd < 0 || (toEnd == 0 && isEndTouched)))
            {
                lock (_lock)
                {
                    _found.Add(table.File);
                }

                throw new EngineDamagedException($"engine read failed: {table.Reason} ({table.File})", table);
            }
        }
    }
}
