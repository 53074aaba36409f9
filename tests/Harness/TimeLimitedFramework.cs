using System.Reflection;
using Xunit.Sdk;
using Xunit.v3;

[assembly: TestFramework(typeof(TimeLimitedFramework))]

namespace Kv.Harness;

/// <summary>
/// xUnit with a time limit for every test. A test that sets no <c>Timeout</c> gets the limit of its tier, and
/// <c>KV_TEST_LIMIT_SECONDS</c> replaces all limits. <see cref="TestScope"/> cleans up after a test that exceeds it.
/// </summary>
internal sealed class TimeLimitedFramework : XunitTestFramework
{
    // A limit detects a hang and must not judge a slow or busy machine: nearly every test needs a tenth of it or less.
    public const int DefaultSeconds = 180;
    private const int LongSeconds = 600;

    protected override ITestFrameworkDiscoverer CreateDiscoverer(Assembly assembly) =>
        new Discoverer(new XunitTestAssembly(assembly));

    private sealed class Discoverer(IXunitTestAssembly assembly) : XunitTestFrameworkDiscoverer(assembly)
    {
        protected override ValueTask<bool> FindTestsForMethod(
            IXunitTestMethod testMethod,
            ITestFrameworkDiscoveryOptions discoveryOptions,
            Func<ITestCase, ValueTask<bool>> discoveryCallback)
        {
            bool isSlow = testMethod.Traits.TryGetValue(TierAttribute.Trait, out IReadOnlyCollection<string>? tiers)
                && tiers.Any(static tier => tier is LongAttribute.Name or SoakAttribute.Name);
            NeedsLinuxAttribute? need = testMethod.Method.GetCustomAttribute<NeedsLinuxAttribute>()
                ?? testMethod.TestClass.Class.GetCustomAttribute<NeedsLinuxAttribute>()
                ?? testMethod.TestClass.Class.Assembly.GetCustomAttribute<NeedsLinuxAttribute>();
            foreach (FactAttribute fact in testMethod.FactAttributes.Cast<FactAttribute>())
            {
                int seconds = fact.Timeout > 0 ? fact.Timeout / 1_000 : isSlow ? LongSeconds : DefaultSeconds;
                fact.Timeout = 1_000 * TestVariables.Number("KV_TEST_LIMIT_SECONDS", seconds);
                fact.Skip ??= OperatingSystem.IsLinux() ? null : need?.Reason;
            }

            return base.FindTestsForMethod(testMethod, discoveryOptions, discoveryCallback);
        }
    }
}
