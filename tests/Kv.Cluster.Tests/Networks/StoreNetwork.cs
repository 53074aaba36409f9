using System.Diagnostics;

namespace Kv.Cluster.Tests.Networks;

/// <summary>
/// Three stores, each in a network namespace, joined by a bridge in the namespace of the test process. The test is the
/// client. Each namespace ends with the process that holds it.
/// </summary>
internal sealed class StoreNetwork : IDisposable
{
    public const int Client = 100;

    public static readonly int[] Stores = [1, 2, 3];

    private readonly TemporaryFolder _folder = new();
    private readonly Dictionary<int, Process> _stores = [];

    public static string[] Seeds => [.. Stores.Select(static store => $"{Address(store)}:7400")];

    public static string Address(int host) => $"10.77.0.{host}";

    public async Task StartAsync()
    {
        Assert.SkipUnless(
            System.Net.NetworkInformation.NetworkInterface.GetAllNetworkInterfaces() is [{ Name: "lo" }],
            "needs a network namespace of its own: run eng/soak.sh partitions");
        await RunAsync(
            Client, $"ip link set lo up; ip link add br0 up type bridge; ip addr add {Address(Client)}/24 dev br0");
        foreach (int store in Stores)
        {
            string at = Address(store);
            string script = $"""
                echo; read -r _; ip link set lo up; ip link set eth0 up; ip addr add {at}/24 dev eth0
                exec "$0" --data "$1" --wait-init --listen-client {at}:7400 --listen-peer {at}:7401 \
                  --listen-http {at}:7402 --set listen.allowPlaintext=true --set access.allowOpen=true \
                  --set cpu.scheduling=normal 2>"$1.log"
                """;
            string data = _folder[$"store{store}"];
            Process process = _stores[store] = TestScope.Start(
                new ProcessStartInfo("unshare", ["--net", "sh", "-ec", script, Programs.KvServer, data])
                {
                    RedirectStandardInput = true,
                    RedirectStandardOutput = true,
                });
            TestScope.Current.OnFailure($"store {store}", () => TestScope.Tail(data + ".log"));
            await process.StandardOutput.ReadLineAsync(TestContext.Current.CancellationToken);
            await RunAsync(Client, $"ip link add v{store} up master br0 type veth peer name eth0 netns {process.Id}");
            await process.StandardInput.WriteLineAsync();
        }
    }

    /// <summary>Drops the packets from one host as they arrive at another; with a percentage, that share.</summary>
    public Task DropAsync(int from, int to, int percent = 100) => RunAsync(
        to,
        "nft 'add table inet faults; add chain inet faults in { type filter hook input priority 0; }; add rule inet "
            + $"faults in ip saddr {Address(from)} numgen random mod 100 <= {percent - 1} drop'");

    /// <summary>Drops packets in both directions between a host and each of the others.</summary>
    public async Task CutAsync(int host, IEnumerable<int> others, int percent = 100)
    {
        foreach (int other in others.Where(other => other != host))
        {
            await DropAsync(host, other, percent);
            await DropAsync(other, host, percent);
        }
    }

    public Task HealAsync() => Task.WhenAll(Stores.Append(Client).Select(host => RunAsync(host, "nft flush ruleset")));

    public void Dispose()
    {
        foreach (Process store in _stores.Values)
        {
            store.Kill();
            store.WaitForExit();
            store.Dispose();
        }

        _folder.Dispose();
    }

    private async Task RunAsync(int host, string script)
    {
        int id = host == Client ? Environment.ProcessId : _stores[host].Id;
        using Process shell =
            TestScope.Start(new ProcessStartInfo("nsenter", ["-t", $"{id}", "-n", "sh", "-ec", script]));
        await shell.WaitForExitAsync(TestContext.Current.CancellationToken);
        Assert.True(shell.ExitCode == 0, script);
    }
}
