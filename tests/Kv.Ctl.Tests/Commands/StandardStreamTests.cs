using System.Diagnostics;

namespace Kv.Ctl.Tests.Commands;

/// <summary>The program itself, with an output that takes no more: one line says so, and the exit code is 1.</summary>
public sealed class StandardStreamTests
{
    private static string Program => OwnProcess.ProgramBeside("kvctl");

    [Fact]
    public async Task Output_ReaderHasGone_IsOneLineAndExitCode1()
    {
        using Process process = Start(Program, "--help");
        process.StandardOutput.Close();

        await AssertFailedAsync(process, "the pipe was closed");
    }

    [Fact]
    public async Task Output_DiskIsFull_IsOneLineAndExitCode1()
    {
        Assert.SkipUnless(File.Exists("/dev/full"), "this system has no /dev/full");
        using Process process = Start("/bin/sh", "-c", $"'{Program}' --help >/dev/full");

        await AssertFailedAsync(process, "No space left");
    }

    private static Process Start(string program, params string[] args) =>
        TestScope.Start(
            new ProcessStartInfo(program, args) { RedirectStandardOutput = true, RedirectStandardError = true });

    private static async Task AssertFailedAsync(Process process, string reason)
    {
        string error = await process.StandardError.ReadToEndAsync(TestContext.Current.CancellationToken);
        await process.WaitForExitAsync(TestContext.Current.CancellationToken);

        Assert.StartsWith($"kvctl: standard output cannot be written: {reason}", error, StringComparison.Ordinal);
        Assert.Single(error.Split('\n', StringSplitOptions.RemoveEmptyEntries));
        Assert.Equal(1, process.ExitCode);
    }
}
