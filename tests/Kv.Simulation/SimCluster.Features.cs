using Kv.Simulation.Features;
using Kv.Simulation.Workload;
using Kv.Testing.History;

namespace Kv.Simulation;

public sealed partial class SimCluster
{
    /// <summary>More than the limits of all waits of the features' checks together.</summary>
    private const int FeatureChecksMsMax = 600_000;

    private const int FeatureLookMs = 100;

    private SimFeatures? _features;

    private void BeginFeatures()
    {
        if (_options.Features is not null)
        {
            _features = new SimFeatures(
                _options, Cluster, _stores, _clock, _events, _random.Fork(), _network, AddProblem);
            _features.Begin();
        }
    }

    private void CheckFeatures()
    {
        if (_features is null)
        {
            return;
        }

        List<SimStore> running = _stores.FindAll(store => !_driver!.Broken.Contains(store.Id));
        RunUntilDone(_features.CheckAsync(_options.LinkStaysCut ? null : running));
        foreach (SimOperation write in _book.Operations.Where(HasWritten))
        {
            _features.Windows.CheckAcknowledged($"operation {write.Id} ({write.Name})", write.CalledAt, write.EndedAt);
        }
    }

    /// <summary>A batch succeeds also if all its parts have failed, and a transaction also if it only reads.</summary>
    private static bool HasWritten(SimOperation operation) => operation is { IsWrite: true, Outcome: SimOutcome.Ok }
        && (operation.Name is "add" or "append" or "list append" or "job put"
            || operation.Parts.Any(static part => part is { Outcome: SimOutcome.Ok, Kind: not OperationKind.Get }
                and not { Kind: OperationKind.Sequence, Number: 0 }));

    private void RunUntilDone(Task? task)
    {
        for (int ms = 0; ms < FeatureChecksMsMax && task is { IsCompleted: false }; ms += FeatureLookMs)
        {
            RunFor(FeatureLookMs);
        }

        if (task is { IsCompleted: false })
        {
            AddProblem("the checks of the features never ended");
        }
    }
}
