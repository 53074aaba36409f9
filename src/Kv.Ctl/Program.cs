using System.Text;
using Kv.Base;
using Kv.Client.Admin;
using Kv.Ctl.Data;
using Kv.Ctl.Locking;
using Kv.Ctl.Text;
using Kv.Os;

namespace Kv.Ctl;

internal static class Program
{
    public static async Task<int> Main(string[] args)
    {
        args = ArgumentBytes.Restore(args);
        if (args is [LockGuard.Argument, _, _, _, ..])
        {
            return LockGuard.Run(args[1..]);
        }

        // Not in a guard, whose command inherits the limit.
        ThisSystem.Machine.RaiseOpenFilesMax();
        ThisSystem.Processes.PrepareConsole();
        await using Stream outputBytes = ThisSystem.Processes.OpenOutput();
        var utf8 = new UTF8Encoding(encoderShouldEmitUTF8Identifier: false);
        await using var output = new StreamWriter(outputBytes, utf8) { AutoFlush = !Console.IsOutputRedirected };
        await using var error = new StreamWriter(ThisSystem.Processes.OpenError(), utf8) { AutoFlush = true };
        var environment = new CtlEnvironment
        {
            Input = OpenInput(),
            OutputBytes = outputBytes,
            Output = output,
            Error = error,
            IsInputTerminal = !Console.IsInputRedirected,
            IsOutputTerminal = !Console.IsOutputRedirected,
            IsErrorTerminal = !Console.IsErrorRedirected,
            IsOutputClosed = ThisSystem.Processes.IsOutputClosed,
            Variable = Environment.GetEnvironmentVariable,
            OpenData = ClientData.OpenAsync,
            OpenAdministration = settings => new KvAdmin(settings.ToOptions(), settings.SearchTimeout),
            ChooseSite = static (settings, cancellationToken) => settings.AtOneSiteAsync(cancellationToken),
        };
        return await CtlCommandLine.RunAsync(args, environment);
    }

    /// <summary>A closed standard input fails only the commands that read it.</summary>
    private static Stream OpenInput() =>
        ThisSystem.Processes.IsInputClosed() ? new ClosedInput() : Console.OpenStandardInput();

    private sealed class ClosedInput : ReadOnlyStream
    {
        public override int Read(Span<byte> buffer) => throw new IOException("standard input is closed");
    }
}
