namespace Kv.Recovery.Transfer;

/// <summary>What a transfer has done so far; written by its workers, read by the display.</summary>
internal sealed class TransferCounters
{
    private long _rows;
    private long _earlierRows;
    private long _bytes;
    private long _position;
    private long _positionMax;

    /// <summary>Rows that are done.</summary>
    public long Rows => Interlocked.Read(ref _rows) - Interlocked.Read(ref _earlierRows);

    /// <summary>The rows of all passes. It never falls.</summary>
    public long RowsEver => Interlocked.Read(ref _rows);

    /// <summary>Key and value bytes of those rows.</summary>
    public long Bytes => Interlocked.Read(ref _bytes);

    /// <summary>How far it is, in the unit of <see cref="PositionMax"/> (bytes of input, regions).</summary>
    public long Position => Interlocked.Read(ref _position);

    /// <summary>Where it ends; 0 while that is not known.</summary>
    public long PositionMax => Interlocked.Read(ref _positionMax);

    public void AddRow(int bytes) => AddRows(1, bytes);

    public void AddRows(int count, long bytes)
    {
        Interlocked.Add(ref _rows, count);
        Interlocked.Add(ref _bytes, bytes);
    }

    /// <summary>Begins another pass over the same rows, while no worker runs.</summary>
    public void Restart()
    {
        Interlocked.Exchange(ref _earlierRows, RowsEver);
        Interlocked.Exchange(ref _bytes, 0);
        MoveTo(0);
    }

    public void MoveTo(long position) => Interlocked.Exchange(ref _position, position);

    public void Advance(long distance) => Interlocked.Add(ref _position, distance);

    public void SetEnd(long positionMax) => Interlocked.Exchange(ref _positionMax, positionMax);
}
