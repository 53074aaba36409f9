using System.Diagnostics;
using System.Text.RegularExpressions;

namespace Kv.Base.Tests;

/// <summary>The harness that all test projects share, tried on tests that misbehave on purpose.</summary>
[NeedsLinux("/proc")]
public sealed class TimeLimitTests
{
    [Fact]
    public async Task TestsThatHang_FailByNameWithTheirDiagnostics_OthersReport_AndNoProcessIsLeft()
    {
        (int exitCode, string output) = await OwnProcess.RunExplicitAsync(
            $"{typeof(Misbehaving).FullName}.*", ("CI", "false"), ("KV_TEST_LIMIT_SECONDS", ""));

        TestScope.Current.OnFailure("output", () => output);
        Assert.Equal(1, exitCode);
        Assert.Contains("Total: 5, Errors: 0, Failed: 3, Skipped: 1", output, StringComparison.Ordinal);
        Assert.Matches(@"Blocks \[FAIL\]\s+Test execution timed out after 1000 milliseconds", output);
        Assert.Matches(@"WaitsForever \[FAIL\]\s+Test execution timed out", output);
        Assert.Matches(@"still waiting at TimeLimitTests.cs:\d+\s+no leader", output);
        Assert.Contains("log of the failed test", output, StringComparison.Ordinal);
        Assert.Matches(@"NeedsAMissingTool \[SKIP\]\s+no such tool", output);
        string daemon = Regex.Match(output, @"daemon (\d+)").Groups[1].Value;
        Assert.NotEmpty(daemon);
        await Wait.UntilAsync(() => !IsRunning(daemon));
    }

    [Fact]
    public async Task MissingTool_InContinuousIntegration_FailsTheTest()
    {
        (_, string output) = await OwnProcess.RunExplicitAsync(
            $"{typeof(Misbehaving).FullName}.{nameof(Misbehaving.NeedsAMissingTool)}", ("CI", "true"));

        Assert.Matches(@"NeedsAMissingTool \[FAIL\]\s+required with CI=true: no such tool", output);
    }

    [Fact]
    public void Test_ThatSetsNoLimit_HasTheLimitOfItsTier() => Assert.Equal(
        1_000 * TestVariables.Number("KV_TEST_LIMIT_SECONDS", 180),
        Assert.IsAssignableFrom<Xunit.v3.IXunitTest>(TestContext.Current.Test).Timeout);

    /// <summary>A zombie, which only waits for its parent, has an empty command line.</summary>
    private static bool IsRunning(string id) =>
        Directory.Exists($"/proc/{id}") && File.ReadAllText($"/proc/{id}/cmdline").Length > 0;

    public sealed class Misbehaving
    {
        [Fact(Explicit = true, Timeout = 1_000)]
        public void Blocks() => Thread.Sleep(Timeout.Infinite);

        /// <summary>Its daemon has another parent and another session, as a store of the playground has.</summary>
        [Fact(Explicit = true, Timeout = 20_000)]
        public async Task WaitsForever()
        {
            (_, string id) = await OwnProcess.RunAsync(
                new ProcessStartInfo("sh", ["-c", "setsid sleep 3600 >/dev/null 2>&1 & echo $!"]));
            TestScope.Current.OnFailure("log", () => $"daemon {id}");

            // xUnit counts the cancellation as a further error if it arrives during the test's cleanup.
            await Record.ExceptionAsync(
                static () => Wait.UntilAsync(static () => Task.FromResult<string?>("no leader")));
        }

        [Fact(Explicit = true)]
        public void Fails()
        {
            TestScope.Current.OnFailure("log", static () => "log of the failed test");
            Assert.Fail("on purpose");
        }

        [Fact(Explicit = true)]
        public void NeedsAMissingTool() => OptionalTool.Require(isPresent: false, "no such tool");

        [Fact(Explicit = true)]
        public void Passes() => Assert.NotEmpty(TestScope.Current.Owner);
    }
}
