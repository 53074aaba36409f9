using System.Diagnostics;

namespace Kv.Ctl.Tests.Bench;

/// <summary>The figures that the overload script derives from calls. Its timeout is 2 s.</summary>
[NeedsLinux("the script limits stores with cgroups")]
[Sweep]
public sealed class OverloadFigureTests
{
    [Fact]
    public async Task Rate_CountsTimelySuccessesWhenTheyEnd()
    {
        const string Counted = "Call(2.5, 1, DONE), Call(4, 0.1, DONE)";
        const string Outside = "Call(1, 1, DONE), Call(4.5, 1, DONE)";
        const string Useless = "Call(0, 4, DONE), Call(3, 1, FAILED), Call(3, 1, IN_DOUBT)";

        Assert.Equal("1.0", await EvaluateAsync($"rate_of([{Counted}, {Outside}, {Useless}], begin=3, end=5)"));
    }

    [Theory]
    [InlineData("0.01, DONE", "0.0")]
    [InlineData("0.5, DONE", "0.5")]
    [InlineData("0.01, FAILED", "0.5")]
    public async Task Recovery_NeedsTwoNormalSlicesInARow(string secondSlice, string seconds)
    {
        string calls =
            $"Call(8.1, 0.01, DONE), Call(8.3, {secondSlice}), Call(8.6, 0.01, DONE), Call(8.8, 0.01, DONE)";

        Assert.Equal(seconds, await EvaluateAsync($"recovery_of([{calls}], end=8, normal=0.02)"));
    }

    [Fact]
    public async Task Recovery_ThatNeverComes_IsInfinite() => Assert.Equal(
        "inf", await EvaluateAsync("recovery_of([Call(8.1, 2, FAILED), Call(8.3, 2, FAILED)], end=8, normal=0.02)"));

    private static async Task<string> EvaluateAsync(string expression)
    {
        var python = new ProcessStartInfo("python3", ["-B", "-c", $"from overload import *; print({expression})"])
        {
            WorkingDirectory = BenchFolder.PathOf("turns"),
        };
        (int exitCode, string output) = await OwnProcess.RunAsync(python);
        Assert.True(exitCode == 0, output);
        return output.Trim();
    }
}
