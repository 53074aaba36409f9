using Kv.Simulation.Checks;
using Kv.Simulation.Workload;

namespace Kv.Simulation;

public sealed partial class SimCluster
{
    private const int ConvergeSeconds = 40;

    private readonly EffectBook _effects = new();
    private readonly List<SimWatcher> _watchers = [];
    private SimFairLock? _fairLock;

    /// <summary>The last client loses its rights now and then, and would wait without a ticket.</summary>
    private void BeginFairLock()
    {
        int clients = _clients.Count - (_options.ChangesPolicy ? 1 : 0);
        for (int i = 0; i < _options.FairLockCallers && clients > 0; i++)
        {
            _fairLock ??= new SimFairLock(_clock, _options.ClockDrift, _events, _random.Fork(), AddProblem);
            _fairLock.AddCaller(_clients[i % clients].Pump);
        }
    }

    private void CheckFairLock()
    {
        for (int i = 0; i < ConvergeSeconds && _fairLock is { HasEnded: false }; i++)
        {
            RunFor(1_000);
        }

        _fairLock?.Check();
    }

    private void BeginWatchers()
    {
        for (int i = 0; i < _options.Watchers; i++)
        {
            SimClient client = _clients[i % _clients.Count];
            _watchers.Add(new SimWatcher(client.Pump, _events, _random.Fork(), _effects, _ledger, AddProblem)
            {
                ExpectsEveryChange = _options.ExpectsEveryChange,
            });
            _watchers[i].Begin();
        }
    }

    /// <summary>Every copy catches up.</summary>
    private void CheckWatchers()
    {
        Func<string?>[] checks = [.. _watchers.Select(static watcher => watcher.ExpectAll())];
        for (int i = 0; i < ConvergeSeconds && checks.Any(static whyNot => whyNot() is not null); i++)
        {
            RunFor(1_000);
        }

        foreach (string whyNot in checks.Select(static check => check()).OfType<string>())
        {
            AddProblem($"a watcher {whyNot}, {ConvergeSeconds} s after the last write");
        }
    }
}
