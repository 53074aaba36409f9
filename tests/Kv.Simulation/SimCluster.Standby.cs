using Kv.Simulation.Standby;

namespace Kv.Simulation;

public sealed partial class SimCluster
{
    private int _standbySteps;
    private int _archivedSteps;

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

    private SimArchive? BeginArchive()
    {
        SimArchive? archive =
            _options.HasArchive ? new SimArchive(_clients[0].Pump, _clock, _events, _random.Fork(), AddProblem) : null;
        archive?.Begin();
        return archive;
    }

    private void CheckArchive(SimArchive? archive)
    {
        if (archive is null)
        {
            return;
        }

        archive.Settle();
        for (int i = 0; i < 3 * ConvergeSeconds && !archive.IsCurrent; i++)
        {
            RunFor(1_000);
        }

        archive.Check();
        archive.Dispose();
        _archivedSteps = archive.JudgedCount;

        // Its last calls end.
        RunFor(9_000);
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
