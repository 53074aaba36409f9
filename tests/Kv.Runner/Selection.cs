using System.Globalization;

namespace Kv.Runner;

internal enum RunMode
{
    New,

    /// <summary>The tests of the tier's last run that have failed or have no result.</summary>
    Resume,

    /// <summary>The tests of the tier's last run that have failed.</summary>
    Failed,
}

/// <summary>What the command line asks for.</summary>
/// <param name="Names">Projects, and areas. An area is a directory or a class of a test project.</param>
/// <param name="Seed">For KV_TEST_SEED; empty for the tests' fixed seeds.</param>
internal sealed record Selection(Tier Tier, RunMode Mode, string[] Names, string Seed)
{
    public static Selection Parse(string[] arguments)
    {
        Tier tier = Tier.Quick;
        RunMode mode = RunMode.New;
        List<string> names = [];
        foreach (string argument in arguments)
        {
            switch (argument)
            {
                case "--sweeps" or "--clients" or "--long" when tier == Tier.Quick:
                    tier = Tier.All.Single(one => one.Name == argument[2..]);
                    break;
                case "--resume" or "--failed" when mode == RunMode.New:
                    mode = argument == "--resume" ? RunMode.Resume : RunMode.Failed;
                    break;
                case ['-', ..]:
                    throw new UsageException($"the option '{argument}' is unknown, or conflicts with an earlier one");
                default:
                    names.Add(argument);
                    break;
            }
        }

        CheckCount("KV_TEST_LIMIT_SECONDS");
        CheckCount("KV_TEST_SEEDS");
        if (mode == RunMode.New)
        {
            return new Selection(tier, mode, [.. names], ChooseSeed(tier));
        }

        return names.Count == 0
            ? Load(tier, mode)
            : throw new UsageException("--resume and --failed take the projects and areas of the last run");
    }

    public void Save() => File.WriteAllLines(PathOf(Tier), [Seed, .. Names]);

    public IEnumerable<string> Projects() => Parts().Select(part => part.Project).Distinct();

    public bool IsWhole(string project) => Parts().Contains(new TestPart(project, Area: null));

    /// <summary>xUnit's filters for the selected tests of a project.</summary>
    public IEnumerable<string> FiltersOf(string project)
    {
        IEnumerable<string?> areas =
            IsWhole(project) ? [] : Parts().Where(part => part.Project == project).Select(part => part.Area);
        return Tier.Filters.Concat(
            areas.SelectMany(area => new[] { "-class", $"{project}.{area}.*", "-class", $"*.{area}" }));
    }

    private static string PathOf(Tier tier) => Path.Combine(tier.Results, "selection.txt");

    private static Selection Load(Tier tier, RunMode mode) =>
        File.Exists(PathOf(tier)) && File.ReadAllLines(PathOf(tier)) is [var seed, .. var names]
            ? new Selection(tier, mode, names, seed)
            : throw new UsageException($"there is no earlier run of {tier.Command} in {tier.Results}");

    private static string ChooseSeed(Tier tier)
    {
        if (Environment.GetEnvironmentVariable("KV_TEST_SEED") is not { Length: > 0 } seed)
        {
            return tier == Tier.Long ? $"{Random.Shared.Next()}" : "";
        }

        return ulong.TryParse(seed, CultureInfo.InvariantCulture, out _)
            ? seed
            : throw new UsageException($"KV_TEST_SEED must be a whole number, not '{seed}'");
    }

    /// <summary>Otherwise every test would fail with the same error.</summary>
    private static void CheckCount(string variable)
    {
        string? text = Environment.GetEnvironmentVariable(variable);
        bool isCount = int.TryParse(text, CultureInfo.InvariantCulture, out int count) && count > 0;
        if (!isCount && !string.IsNullOrEmpty(text))
        {
            throw new UsageException($"{variable} must be a whole number above 0, not '{text}'");
        }
    }

    private IEnumerable<TestPart> Parts() => Names.Length == 0
        ? TestNames.Projects().Select(project => new TestPart(project, Area: null))
        : Names.SelectMany(TestNames.Resolve);
}
