using Kv.Cluster.Tests.Monitoring;
using Kv.Cluster.Tests.Packages;

namespace Kv.Cluster.Tests.Deployment;

[Long]
public sealed class DeployPageTests
{
    [Fact]
    public async Task Guides_OneAfterTheOther_LeaveAMonitoredClusterWithABackup()
    {
        Tools.Require("prometheus", "socat", "systemd-analyze", "dpkg-deb");
        await using Lab lab = await Lab.StartAsync();
        await lab.RunAsync("for n in 1 2 3; do add_machine 10.0.0.$n; done");

        foreach (string step in FirstTenMinutesTests.Blocks("docs/deploy.md", "bash"))
        {
            await lab.RunAsync(step.Replace(
                "eng/dist.sh", $"'{Programs.RepositoryRoot}/eng/dist.sh' --built \"$PWD/artifacts/dist\""));
        }

        await FollowTheOtherGuidesAsync(lab);
        Assert.Contains("hello", await lab.RunAsync("kvctl get greeting"));
        foreach (string job in (string[])["prometheus", "backup"])
        {
            Assert.Contains("lacks the right write", await lab.RunAsync(
                $"kvctl put a b --cert certs/{job}.crt --key certs/{job}.key || true"));
        }

        await lab.RunAsync("""
            query="query=sum(kv_ready and timestamp(kv_ready) > $EPOCHSECONDS)"
            scraped() { curl -s 127.0.0.1:9099/api/v1/query --data-urlencode "$query" | grep '"3"'; }
            shown() {
              curl -s --cacert certs/ca.crt --cert-type P12 --cert certs/viewer.p12: \
                https://10.0.0.2:7402/dashboard/cluster.json | grep -o '"state":"healthy"'
            }
            eventually scraped; eventually shown
            ssh root@10.0.0.1 'rm -r /var/backups/kvstore/kv-* && systemctl start kvbackup'
            ssh root@10.0.0.1 'kvctl backup verify /var/backups/kvstore/kv-*'
            ssh root@10.0.0.3 'dpkg --purge kvstore && test ! -e /opt/kvstore && ls /var/lib/kvstore/*'
            """);
        Assert.Contains("STATUS=serving", await lab.RunAsync("ssh root@10.0.0.2 cat /run/notified"));
        Assert.Contains("log_sync", await lab.RunAsync("tar xf artifacts/dist/*.tar.gz; kvstore/kvctl trace put a b"));
        Assert.Contains("kvstore-debug.zip", await lab.RunAsync("kvstore/kvctl debug bundle"));
    }

    /// <summary>Security, backup and upgrade, without their steps for a new or an empty cluster.</summary>
    private static async Task FollowTheOtherGuidesAsync(Lab lab)
    {
        IEnumerable<string> security = FirstTenMinutesTests.Blocks("docs/security.md", "bash")
            .Where(step => !step.Contains("kvserver ") && !step.Contains("cluster init"));
        await lab.RunAsync($"(DATA=/run/10.0.0.1/var/lib/kvstore\n{string.Concat(security)})");

        string[] backup = [.. File.ReadLines($"{Programs.RepositoryRoot}/docs/backup.md")
            .Where(line => line.StartsWith("kvctl backup", StringComparison.Ordinal))];
        Assert.NotEmpty(backup);
        await lab.RunAsync(string.Join('\n', backup).Replace("/var/backups/kvstore/", ""));

        await lab.RunAsync("""
            kvctl upgrade hold
            for id in 1 2 3; do
              kvctl store can-stop $id --wait
              ssh root@10.0.0.$id 'dpkg -i /var/tmp/kvstore.deb && systemctl restart kvserver'
              eventually curl -fs --cacert certs/ca.crt https://10.0.0.$id:7402/readyz
            done
            kvctl upgrade status
            kvctl upgrade finalize
            """);
    }
}
