namespace Kv.Runner;

/// <summary>A set of tests, by xUnit's filters on the traits of tests/Harness/Tiers.cs.</summary>
internal sealed record Tier(string Name, string Command, int ProjectsAtOnce, string[] Filters)
{
    public static readonly Tier Quick = new(
        "quick", "./test.sh", 3, ["-trait-", "Tier=Sweep", "-trait-", "Tier=Long", "-trait-", "Tier=Soak"]);

    public static readonly Tier Sweeps = new("sweeps", "./test.sh --sweeps", 3, ["-trait", "Tier=Sweep"]);

    public static readonly Tier Long = new(
        "long", "./test.sh --long", 2, ["-trait", "Tier=Long", "-trait", "Tier=Seeded", "-trait-", "Tier=Soak"]);

    public string Results => Path.Combine("artifacts", "test-results", Name);
}
