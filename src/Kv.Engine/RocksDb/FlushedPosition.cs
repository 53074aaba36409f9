// Owns how far tables hold everything that was written. RocksDB's threads raise it when a flush is durable, and any
// thread reads it. Invariant: while the WAL is skipped, every flush takes all families at one moment.
namespace Kv.Engine.RocksDb;

internal sealed class FlushedPosition
{
    private readonly Lock _lock = new();
    private ulong _sequence;

    public ulong Sequence => Volatile.Read(ref _sequence);

    public void RaiseTo(ulong sequence)
    {
        lock (_lock)
        {
            Volatile.Write(ref _sequence, Math.Max(_sequence, sequence));
        }
    }
}
