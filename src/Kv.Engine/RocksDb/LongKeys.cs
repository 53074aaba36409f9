// Owns the switch of the data family to the layout for long keys (Memory law). A file keeps it across restarts, since
// compactions begin before the first write. Thread-safe.
namespace Kv.Engine.RocksDb;

internal sealed class LongKeys
{
    public const int KeyBytesMin = 512;

    private const long ManyBytes = 8 << 20;

    /// <summary>Tables tell only the sum of their keys. What exceeds this mean counts as long keys.</summary>
    private const long OrdinaryKeyBytes = 256;

    /// <summary>A smaller table holds few keys, however well they compress.</summary>
    private const long CountedTableBytesMin = 64 << 10;

    private readonly string _markPath;
    private long _bytes;

    /// <summary>A family that TableDrop has re-created has another name, and the options of the start.</summary>
    private volatile string? _switchedFamily;

    public LongKeys(string folder)
    {
        _markPath = Path.Combine(folder, "LONG-KEYS");
        _bytes = File.Exists(_markPath) ? ManyBytes : 0;
    }

    public bool AreMany => Volatile.Read(ref _bytes) >= ManyBytes;

    /// <summary>Counts the long keys of a write.</summary>
    public void Add(DatabaseHandle.Use use, long bytes)
    {
        if (bytes > 0)
        {
            Interlocked.Add(ref _bytes, bytes);
        }

        if (AreMany && _switchedFamily != use.Database.NameOf(ColumnFamily.Data))
        {
            Switch(use);
        }
    }

    /// <summary>A new replica gets its keys as a table, without a write.</summary>
    public void OnIngested(DatabaseHandle.Use use, long tableBytes)
    {
        if (AreMany || tableBytes < CountedTableBytesMin)
        {
            return;
        }

        var sums = TableSums.Of(use, ColumnFamily.Data);
        long bytes = sums.Number("raw key size=") - (OrdinaryKeyBytes * sums.Number("# entries="));
        if (bytes >= ManyBytes)
        {
            Add(use, bytes);
        }
    }

    private void Switch(DatabaseHandle.Use use)
    {
        TableLayout layout = TableLayout.ForLongKeys;
        try
        {
            File.WriteAllBytes(_markPath, []);
            use.SetOptions(
                ColumnFamily.Data,
                ("table_factory.block_size", layout.BlockBytes),
                ("table_factory.block_restart_interval", layout.RowsPerWholeKey),
                ("table_factory.index_block_restart_interval", layout.IndexEntriesPerWholeKey));
            _switchedFamily = use.Database.NameOf(ColumnFamily.Data);
        }
        catch (Exception e) when (e is EngineException or IOException or UnauthorizedAccessException)
        {
            // The write itself has succeeded, and the next one tries again.
        }
    }
}
