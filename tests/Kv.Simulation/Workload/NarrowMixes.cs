using Kv.Base;

namespace Kv.Simulation.Workload;

/// <summary>
/// Loads of two or three kinds of operation on few keys. A race needs particular operations on one key within
/// milliseconds, which a wide mix hardly ever has.
/// </summary>
internal static class NarrowMixes
{
    public static LoadOptions Draw(LoadOptions wide, DeterministicRandom random)
    {
        var putsAndGets = new LoadOptions
        {
            Clients = wide.Clients,
            ThreadsPerClient = wide.ThreadsPerClient,
            ThinkMsMax = wide.ThinkMsMax,
            ClockDrift = wide.ClockDrift,
            Keys = 4,
            ValueBytesMax = 64,
            ReadBackShare = 0.7,
            ReadIndexShare = random.Chance(0.5) ? 0 : 0.5,
            AnyStoreShare = 1,
            DeleteShare = 0,
            ScanShare = 0,
            MultiGetShare = 0,
            ExistsShare = 0,
            BatchShare = 0,
            RangeShare = 0,
            GuardedShare = 0,
        };
        LoadOptions[] mixes =
        [
            putsAndGets with { ReadIndexShare = 0 },
            putsAndGets with { ReadIndexShare = 0.8, StaleShare = 0.3 },
            putsAndGets with { ScanShare = 1, RangeShare = 0.3, Keys = 8 },
            putsAndGets with { ScanShare = 1, DeleteShare = 0.6, Keys = 8 },
            putsAndGets with { BatchShare = 1, GuardedShare = 0.3, MultiGetShare = 0.5 },
            putsAndGets with { KeepShare = 0.3 },
            putsAndGets with { KeepShare = 0.2, ExpiringShare = 1 },
            putsAndGets with { TransactionShare = 0.6, ViewShare = 0.03 },
        ];
        return mixes[random.Next(mixes.Length)];
    }
}
