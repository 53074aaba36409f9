using System.Diagnostics;

namespace Kv.Cluster.Tests;

/// <summary>The runtime reuses the closed descriptor. The long tier runs the native kvctl.</summary>
public sealed class ClosedInputTests
{
    [Theory]
    [Long]
    [InlineData("--help", 0, "import")]
    [InlineData("put k -", 1, "kvctl: standard input is closed")]
    public async Task ClosedStandardInput_FailsOnlyACommandThatReadsIt(string words, int expected, string text)
    {
        var start = new ProcessStartInfo("/bin/sh", ["-c", $"exec \"$0\" {words} <&-", Programs.KvCtl]);

        (int exitCode, string output) = await OwnProcess.RunAsync(start);

        Assert.Contains(text, output, StringComparison.Ordinal);
        Assert.Equal(expected, exitCode);
    }
}
