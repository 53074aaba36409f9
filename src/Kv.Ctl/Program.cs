using System.Text;
using Kv.Client.Admin;
using Kv.Ctl.Data;
using Kv.Ctl.Locking;
using Kv.Ctl.Output;
using Kv.Ctl.Text;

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

        await using Stream outputBytes = StandardStream.OpenOutput();
        var utf8 = new UTF8Encoding(encoderShouldEmitUTF8Identifier: false);
        await using var output = new StreamWriter(outputBytes, utf8) { AutoFlush = !Console.IsOutputRedirected };
        await using var error = new StreamWriter(StandardStream.OpenError(), utf8) { AutoFlush = true };
        var environment = new CtlEnvironment
        {
            Input = Console.OpenStandardInput(),
            OutputBytes = outputBytes,
            Output = output,
            Error = error,
            IsInputTerminal = !Console.IsInputRedirected,
            IsOutputTerminal = !Console.IsOutputRedirected,
            IsErrorTerminal = !Console.IsErrorRedirected,
            IsOutputClosed = StandardStream.IsOutputClosed,
            Variable = Environment.GetEnvironmentVariable,
            OpenData = ClientData.OpenAsync,
            OpenAdministration = settings => new KvAdmin(settings.ToOptions()),
        };
        return await CtlCommandLine.RunAsync(args, environment);
    }
}
