// Owns the free space of one simulated store in a world with unequal disks. Its data takes space, and so do the files
// of others, which grow at some moment. When the faults end, the volume is enlarged.
using Kv.Base;
using Kv.Engine;
using Kv.Store;

namespace Kv.Simulation;

public sealed class SimVolume
{
    private const long Kibi = 1_024;

    private readonly TimeProvider _clock;
    private readonly Instant _shrinksAt;
    private readonly long _foreignBytes;
    private long _bytes;

    public SimVolume(DeterministicRandom random, TimeProvider clock, int faultSeconds)
    {
        _clock = clock;
        _bytes = (4 * Kibi) << random.Next(7);
        _shrinksAt = Instant.Now(clock).PlusMs(random.Next(1 + (faultSeconds * 1_000)));
        _foreignBytes = random.Chance(0.4) ? (long)(_bytes * 1.2 * random.NextDouble()) : 0;
    }

    /// <summary>The marks for disks of a few KiB.</summary>
    public static StoreOptions Fit(StoreOptions options) =>
        options with { DiskTightBytes = Kibi, DiskCompactionBytesMax = Kibi, DiskFullAfterMs = 500 };

    public long FreeBytes(IEngine engine)
    {
        long foreignBytes = Instant.Now(_clock) >= _shrinksAt ? _foreignBytes : 0;
        return Math.Max(0, _bytes - foreignBytes - (long)engine.EstimateBytes(ColumnFamily.Data, [], []));
    }

    public void Enlarge() => _bytes = 1L << 40;
}
