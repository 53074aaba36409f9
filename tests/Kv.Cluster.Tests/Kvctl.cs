// Owns runs of kvctl's commands inside the tests' own process: the same command line, client and texts as the program's
// (KvctlProcess), without the start of a runtime each time.
using System.Text;
using Kv.Client.Admin;
using Kv.Ctl;
using Kv.Ctl.Data;

namespace Kv.Cluster.Tests;

/// <summary>Runs a command of kvctl and collects what it says.</summary>
internal static class Kvctl
{
    public static Task<KvctlResult> RunAsync(IReadOnlyList<string> seeds, params string[] args) =>
        RunAsync(seeds, input: [], args);

    public static async Task<KvctlResult> RunAsync(IReadOnlyList<string> seeds, byte[] input, params string[] args)
    {
        var utf8 = new UTF8Encoding(encoderShouldEmitUTF8Identifier: false);
        using var bytes = new MemoryStream();
        await using var output = new StreamWriter(bytes, utf8);
        using var errorBytes = new MemoryStream();
        await using var error = new StreamWriter(errorBytes, utf8) { AutoFlush = true };
        using var standardInput = new MemoryStream(input);
        var environment = new CtlEnvironment
        {
            Input = standardInput,
            OutputBytes = bytes,
            Output = output,
            Error = error,
            Variable = name => name switch
            {
                "KVCTL_SEEDS" => string.Join(',', seeds),
                "KVSERVER_PATH" => Programs.KvServer,
                _ => null,
            },
            OpenData = ClientData.OpenAsync,
            OpenAdministration = static settings => new KvAdmin(settings.ToOptions()),
        };
        CancellationToken limit = TestContext.Current.CancellationToken;
        const string Title = "kvctl is still running";
        TestScope.Current.OnFailure(Title, () => $"{string.Join(' ', args)}\n{utf8.GetString(errorBytes.ToArray())}");
        int exitCode = await Task.Run(() => CtlCommandLine.RunAsync(args, environment, limit), limit);
        TestScope.Current.OnFailure(Title, null);
        Watchdog.Current.ReachText($"kvctl {string.Join(' ', args)}");
        return new KvctlResult(exitCode, bytes.ToArray(), utf8.GetString(errorBytes.ToArray()));
    }
}
