namespace Kv.Harness;

/// <summary>
/// Skips tests on other systems. <see cref="TimeLimitedFramework"/> does that before any fixture starts.
/// </summary>
/// <param name="what">What it uses of Linux, such as "strace".</param>
[AttributeUsage(AttributeTargets.Assembly | AttributeTargets.Class | AttributeTargets.Method)]
internal sealed class NeedsLinuxAttribute(string what) : Attribute
{
    public string Reason => $"needs Linux: {what}";

    /// <summary>The same for a helper: skips the test that calls it.</summary>
    public static void Require(string what) =>
        Assert.SkipUnless(OperatingSystem.IsLinux(), new NeedsLinuxAttribute(what).Reason);
}
