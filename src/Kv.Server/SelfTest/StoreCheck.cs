using System.Diagnostics;
using System.Text;
using Kv.Client;
using Kv.Engine.Files;
using Kv.Os;
using static System.FormattableString;
using static Kv.Server.SelfTest.SelfTestException;

namespace Kv.Server.SelfTest;

/// <summary>Runs this program as a store, kills it after some writes, and reads them from its next run.</summary>
internal sealed class StoreCheck(IFileSystem files, string folder, CancellationToken stop)
{
    private const int KeyCount = 100;

    /// <summary>Long enough for an emulated processor.</summary>
    private static readonly TimeSpan StepTimeout = TimeSpan.FromMinutes(10);

    private readonly string[] _addresses =
        [.. MachineChecks.FindFreePorts(3).Select(static port => Invariant($"127.0.0.1:{port}"))];

    public async Task<string> RunAsync()
    {
        await WithStoreAsync(async (store, client) =>
        {
            for (int i = 0; i < KeyCount; i++)
            {
                await client.PutAsync(Invariant($"key/{i}"), Invariant($"value {i}"), stop);
            }

            FileChecks.RequireLockedBy(files, folder, store.Id);
        });
        await WithStoreAsync(async (store, client) =>
        {
            for (int i = 0; i < KeyCount; i++)
            {
                string? value = await client.GetTextAsync(Invariant($"key/{i}"), stop);
                ThrowUnless(value == Invariant($"value {i}"), Invariant($"the acknowledged write of key/{i} is lost"));
            }

            store.StandardInput.Close();
            await store.WaitForExitAsync(stop).WaitAsync(StepTimeout, stop);
            ThrowUnless(store.ExitCode == ExitCode.Stopped, Invariant($"the store stopped with code {store.ExitCode}"));
        });
        return Invariant($"{KeyCount} acknowledged writes have survived a kill");
    }

    /// <summary>Starts the store, and kills it after <paramref name="use"/>.</summary>
    private async Task WithStoreAsync(Func<Process, KvClient, Task> use)
    {
        using Process store = Process.Start(DescribeStart())!;
        Task<string> log = store.StandardError.ReadToEndAsync(CancellationToken.None);
        try
        {
            if (await store.StandardOutput.ReadLineAsync(stop).AsTask().WaitAsync(StepTimeout, stop) is null)
            {
                throw new SelfTestException($"the store does not start: {(await log).Trim().Split('\n')[^1]}");
            }

            await using KvClient client = await KvClient.ConnectAsync(
                new KvClientOptions { Seeds = [_addresses[0]], OperationTimeout = StepTimeout }, stop);
            await use(store, client);
        }
        finally
        {
            store.Kill();
            await store.WaitForExitAsync(CancellationToken.None);
        }
    }

    private ProcessStartInfo DescribeStart()
    {
        ProcessStartInfo start = ProgramStart.Of(
            ProgramStart.FindSelf("kvserver"),
            [
                "--supervised", "--data", folder,
                "--listen-client", _addresses[0], "--listen-peer", _addresses[1], "--listen-http", _addresses[2],
            ]);
        start.RedirectStandardInput = true;
        start.RedirectStandardOutput = true;
        start.RedirectStandardError = true;
        start.StandardErrorEncoding = Encoding.UTF8;

        // The user's settings could make this store join a real cluster, or report to a collector or to systemd.
        foreach (string name in start.Environment.Keys.Where(IsSetting).ToArray())
        {
            start.Environment.Remove(name);
        }

        return start;
    }

    private static bool IsSetting(string name) => name != Engine.RocksDb.RocksDbLibrary.OverrideVariable
        && name.ToUpperInvariant().Split('_') is ["KV", not "TEST", ..] or ["OTEL" or "NOTIFY" or "JOURNAL", ..];
}
