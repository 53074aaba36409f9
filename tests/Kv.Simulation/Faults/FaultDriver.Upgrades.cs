namespace Kv.Simulation.Faults;

// Rolling upgrades and rollbacks.
public sealed partial class FaultDriver
{
    /// <summary>Every store gets a newer program and one more restart, if they began with an older one.</summary>
    public void BeginUpdates()
    {
        foreach (SimStore store in _options.UpdatedWithinMs > 0 ? _stores : [])
        {
            int atMs = _random.Next(_options.UpdatedWithinMs);
            Restart(atMs, store, "is updated", () => store.IsToBeUpdated = true);
            Restart(atMs + _random.Next(500, 5_000), store, "restarts", static () => { });
        }

        if (_options.RolledBackWithinMs > 0)
        {
            RollBackAndUpgrade(_options.RolledBackWithinMs / 3);
        }
    }

    /// <summary>
    /// In three phases: all stores but one are upgraded, so nothing is finalized; they are rolled back; all are
    /// upgraded.
    /// </summary>
    private void RollBackAndUpgrade(int phaseMs)
    {
        SimStore last = _stores[_random.Next(_stores.Count)];
        foreach (SimStore store in _stores.Where(store => store != last))
        {
            Restart(_random.Next(phaseMs), store, "is upgraded", () => store.IsToBeUpdated = true);
            Restart(
                phaseMs + _random.Next(phaseMs),
                store,
                "is rolled back",
                () => (store.IsToBeUpdated, store.IsToBeRolledBack) = (false, true));
            Restart((2 * phaseMs) + _random.Next(phaseMs), store, "is upgraded", () => store.IsToBeUpdated = true);
        }

        Restart(3 * phaseMs, last, "is upgraded", () => last.IsToBeUpdated = true);
    }

    private void Restart(int afterMs, SimStore store, string what, Action prepare) =>
        AfterUnlessHealed(afterMs, $"s{store.Id} {what}", () =>
        {
            prepare();
            if (store.IsUp)
            {
                EndAndReturn(store, LifeEnd.ProcessKill, _random.Next(50, 2_000));
            }
        });
}
