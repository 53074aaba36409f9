// Owns many histories: hands seeds to threads, sums up what they did, and prints those that fail.
using System.Diagnostics;
using Kv.Simulation.Runner;

namespace Kv.Simulation.Operators;

public sealed class HistoryRunner(RunSettings settings, TextWriter output)
{
    private const int StoriesPrintedMax = 3;

    private readonly Lock _lock = new();
    private readonly Stopwatch _watch = Stopwatch.StartNew();
    private readonly SortedDictionary<string, long> _counts = new(StringComparer.Ordinal);
    private readonly SortedDictionary<ulong, string> _failed = [];
    private long _runs;

    /// <summary>Of all histories; read it when <see cref="Run"/> has returned.</summary>
    public IReadOnlyDictionary<string, long> Counts => _counts;

    /// <summary>Is called with each seed before it runs, on any thread.</summary>
    public Action<ulong>? OnSeed { get; init; }

    public int Run()
    {
        Thread[] threads = [.. Enumerable.Range(0, Math.Max(1, settings.Jobs)).Select(_ => new Thread(Work))];
        Array.ForEach(threads, static thread => thread.Start());
        Array.ForEach(threads, static thread => thread.Join());
        string sum = string.Join(
            Environment.NewLine,
            _counts.Select(static count => $"  {count.Key,-36} {count.Value}")
                .Prepend($"{_runs} histories, {_failed.Count} failed"));
        output.WriteLine(settings.UntilFailure ? DescribeFirstFailure() : sum);
        if (settings.ReportFile is { } file)
        {
            File.WriteAllText(file, sum + Environment.NewLine);
        }

        return _failed.Count == 0 ? 0 : 1;
    }

    private string DescribeFirstFailure() => _failed.Count == 0
        ? $"found nothing in {_runs} seeds"
        : _failed.Select(one => $"found seed {one.Key} after {one.Key - settings.Seed + 1} seeds: {one.Value}").First();

    private void Work()
    {
        while (TakeSeed() is { } seed)
        {
            OnSeed?.Invoke(seed);
            var history = new OperatorHistory(seed, settings.PrintStoreLogs ? output : null);
            history.Run();
            string? problem = history.Problems.Count > 0 ? history.Problems[0].Split('\n')[0].TrimEnd() : null;
            if (settings.Twice)
            {
                var again = new OperatorHistory(seed);
                again.Run();
                problem ??= again.Hash == history.Hash ? null : "a second run differs: something escaped the seed";
            }

            lock (_lock)
            {
                Add(seed, history, problem);
            }
        }
    }

    private ulong? TakeSeed()
    {
        lock (_lock)
        {
            bool isOver = settings.Minutes > 0
                ? _watch.Elapsed.TotalMinutes >= settings.Minutes || (settings.CountGiven && _runs >= settings.Count)
                : _runs >= settings.Count;
            return isOver || (settings.UntilFailure && _failed.Count > 0) ? null : settings.Seed + (ulong)_runs++;
        }
    }

    private void Add(ulong seed, OperatorHistory history, string? problem)
    {
        foreach ((string what, long count) in history.Counts)
        {
            _counts[what] = _counts.GetValueOrDefault(what) + count;
        }

        if (problem is not null)
        {
            _failed.Add(seed, problem);
        }

        if (settings.UntilFailure)
        {
            return;
        }

        bool isAlone = settings is { Count: 1, Minutes: 0 };
        if (!settings.PrintStoreLogs && (isAlone || (problem is not null && _failed.Count <= StoriesPrintedMax)))
        {
            output.WriteLine(string.Join(Environment.NewLine, history.Story));
        }

        if (problem is not null)
        {
            output.WriteLine($"seed {seed} FAILED: {problem} (replay: --operators --seed {seed})");
        }
        else if (isAlone || settings.PrintHashes)
        {
            output.WriteLine($"seed {seed}: {history.World.Events.Taken} events, trace 0x{history.Hash:x16}");
        }
    }
}
