namespace Kv.Runner;

/// <summary>A set of tests, by xUnit's filters on the traits of tests/Harness/Tiers.cs.</summary>
internal sealed record Tier(string Name, string Command, string[] Filters)
{
    public static readonly Tier Quick = new(
        "quick",
        "./test.sh",
        ["-trait-", "Tier=Sweep", "-trait-", "Tier=Long", "-trait-", "Tier=Soak", "-trait-", "Tier=Clients"]);

    public static readonly Tier Sweeps = new("sweeps", "./test.sh --sweeps", ["-trait", "Tier=Sweep"]);

    public static readonly Tier Clients = new("clients", "./test.sh --clients", ["-trait", "Tier=Clients"]);

    public static readonly Tier Long = new(
        "long", "./test.sh --long", ["-trait", "Tier=Long", "-trait", "Tier=Seeded", "-trait-", "Tier=Soak"]);

    public static readonly Tier[] All = [Quick, Sweeps, Clients, Long];

    public string Results => Path.Combine("artifacts", "test-results", Name);
}
