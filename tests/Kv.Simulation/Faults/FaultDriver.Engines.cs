using Kv.Engine;

namespace Kv.Simulation.Faults;

/// <summary>Engines that fall behind with their flushes and compactions.</summary>
public sealed partial class FaultDriver
{
    /// <summary>A slow engine reports a backlog. A stalled one also stops its apply loops and its flushes.</summary>
    private bool BurdenEngine(PlannedFault fault)
    {
        SimStore store = VictimOf(fault);
        if (!store.IsUp)
        {
            return false;
        }

        int life = store.Life;
        bool stalls = fault.Kind == FaultKind.StalledEngine;
        int pressure = stalls ? EngineBacklog.PressureMax : 500 + (fault.VictimB % 501);
        store.BurdenEngine(new EngineBacklog(pressure, BacklogCause.Level0), stalls);
        AfterUnlessHealed(fault.LengthMs, $"the engine of s{store.Id} catches up", () =>
        {
            if (store.IsUp && store.Life == life)
            {
                store.RelieveEngine();
                store.EndStalls();
            }
        });
        return true;
    }
}
