// Owns one history: random steps of an operator while applications write, then a repair, and the final check.
using Kv.Base;
using Kv.Protocol;

namespace Kv.Simulation.Operators;

public sealed class OperatorHistory
{
    private const int RepairMs = 30_000;

    private readonly OperatorWorld _world;
    private readonly OperatorSteps _steps;

    /// <param name="seed">Decides every step and event.</param>
    /// <param name="storeLog">Gets the steps, and what the stores log.</param>
    public OperatorHistory(ulong seed, TextWriter? storeLog = null)
    {
        _world = new OperatorWorld(seed, storeLog);
        _steps = new OperatorSteps(_world);
        var writers = new Writers(_world, new OneClusterCheck(_world));
        _world.Every(Writers.IntervalMs, "write", writers.WriteEverywhere);
    }

    public IReadOnlyList<string> Problems => _world.Problems;

    public IReadOnlyList<string> Story => _world.Story;

    /// <summary>How often each kind of step was done, and what came of the steps.</summary>
    public IReadOnlyDictionary<string, long> Counts => _world.Counts;

    public ulong Hash => _world.Events.Hash;

    internal OperatorWorld World => _world;

    public void Run()
    {
        try
        {
            _steps.TryBootstrap();
            for (int left = _world.Random.Next(6, 17); left > 0 && Problems.Count == 0; left--)
            {
                _world.Pass(_world.Random.Chance(0.3) ? _world.Random.Next(300) : _world.Random.Next(1_000, 5_000));
                TakeStep();
            }

            Finish();
        }
        catch (InvariantViolationException e)
        {
            _world.Problem(e.ToString());
        }
    }

    /// <summary>All machines return, the operator repairs each cluster, and each must have its writes.</summary>
    internal void Finish()
    {
        _steps.TryHeal();
        foreach (Machine machine in _world.Machines.Where(static one => one.Directory.Owner is not null))
        {
            _steps.TryStart(machine);
        }

        _world.Pass(2 * OneClusterCheck.GraceMs);
        foreach (ClusterBook cluster in _world.Clusters.ToArray().Where(IsInUse).TakeWhile(_ => Problems.Count == 0))
        {
            RecoveryRun.StartAll(_world, [.. cluster.Machines]);
            if (!cluster.HasQuorumWithout())
            {
                new RecoveryRun(_world, cluster, lostMachines: []).Run();
            }

            if (IsInUse(cluster))
            {
                Check(cluster);
            }
        }
    }

    /// <summary>A store that has bootstrapped at another cluster's address is rejected, with all its writes.</summary>
    private static bool IsInUse(ClusterBook cluster) => !cluster.IsAbandoned && cluster.Machines.Any()
        && !cluster.Machines.Any(static one => one.Rejection?.Contains("expects its store", StringComparison.Ordinal)
            == true);

    private void TakeStep()
    {
        (string Name, int Weight, Func<bool> Try)[] kinds =
            [.. _steps.Kinds.SelectMany(static kind => Enumerable.Repeat(kind, kind.Weight))];
        while (true)
        {
            (string name, _, Func<bool> tryStep) = kinds[_world.Random.Next(kinds.Length)];
            if (tryStep())
            {
                _world.Count($"step: {name}");
                return;
            }
        }
    }

    private void Check(ClusterBook cluster)
    {
        Instant start = _world.Clock.Now;
        foreach (RegionDescriptor region in cluster.Regions.Where(static region => !region.IsSystem).ToArray())
        {
            AcknowledgedWrite? Fresh() => cluster.Writes.TakeLast(8)
                .LastOrDefault(write => write.Region == region.Id && write.At > start && !write.By.HasEnded);

            for (int ms = 0; ms < RepairMs && Fresh() is null; ms += Writers.IntervalMs)
            {
                _world.Pass(Writers.IntervalMs);
            }

            if (Problems.Count > 0)
            {
                return;
            }

            if (Fresh() is not { By: { } leader })
            {
                _world.Problem($"region {region.Id} of cluster {cluster.Id} acknowledges no write after the repair");
            }
            else if (cluster.Writes.Find(write => write.Region == region.Id && !write.IsOn(leader)) is { } lost)
            {
                _world.Problem(
                    $"{leader.Machine} lacks a write that {lost.By.Machine.Name} has acknowledged at "
                        + $"{lost.At.Nanoseconds / 1_000_000} ms, and no recovery gave it up");
            }
        }

        if (Problems.Count == 0 && cluster.Machines.FirstOrDefault(static one => one.Server is null) is { } rejected)
        {
            _world.Problem($"{rejected} is intact, and cannot be restarted: {rejected.Rejection}");
        }

        _world.Count("clusters checked");
    }
}
