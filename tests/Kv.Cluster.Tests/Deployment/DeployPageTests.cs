using Kv.Cluster.Tests.Monitoring;
using Kv.Cluster.Tests.Packages;

namespace Kv.Cluster.Tests.Deployment;

[Long]
public sealed class DeployPageTests
{
    [Fact]
    public async Task Page_WordForWord_GivesAMonitoredClusterWithABackup()
    {
        Tools.Require("prometheus", "socat", "systemd-analyze", "dpkg-deb");
        await using Lab lab = await Lab.StartAsync();
        await lab.RunAsync("for n in 1 2 3; do add_machine 10.0.0.$n; done");

        foreach (string step in FirstTenMinutesTests.Blocks("docs/deploy.md", "bash"))
        {
            await lab.RunAsync(step.Replace(
                "eng/dist.sh", $"'{Programs.RepositoryRoot}/eng/dist.sh' --built \"$PWD/artifacts/dist\""));
        }

        Assert.Contains("hello", await lab.RunAsync("kvctl get greeting"));
        foreach (string job in (string[])["prometheus", "backup"])
        {
            Assert.Contains($"user {job} lacks the right write", await lab.RunAsync(
                $"kvctl put a b --cert certs/{job}.crt --key certs/{job}.key || true"));
        }

        await lab.RunAsync("""
            scraped() { curl -s 127.0.0.1:9099/api/v1/query -d 'query=sum(kv_ready)' | grep '"3"'; }
            shown() {
              curl -s --cacert certs/ca.crt --cert-type P12 --cert certs/admin.p12: \
                https://10.0.0.2:7402/dashboard/cluster.json | grep -o '"state":"healthy"'
            }
            eventually scraped; eventually shown
            ssh root@10.0.0.1 'kvctl backup verify /var/backups/kvstore/kv-*'
            ssh root@10.0.0.3 'dpkg --purge kvstore && test ! -e /opt/kvstore && ls /var/lib/kvstore/*'
            """);
        Assert.Contains("STATUS=serving", await lab.RunAsync("ssh root@10.0.0.2 cat /run/notified"));
        Assert.Contains("log_sync", await lab.RunAsync("tar xf artifacts/dist/*.tar.gz; kvstore/kvctl trace put a b"));
        Assert.Contains("kvstore-debug.zip", await lab.RunAsync("kvstore/kvctl debug bundle"));
    }
}
