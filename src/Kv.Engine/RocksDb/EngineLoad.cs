// Owns the counts of reads and writes that LevelTuner follows. Any thread adds to them without synchronization: a lost
// increment only delays a compaction.
namespace Kv.Engine.RocksDb;

internal sealed class EngineLoad
{
    /// <summary>A scan seeks in every file of level 0, where a get only asks a filter.</summary>
    private const int GetsPerScan = 16;

    /// <summary>Reads of the data family since the start, in gets.</summary>
    public long Reads { get; private set; }

    /// <summary>Rows written to any family since the start.</summary>
    public long Writes { get; private set; }

    /// <summary>Their size.</summary>
    public long WrittenBytes { get; private set; }

    public void AddGet(ColumnFamily family) => Reads += family == ColumnFamily.Data ? 1 : 0;

    public void AddScan(ColumnFamily family) => Reads += family == ColumnFamily.Data ? GetsPerScan : 0;

    public void AddWrites(int rows, long bytes)
    {
        Writes += rows;
        WrittenBytes += bytes;
    }
}
