using Kv.Simulation.Standby;

namespace Kv.Simulation;

public sealed partial class SimCluster
{
    private int _standbySteps;

    private SimStandby? BeginStandby()
    {
        if (!_options.HasStandby)
        {
            return null;
        }

        var standby = new SimStandby(_clients[0].Pump, _clock, _events, _random.Fork(), AddProblem);
        SimFollowers? followers =
            _options.SwitchesOver ? standby.NewFollowers(_clients[0].Pump.Options.Seeds, _network) : null;
        standby.Begin(_options.FaultSeconds, followers);
        return standby;
    }

    private void CheckStandby(SimStandby? standby)
    {
        if (standby is null)
        {
            return;
        }

        standby.Settle();
        for (int i = 0; i < 3 * ConvergeSeconds && !standby.IsPromoted; i++)
        {
            RunFor(1_000);
        }

        // Commits in doubt and replaced processes have their chance to do harm.
        RunFor(9_000);
        standby.Check();
        standby.Dispose();
        _standbySteps = standby.JudgedCount;
    }
}
