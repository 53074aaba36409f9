using System.Globalization;

namespace Kv.Bench.Results;

/// <summary>
/// Runs of several targets side by side: a table for each measure, a line for each load, and for each target the median
/// of its runs, the lowest and the highest, and the median's ratio to that of the first target.
/// </summary>
internal sealed class Comparison
{
    private const string Missing = "-";

    private static readonly Measure[] Measures =
    [
        new("operations per second", static run => run.PerSecond),
        new("p50 in ms", static run => run.P50Ms),
        new("p99 in ms", static run => run.P99Ms),
        new("p99.9 in ms", static run => run.P999Ms),
        new("CPU time of all servers per operation in µs", static run => run.CpuMicrosPerOperation),
        new("memory of all servers in MB", static run => run.ResidentMegabytes),
        new("bytes written to the machine's disks per operation", static run => run.DiskBytesPerOperation),
        new("bytes allocated by all servers per operation", static run => run.AllocatedBytesPerOperation),
    ];

    /// <summary>Shown when a run has them: it wrote something, or took long enough.</summary>
    private static readonly Measure[] OptionalMeasures =
    [
        new("write amplification: bytes on disk per byte and store", static run => run.WriteAmplification),
        new(
            $"operations per second in the first {RateOverTime.WindowSeconds} s",
            static run => run.RatesOverTime is [var first, ..] ? first : double.NaN),
        new(
            $"operations per second in the last {RateOverTime.WindowSeconds} s",
            static run => run.RatesOverTime is [.., var last] ? last : double.NaN),
    ];

    private readonly (int Column, string Target)[] _targets;
    private readonly Load[] _loads;
    private readonly ILookup<(int Column, Load Load), LoadResult> _results;

    public Comparison(IReadOnlyList<ComparedRuns> runs)
    {
        _targets = [.. runs.Select(static some => (some.Column, some.Target)).Distinct().Order()];
        int?[] regions = [.. runs.Select(static some => some.Regions).OfType<int>().Distinct().Cast<int?>()];
        if (regions.Length == 0)
        {
            regions = [null];
        }

        _results = runs
            .SelectMany(some => (some.Regions is null ? regions : [some.Regions])
                .SelectMany(number => some.Results.Select(result =>
                    (some.Column, Load: new Load(result.Kind, number, result.Concurrency), Result: result))))
            .ToLookup(static run => (run.Column, run.Load), static run => run.Result);
        _loads = [.. _results.Select(static some => some.Key.Load).Distinct()
            .OrderBy(static load => (load.Kind, load.Regions ?? 0, load.Callers))];
    }

    /// <summary>The middle value, or the mean of the two in the middle.</summary>
    public static double Median(IEnumerable<double> values)
    {
        double[] sorted = [.. values.Order()];
        return (sorted[(sorted.Length - 1) / 2] + sorted[sorted.Length / 2]) / 2;
    }

    public void WriteTo(TextWriter output)
    {
        int fewest = _results.Min(static some => some.Count());
        int most = _results.Max(static some => some.Count());
        output.WriteLine($"runs of each load: {(fewest == most ? "" : $"{fewest} to ")}{most}; for each target their "
            + "median, lowest..highest, and the ratio to the first target's median");
        LoadResult[] runs = [.. _results.SelectMany(static some => some)];
        foreach (Measure measure in Measures.Concat(
            OptionalMeasures.Where(optional => runs.Select(optional.Of).Any(double.IsFinite))))
        {
            output.WriteLine();
            output.WriteLine(measure.Name);
            WriteTable(output, [Header(), .. _loads.Select(load => Line(measure, load))]);
        }
    }

    /// <summary>Three digits that count, and no more than three behind the point.</summary>
    private static string Text(double value) => double.IsNaN(value) ? Missing : value.ToString(
        value switch { >= 100 => "F0", >= 10 => "F1", >= 1 => "F2", _ => "F3" }, CultureInfo.InvariantCulture);

    private static void WriteTable(TextWriter output, string[][] lines)
    {
        int[] widths = [.. lines[0].Select((_, column) => lines.Max(line => line[column].Length))];
        foreach (string[] line in lines)
        {
            output.WriteLine(string.Join("  ", line.Select((cell, column) => column == 0
                ? cell.PadRight(widths[column])
                : cell.PadLeft(widths[column]))));
        }
    }

    private string[] Header() =>
    [
        "kind", "regions", "callers",
        .. _targets.SelectMany(static (target, i) =>
            (string[])(i == 0 ? [target.Target, "range"] : [target.Target, "range", "ratio"])),
    ];

    private string[] Line(Measure measure, Load load)
    {
        var line = new List<string>
        {
            load.Kind.ToString().ToLowerInvariant(),
            load.Regions?.ToString(CultureInfo.InvariantCulture) ?? Missing,
            load.Callers.ToString(CultureInfo.InvariantCulture),
        };
        double first = double.NaN;
        for (int i = 0; i < _targets.Length; i++)
        {
            double[] values = [.. _results[(_targets[i].Column, load)].Select(measure.Of).Where(double.IsFinite)];
            double median = values.Length > 0 ? Median(values) : double.NaN;
            line.Add(Text(median));
            line.Add(values.Length > 0 ? $"{Text(values.Min())}..{Text(values.Max())}" : Missing);
            if (i == 0)
            {
                first = median;
            }
            else
            {
                double ratio = median / first;
                line.Add(double.IsFinite(ratio) ? ratio.ToString("F2", CultureInfo.InvariantCulture) : Missing);
            }
        }

        return [.. line];
    }

    private readonly record struct Load(LoadKind Kind, int? Regions, int Callers);

    private sealed record Measure(string Name, Func<LoadResult, double> Of);
}
