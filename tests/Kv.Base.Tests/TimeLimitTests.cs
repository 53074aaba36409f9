using System.Diagnostics;
using System.Text.RegularExpressions;

namespace Kv.Base.Tests;

/// <summary>The harness that all test projects share, tried on tests that misbehave on purpose.</summary>
[NeedsLinux("/proc")]
[Sweep]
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
        Assert.Matches(@"Blocks \[FAIL\]\s+.*no progress for 1 s since: its start", output);
        Assert.Matches(@"WaitsForever \[FAIL\]\s+.*no progress", output);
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
    public void Sweep_ThatSetsNoLimit_HasTheLimitOfItsTier() => Assert.Equal(
        TestVariables.Number("KV_TEST_LIMIT_SECONDS", 600), Watchdog.Current.LimitSeconds);

    [Theory]
    [InlineData(true, 100)]
    [InlineData(false, 5)]
    public async Task Watchdog_WaitsOnlyWhileStepsAreNew(bool areNew, int expectedSeconds)
    {
        var work = new TaskCompletionSource();
        var watchdog = new Watchdog { LimitSeconds = 4 };
        int seconds = 0;

        TimeoutException? hang = await watchdog.FindHangAsync(work.Task, passSecond: () =>
        {
            seconds++;
            watchdog.ReachText(areNew ? new string('x', seconds) : $"attempt {seconds}");
            if (seconds == 100)
            {
                work.SetResult();
            }

            return Task.CompletedTask;
        });

        Assert.Equal(expectedSeconds, seconds);
        Assert.Equal(areNew ? null : "the test has made no progress for 4 s since: attempt 1", hang?.Message);
    }

    [Fact]
    public async Task Count_IsProgress_OnlyUpToWhatTheTestWants()
    {
        var watchdog = new Watchdog { LimitSeconds = 4 };
        int kills = 0;

        TimeoutException? hang = await watchdog.FindHangAsync(new TaskCompletionSource().Task, passSecond: () =>
        {
            watchdog.ReachCount("kills", ++kills, wanted: 20);
            return Task.CompletedTask;
        });

        Assert.Equal("the test has made no progress for 4 s since: 20 of 20 kills", hang?.Message);
    }

    /// <summary>A zombie, which only waits for its parent, has an empty command line.</summary>
    private static bool IsRunning(string id) =>
        Directory.Exists($"/proc/{id}") && File.ReadAllText($"/proc/{id}/cmdline").Length > 0;

    public sealed class Misbehaving
    {
        [Fact(Explicit = true)]
        public void Blocks()
        {
            Watchdog.Current.LimitSeconds = 1;
            Thread.Sleep(Timeout.Infinite);
        }

        /// <summary>Its daemon has another parent and another session, as a store of the playground has.</summary>
        [Fact(Explicit = true)]
        public async Task WaitsForever()
        {
            (_, string id) = await OwnProcess.RunAsync(
                new ProcessStartInfo("sh", ["-c", "setsid sleep 3600 >/dev/null 2>&1 & echo $!"]));
            TestScope.Current.OnFailure("log", () => $"daemon {id}");

            Task wait = Wait.UntilAsync(static () => Task.FromResult<string?>("no leader"));
            Watchdog.Current.LimitSeconds = 1;
            await wait;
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
        public void Passes()
        {
            Assert.NotEmpty(TestScope.Current.Owner);
            Assert.Equal(180, Watchdog.Current.LimitSeconds);
        }
    }
}
