namespace Kv.Simulation;

public sealed partial class SimCluster
{
    /// <summary>Longer than any request may wait in a store.</summary>
    private const int DrainMs = 90_000;

    private const int PoolLookMs = 250;

    /// <summary>When no client asks for anything, every store has returned all that requests have taken.</summary>
    private void CheckPools()
    {
        _watchers.ForEach(static watcher => watcher.Stop());

        // A store with a loop or a disk that hangs permanently keeps what waits for it.
        List<SimStore> busy = [.. _stores.Where(store => !_driver!.Broken.Contains(store.Id))];
        for (int ms = 0; ms < DrainMs; ms += PoolLookMs)
        {
            busy.RemoveAll(static store => !UsedPools(store).Any());
            if (busy.Count == 0)
            {
                return;
            }

            RunFor(PoolLookMs);
        }

        foreach (SimStore store in busy.Where(static store => UsedPools(store).Any()))
        {
            AddProblem($"store {store.Id} has not returned {string.Join(", ", UsedPools(store))}");
        }
    }

    private static IEnumerable<string> UsedPools(SimStore store) =>
        store.Store is not { Shares: var shares } || store.Machine.IsPaused
            ? []
            : shares.Pools.Where(static pool => pool.Used != 0)
                .Select(static pool => $"{pool.Used} of the pool {pool.Resource}");
}
