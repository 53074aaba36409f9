// Owns runs of kvctl's commands inside the tests' own process: the same command line, client and texts as the program's
// (KvctlProcess), without the start of a runtime each time.
using System.Text;
using Kv.Client.Admin;
using Kv.Ctl;
using Kv.Ctl.Data;

namespace Kv.Cluster.Tests;

/// <summary>Runs a command of kvctl and collects what it says. A run that does not end fails the test.</summary>
internal static class Kvctl
{
    /// <summary>A command that tells of its progress, as an import does, has the patience this often.</summary>
    private const int RoundsMax = 5;

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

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
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        Task<int> run = Task.Run(() => CtlCommandLine.RunAsync(args, environment, limit.Token), limit.Token);
        long toldBytes = 0;
        for (int round = 1; !await new Deadline(Patience).IsMetByAsync(run); round++)
        {
            if (round == RoundsMax || errorBytes.Length == toldBytes)
            {
                await limit.CancelAsync();
                break;
            }

            toldBytes = errorBytes.Length;
        }

        int exitCode = await run;
        string told = utf8.GetString(errorBytes.ToArray());
        Assert.False(limit.IsCancellationRequested, $"kvctl {string.Join(' ', args)} did not end: {told}");
        return new KvctlResult(exitCode, bytes.ToArray(), told);
    }
}
