namespace Kv.Simulation.Faults;

/// <summary>
/// Somebody puts back what a store's disk held some seconds ago: all of it, or engine or log alone, as when a file is
/// missing. The store must find out (Tick and Life laws).
/// </summary>
public sealed partial class FaultDriver
{
    /// <summary>Long enough for the store to notice a corrupt table, and to drop it.</summary>
    private const long DropNs = 600_000_000;

    private SimStore? _damagedStore;

    /// <summary>
    /// Most peers of a region have forgotten nothing and can read all of their data, and what holds them does not move.
    /// </summary>
    private bool MayRot => !_options.MovesPeers
        && _rotten.Count + (_damagedStore is null || _rotten.Contains(_damagedStore.Id) ? 0 : 1)
            < (_stores.Count - 1) / 2;

    /// <summary>
    /// Some keys cannot be read any more. One copy of them has to stay whole, so it is always the same store.
    /// </summary>
    private bool DamageData(PlannedFault fault)
    {
        if (fault.VictimB % 2 == 0)
        {
            return DamageData(_damagedStore ?? VictimOf(fault), inCompaction: false);
        }

        foreach (SimStore store in _stores)
        {
            store.SnapshotBegun = () => DamageUnderSnapshot(store);
        }

        return false;
    }

    /// <summary>
    /// The store has taken the engine snapshot for a region's snapshot. It loses a table before it reads the rows (Drop
    /// law).
    /// </summary>
    private long? DamageUnderSnapshot(SimStore store)
    {
        store.SnapshotBegun = null;
        if (!MayDamage(store))
        {
            return null;
        }

        AfterUnlessHealed(0, $"s{store.Id} meets corruption while it makes a snapshot", () =>
        {
            if (DamageData(store, inCompaction: true))
            {
                _log.Count(FaultKind.DataDamage);
            }
        });
        return DropNs;
    }

    private bool MayDamage(SimStore store) => store.IsUp && (_damagedStore is null
        ? _rotten.Count == 0 || _rotten.Contains(store.Id) || MayRot
        : _damagedStore == store);

    private bool DamageData(SimStore store, bool inCompaction)
    {
        if (!MayDamage(store) || store.DamageData(_random, inCompaction) is not { } keys)
        {
            return false;
        }

        _damagedStore = store;
        Note($"{keys} of store {store.Id} are damaged");
        return true;
    }

    private bool BringBack(PlannedFault fault)
    {
        SimStore store = VictimOf(fault);
        if (!store.IsUp || !MayRot)
        {
            return false;
        }

        if (store.TakeImage() is not { } image)
        {
            return false;
        }

        AfterUnlessHealed(fault.LengthMs, $"an image of s{store.Id} comes back", () => BringBack(fault, store, image));
        return true;
    }

    private void BringBack(PlannedFault fault, SimStore store, SimFolderImage image)
    {
        bool engine = fault.Kind != FaultKind.LogIsOlder;
        bool log = fault.Kind != FaultKind.EngineIsOlder;

        // What nobody else remembers cannot be missed: that witnesses hear the store is a part of the fault.
        bool canBeKnown = engine && log
            ? _stores.All(other => other.IsUp && !other.Machine.IsPaused && _network.IsWhole(other.Id))
                && store.HasMovedSince(image)
            : store.IsUp && store.HasTickedSince(image, engine);
        if (!MayRot || !store.IsUp || !canBeKnown)
        {
            return;
        }

        Note($"store {store.Id} gets back what {(!log ? "its engine" : !engine ? "its log" : "it")} held "
            + $"{fault.LengthMs} ms ago");
        _rotten.Add(store.Id);
        store.End(LifeEnd.ProcessKill);
        store.PutBack(image, engine, log);
        TryStart(store);
    }
}
