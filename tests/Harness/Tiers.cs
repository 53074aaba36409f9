using Xunit.v3;

namespace Kv.Harness;

/// <summary>The trait by which scripts select tests. A test without it runs in <c>./test.sh</c>.</summary>
internal abstract class TierAttribute(string tier) : Attribute, ITraitAttribute
{
    public const string Trait = "Tier";

    public static bool IsSlow(IReadOnlyDictionary<string, IReadOnlyCollection<string>> traits) =>
        traits.TryGetValue(Trait, out IReadOnlyCollection<string>? tiers)
        && tiers.Any(static tier =>
            tier is SweepAttribute.Name or LongAttribute.Name or SoakAttribute.Name or ClientsAttribute.Name);

    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => [new(Trait, tier)];
}

/// <summary>
/// A test over many seeds or parameters, a further test of a feature on real processes, or a test of a test tool. It
/// runs in <c>./test.sh --sweeps</c>, and so in continuous integration.
/// </summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
internal sealed class SweepAttribute : Attribute
{
    public const string Name = "Sweep";

    /// <summary>So many of a theory's first rows run in <c>./test.sh</c> instead.</summary>
    public int QuickRows { get; init; }
}

/// <summary>A slow test on real processes. It runs in <c>./test.sh --long</c>.</summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
internal sealed class LongAttribute() : TierAttribute(Name)
{
    public const string Name = "Long";
}

/// <summary>A test that needs the tool chain of another language. It runs in <c>./test.sh --clients</c>.</summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
internal sealed class ClientsAttribute() : TierAttribute(Name)
{
    public const string Name = "Clients";
}

/// <summary>
/// A test that bounds latency, rate, CPU or memory. Only <c>eng/soak.sh</c> and similar scripts run it.
/// </summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
internal sealed class SoakAttribute() : TierAttribute(Name)
{
    public const string Name = "Soak";
}

/// <summary>A test that runs in its own tier with fixed seeds, and again in the long tier with a new one.</summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
internal sealed class SeededAttribute() : TierAttribute("Seeded");
