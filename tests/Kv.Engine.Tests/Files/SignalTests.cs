using System.Diagnostics;
using System.Globalization;
using System.Runtime.InteropServices;
using Kv.Os;

namespace Kv.Engine.Tests.Files;

[NeedsLinux("signals and /proc")]
public sealed class SignalTests
{
    private const int HangUp = 1;

    [Fact]
    public async Task ParentIgnoresSignals_ReloadWorks_AndInterruptStaysIgnored()
    {
        (int exitCode, string output) = await OwnProcess.RunAsync(new ProcessStartInfo(
            "env",
            [
                "--ignore-signal=HUP,INT", .. OwnProcess.Self, "-noColor", "-explicit", "only", "-method",
                $"*.{nameof(InChild_HandlesOnlyTheReload)}",
            ]));

        Assert.True(exitCode == 0 && output.Contains("Total: 1, Errors: 0, Failed: 0, Skipped: 0"), output);
    }

    [Fact(Explicit = true)]
    public async Task InChild_HandlesOnlyTheReload()
    {
        var reloaded = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using IDisposable? reload = ThisSystem.Processes.OnReloadRequest(reloaded.SetResult);
        using IDisposable stop = ThisSystem.Processes.OnStopRequest(static () => { });

        Assert.True(IsIn("SigIgn", UnixSignal.Interrupt));
        Assert.False(IsIn("SigIgn", HangUp));
        UnixSignal.Send(Environment.ProcessId, HangUp);
        await reloaded.Task.WaitAsync(TestContext.Current.CancellationToken);
    }

    /// <summary>On Windows, removing a handler blocks while one runs.</summary>
    [Fact]
    public async Task DisposedHandler_StaysRegistered_AndDoesNothing()
    {
        // SIGURG, which has no effect by default.
        const int Urgent = 23;
        bool hasRun = false;
        new SignalHandlers(() => hasRun = true, (PosixSignal)Urgent).Dispose();
        Assert.True(IsIn("SigCgt", Urgent));

        // Whichever order .NET calls them in, one of these follows the disposed handler.
        using var both = new SemaphoreSlim(0);
        using var before = new SignalHandlers(() => both.Release(), (PosixSignal)Urgent);
        new SignalHandlers(() => hasRun = true, (PosixSignal)Urgent).Dispose();
        using var after = new SignalHandlers(() => both.Release(), (PosixSignal)Urgent);
        UnixSignal.Send(Environment.ProcessId, Urgent);
        await both.WaitAsync(TestContext.Current.CancellationToken);
        await both.WaitAsync(TestContext.Current.CancellationToken);
        Assert.False(hasRun);
    }

    private static bool IsIn(string mask, int signal)
    {
        string line = File.ReadLines("/proc/self/status").First(one => one.StartsWith(mask, StringComparison.Ordinal));
        ulong signals = ulong.Parse(line[^16..], NumberStyles.HexNumber, CultureInfo.InvariantCulture);
        return (signals & (1UL << (signal - 1))) != 0;
    }
}
