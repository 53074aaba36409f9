using System.Globalization;
using Kv.Ctl.Playground;

namespace Kv.Bench.Endurance;

/// <summary>The command line of the endurance benchmark, which README.md explains.</summary>
internal sealed record EnduranceOptions(string Program, IReadOnlyList<string> Runs)
{
    private static readonly string[] LoadNames = [.. AgingLoad.All.Select(static load => load.Name)];
    private static readonly string[] RunNames = [.. LoadNames, "loads", "leases", "reclaim", "together"];
    private static readonly string[] VariantNames = ["alone", "beside"];

    private static readonly string Usage =
        $"usage: Kv.Bench --endurance {string.Join(',', RunNames)} [--variants alone,beside] [--percent 100] "
        + "[--limit 300] [--lanes 16] [--young 5] [--minutes 60] [--baseline KVSERVER]";

    public IReadOnlyList<string> Variants { get; init; } = VariantNames;

    public int Percent { get; init; } = 100;

    public int LimitSeconds { get; init; } = 300;

    public int Lanes { get; init; } = 16;

    public int YoungClusters { get; init; } = 5;

    public int Minutes { get; init; } = 60;

    public string? Baseline { get; init; }

    public static EnduranceOptions Parse(string[] args)
    {
        var options = new EnduranceOptions("", []);
        foreach (string[] pair in args.Chunk(2))
        {
            string value = pair.Length == 2 ? pair[1] : throw Rejected($"{pair[0]} needs a value");
            options = pair[0] switch
            {
                "--endurance" => options with
                {
                    Runs = [.. Names(value, RunNames).SelectMany(static name => name == "loads" ? LoadNames : [name])],
                },
                "--variants" => options with { Variants = Names(value, VariantNames) },
                "--percent" => options with { Percent = Number(value, 10_000) },
                "--limit" => options with { LimitSeconds = Number(value, 3_000) },
                "--lanes" => options with { Lanes = Number(value, 1_000) },
                "--young" => options with { YoungClusters = Number(value, 100) },
                "--minutes" => options with { Minutes = Number(value, 10_000) },
                "--baseline" => options with
                {
                    Baseline = File.Exists(value) ? Path.GetFullPath(value) : throw Rejected($"{value} is not a file"),
                },
                _ => throw Rejected($"unknown option {pair[0]}"),
            };
        }

        string? program = Environment.GetEnvironmentVariable(KvServerProgram.Variable);
        return options with { Program = KvServerProgram.Find(AppContext.BaseDirectory, program) };
    }

    public long Scaled(long full) => Math.Max(1, full * Percent / 100);

    private static string[] Names(string text, string[] known) =>
        [.. text.Split(',').Select(name => known.Contains(name) ? name : throw Rejected($"unknown name '{name}'"))];

    private static int Number(string text, int max) =>
        int.TryParse(text, CultureInfo.InvariantCulture, out int number) && number >= 1 && number <= max
            ? number
            : throw Rejected($"{text} is not a number from 1 to {max}");

    private static ArgumentException Rejected(string cause) => new($"{cause}; {Usage}");
}
