using Kv.Protocol;

namespace Kv.Simulation.Faults;

// Rolling upgrades and rollbacks.
public sealed partial class FaultDriver
{
    /// <summary>
    /// In three phases: all stores but one are upgraded, so nothing is finalized; they are rolled back; all are
    /// upgraded.
    /// </summary>
    public void BeginUpdates()
    {
        if (_options.RolledBackWithinMs == 0)
        {
            return;
        }

        int phaseMs = _options.RolledBackWithinMs / 3;
        SimStore last = _stores[_random.Next(_stores.Count)];
        foreach (SimStore store in _stores.Where(store => store != last))
        {
            Restart(_random.Next(phaseMs), store, ProtocolVersion.Newest);
            Restart(phaseMs + _random.Next(phaseMs), store, ProtocolVersion.Oldest);
            Restart((2 * phaseMs) + _random.Next(phaseMs), store, ProtocolVersion.Newest);
        }

        Restart(3 * phaseMs, last, ProtocolVersion.Newest);
    }

    private void Restart(int afterMs, SimStore store, uint program) =>
        AfterUnlessHealed(afterMs, $"s{store.Id} gets the binary of protocol {program}", () =>
        {
            store.NextProgram = program;
            if (store.IsUp)
            {
                EndAndReturn(store, LifeEnd.ProcessKill, _random.Next(50, 2_000));
            }
        });
}
