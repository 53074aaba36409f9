using System.Diagnostics;
using k8s;
using k8s.Models;
using Kv.Client;
using Kv.Cluster.Tests.Monitoring;

namespace Kv.Cluster.Tests.Standby;

/// <summary>The shipped units and manifest, between two clusters that have a CA and users of their own.</summary>
[Long]
public sealed class StandbyServiceTests : IAsyncLifetime
{
    private readonly TemporaryFolder _folder = new();
    private readonly Dictionary<string, TestCluster> _sites = [];
    private readonly List<Process> _services = [];

    private string PrimaryOptions => $"--primary {_sites["primary"].Seeds[0]} --primary-ca {_folder["primary/ca.crt"]} "
        + $"--primary-token-file {_folder["primary/token"]}";

    public async ValueTask InitializeAsync()
    {
        await StartAsync("primary");
        await StartAsync("standby");
        await SaveTokenAsync("primary", "user add standby --role backup");
        await RunAsync("standby", "role grant follower write --all");
        await SaveTokenAsync("standby", "user add standby --role follower --role monitor");
        await RunAsync("standby", $"standby init {PrimaryOptions}");
    }

    public async ValueTask DisposeAsync()
    {
        _services.ForEach(service => service.Kill(entireProcessTree: true));
        foreach (TestCluster site in _sites.Values)
        {
            await site.DisposeAsync();
        }

        _folder.Dispose();
    }

    [Fact]
    public async Task Units_Follow_ThroughARotationOfBothTokens()
    {
        Tools.Require("systemd-analyze");
        foreach (string path in Directory.GetFiles($"{Programs.RepositoryRoot}/config/standby"))
        {
            string unit = (await File.ReadAllTextAsync(path)).Replace("/opt/kvstore/kvctl", Programs.KvCtl);
            await File.WriteAllTextAsync(_folder[Path.GetFileName(path)], unit);
            string findings = await Tools.RunAsync(
                "bash", "-c", "systemd-analyze verify --man=no $0 2>&1", _folder[Path.GetFileName(path)]);
            Assert.DoesNotContain("kvstandby", findings);
            Start(new ProcessStartInfo("bash", ["-c", $"exec {unit.Split("ExecStart=")[1].Split('\n')[0]}"])
            {
                Environment =
                {
                    ["KVCTL_CA"] = _folder["standby/ca.crt"],
                    ["KVCTL_TOKEN_FILE"] = _folder["standby/token"],
                    ["SEND_OPTIONS"] = PrimaryOptions,
                },
            });
        }

        await WaitForCopyAsync("before");
        foreach (string site in _sites.Keys)
        {
            await SaveTokenAsync(site, "user token standby");
            await RunAsync(site, "user revoke standby --old-tokens");
        }

        await WaitForCopyAsync("after");
        Assert.DoesNotContain(_services, service => service.HasExited);
    }

    [Fact]
    public async Task Manifest_Follows()
    {
        string manifest = (await File.ReadAllTextAsync($"{Programs.RepositoryRoot}/config/kubernetes/standby.yaml"))
            .Replace("/etc/kvstore", _folder.Path)
            .Replace("--primary=kvstore.$(NAMESPACE).svc:7400", $"--primary={_sites["primary"].Seeds[0]}");
        foreach (V1Deployment deployment in KubernetesYaml.LoadAllFromString(manifest))
        {
            V1Container container = deployment.Spec.Template.Spec.Containers.Single();
            var start = new ProcessStartInfo("/bin/sh", [.. container.Command.Skip(1), .. container.Args ?? []])
            {
                Environment = { ["PATH"] = Path.GetDirectoryName(Programs.KvCtl), ["HOME"] = _folder.Path },
            };
            container.Env.ToList().ForEach(variable => start.Environment[variable.Name] = variable.Value);
            Start(start);
        }

        await WaitForCopyAsync("copied");
    }

    private void Start(ProcessStartInfo service)
    {
        service.Environment["KVCTL_SEEDS"] = _sites["standby"].Seeds[0];
        _services.Add(TestScope.Start(service));
    }

    private async Task WaitForCopyAsync(string value)
    {
        await RunAsync("primary", $"put key {value}");
        await Wait.UntilAsync(async () => (await RunAsync("standby", "scan --prefix key --any-site")).Contains(value)
            ? null
            : $"the standby lacks '{value}'");
    }

    private async Task StartAsync(string site)
    {
        foreach (string[] kind in (string[][])[["ca"], ["store", "127.0.0.1"]])
        {
            (await KvctlProcess.RunAsync(["127.0.0.1:1"], ["cert", .. kind, "--dir", _folder[site]])).Succeeded();
        }

        string store = _folder[$"{site}/127.0.0.1"];
        var tls = new KvTlsOptions { CaFile = _folder[$"{site}/ca.crt"] };
        TestCluster cluster = _sites[site] =
            TestCluster.Prepare(1, "--tls-ca", tls.CaFile, "--tls-cert", $"{store}.crt", "--tls-key", $"{store}.key");
        cluster.Cluster.Tls = tls;
        await cluster.FoundAsync(regions: 2);
        KvctlResult admin = await Kvctl.RunAsync(
            cluster.Seeds, "user", "add", "ann", "--role", "admin", "-o", "plain", "--ca", tls.CaFile);
        await File.WriteAllTextAsync(_folder[$"{site}/admin"], admin.Succeeded().Output);
        await RunAsync(site, "access mode on");
    }

    private async Task SaveTokenAsync(string site, string command)
    {
        await File.WriteAllTextAsync(_folder["new"], await RunAsync(site, $"{command} -o plain"));
        File.Move(_folder["new"], _folder[$"{site}/token"], overwrite: true);
    }

    private async Task<string> RunAsync(string site, string command) => (await Kvctl.RunAsync(
        _sites[site].Seeds,
        [.. command.Split(' '), "--ca", _folder[$"{site}/ca.crt"], "--token-file", _folder[$"{site}/admin"]]))
        .Succeeded().Output;
}
