using Kv.Base;

namespace Kv.Cluster.Tests.Races;

/// <summary>Runs one mix on new keys, with a few read paths. The first path is that of the mix.</summary>
internal sealed class Phase
{
    private const int Readers = 6;
    private const int OperationsMin = 5;

    private readonly Mix _mix;
    private readonly ReadPath[] _paths;
    private readonly DeterministicRandom _random;
    private readonly GroupWriter[] _writers;
    private readonly RegionCycle _regions;

    public Phase(Connections connections, int number, Mix mix, ReadPath[] paths, DeterministicRandom random)
    {
        (_mix, _paths, _random) = (mix, paths, random);
        _regions = new RegionCycle(connections.Admin, random.Fork());
        _writers = new GroupWriter[mix.Writers];
        for (int i = 0; i < _writers.Length; i++)
        {
            DeterministicRandom own = random.Fork();
            _writers[i] = new GroupWriter(connections, $"{number}/{i}", mix, target => ReadAsync(target, own), own);
        }
    }

    /// <summary>Runs for the duration, and then until every part of the load has succeeded.</summary>
    /// <param name="duration">The least time to run.</param>
    /// <param name="checkStores">Returns another reason to continue, or null.</param>
    public async Task RunAsync(TimeSpan duration, Func<string?> checkStores)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        List<Task> loops = [.. _writers.Select(writer => RepeatAsync(() => writer.WriteAsync(stop.Token), stop.Token))];
        for (int i = 0; i < Readers; i++)
        {
            // The first path has its own readers, so that a slow path does not hold it back.
            ReadPath[] paths = i < Readers / 2 ? _paths[..1] : _paths[1..];
            DeterministicRandom own = _random.Fork();
            loops.Add(RepeatAsync(
                () => paths[own.Next(paths.Length)].ReadAndJudgeAsync(DrawTarget(own, stop.Token)), stop.Token));
        }

        if (_mix.ChangesRegions)
        {
            loops.Add(RepeatAsync(() => _regions.StepAsync(_writers[1].Group.Names[1], stop.Token), stop.Token));
        }

        try
        {
            // Only a failure ends a loop early.
            Task failure = Task.WhenAny(loops);
            await Task.WhenAny(failure, Task.Delay(duration, stop.Token));
            await Wait.UntilAsync(() => Task.FromResult(failure.IsCompleted ? null : checkStores() ?? WhyNotDone()));
        }
        finally
        {
            await stop.CancelAsync();
            await Task.WhenAll(loops);
        }
    }

    public override string ToString() =>
        $"{_mix}; {_writers.Sum(static writer => writer.Writes)} writes, {_regions.Completed} merges; "
        + string.Join(", ", _paths.Select(static path => path.Name));

    private static Task RepeatAsync(Func<Task> step, CancellationToken stop) => Task.Run(
        async () =>
        {
            while (!stop.IsCancellationRequested)
            {
                await step();
            }
        },
        CancellationToken.None);

    private ReadTarget DrawTarget(DeterministicRandom random, CancellationToken token) =>
        _writers[random.Next(_writers.Length)].DrawTarget(random, token);

    private Task ReadAsync(ReadTarget target, DeterministicRandom random) =>
        _paths[random.Chance(0.5) ? 0 : random.Next(_paths.Length)].ReadAndJudgeAsync(target);

    private string? WhyNotDone()
    {
        if (_paths.FirstOrDefault(static path => path.Judged < OperationsMin) is { } unread)
        {
            return $"{unread.Name} has {unread.Judged} results; its last error: {unread.LastError}";
        }

        if (_mix.ChangesRegions && _regions.Completed == 0)
        {
            return $"no region was split, transferred and merged; the last error: {_regions.LastError}";
        }

        return _writers.Any(static writer => writer.Writes < OperationsMin) ? "too few writes succeeded" : null;
    }
}
