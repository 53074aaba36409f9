using Kv.Cluster.Tests.Backups;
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

        await DeployAsync(lab);
        await lab.RunAsync("kvctl put greeting hello");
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
            ssh root@10.0.0.1 systemctl enable --now kvarchive &
            archived() { kvctl cluster status -o json | grep '"archive_lag_ms": [0-9]'; }
            eventually archived
            eventually ssh root@10.0.0.1 'kvctl archive feed /var/backups/kvstore >/dev/null'
            ssh root@10.0.0.3 'dpkg --purge kvstore && test ! -e /opt/kvstore && ls /var/lib/kvstore/*'
            """);
        Assert.Contains("STATUS=serving", await lab.RunAsync("ssh root@10.0.0.2 cat /run/notified"));
        Assert.Contains("log_sync", await lab.RunAsync("tar xf artifacts/dist/*.tar.gz; kvstore/kvctl trace put a b"));
        Assert.Contains("kvstore-debug.zip", await lab.RunAsync("kvstore/kvctl debug bundle"));
    }

    [Fact]
    public async Task AllMachinesAreGone_AndTheManualBringsTheDataBackOverSftp()
    {
        Tools.Require("prometheus", "socat", "systemd-analyze", "dpkg-deb", "ssh-keygen");
        ScheduledBackupTests.RequireRestic();
        string[] offSite = ScheduledBackupTests.Blocks("Off-site copies");
        string useBucket = $$"""
            install '{{ScheduledBackupTests.Tools}}/restic' /run/10.0.0.1/usr/local/bin
            printf '%s\n' RESTIC_REPOSITORY=sftp://backup@10.0.0.4:2022/kvstore RESTIC_CACHE_DIR=/tmp/restic \
              RESTIC_PASSWORD_FILE=/etc/kvstore/restic-password >>/run/10.0.0.1/etc/default/kvbackup
            serve() {
              nsenter --net=/run/netns/10.0.0.4 '{{ScheduledBackupTests.Tools}}/rclone' serve sftp /run/sftp \
                --addr 10.0.0.4:2022 --cache-dir /run/rclone --config /dev/null "$@" &>>rclone.log &
              server=$!
              eventually ssh-keyscan -p 2022 10.0.0.4
            }
            serve --user nobody --pass unused
            ssh root@10.0.0.1 bash -e <<'END'
            {{offSite[0]}}{{offSite[1]}}
            END
            kill $server; wait $server || true
            serve --authorized-keys /run/10.0.0.1/var/lib/kvbackup/.ssh/id_ed25519.pub
            """;
        await using Lab lab = await Lab.StartAsync();
        await lab.RunAsync("mkdir /run/sftp; for n in 1 2 3; do add_machine 10.0.0.$n; done");
        await DeployAsync(lab);
        await lab.RunAsync($$"""
            {{useBucket}}
            ssh root@10.0.0.1 bash -e <<'END'
            {{offSite[2]}}
            END
            kvctl put shop/1 paid
            ssh root@10.0.0.1 'rm /var/backups/kvstore/.next-point && systemctl start kvbackup'
            [ "$(ssh root@10.0.0.1 stat -c %a /etc/default/kvbackup /etc/kvstore/restic-password | xargs)" = '640 600' ]
            cp /run/10.0.0.1/etc/kvstore/restic-password /run/password

            kill -KILL $server $(cat /run/10.0.0.[123]/run/main.pid)
            for n in 1 2 3; do
              umount --lazy /run/10.0.0.$n
              mv /run/10.0.0.$n{,.changes,.scratch} "$(mktemp -d -p /run)"
              add_machine 10.0.0.$n
            done
            rm -r certs
            """);

        await DeployAsync(lab);
        await lab.RunAsync($$"""
            {{useBucket}}
            cat /run/password >/run/10.0.0.1/etc/kvstore/restic-password
            ssh root@10.0.0.1 'rm /var/backups/kvstore/.next-point && systemctl start kvbackup'
            export RESTIC_REPOSITORY=/run/sftp/kvstore RESTIC_PASSWORD_FILE=/run/password RESTIC_CACHE_DIR=/run/cache
            PATH=$PATH:'{{ScheduledBackupTests.Tools}}'
            {{string.Concat(ScheduledBackupTests.Blocks("All machines are gone"))}}
            """);

        Assert.Equal("shop/1\tpaid", await lab.RunAsync("kvctl scan -o plain"));
    }

    [Fact]
    public async Task StandbyUnits_WithThePackagedSettings_CopyBetweenTwoSuchClusters()
    {
        Tools.Require("socat", "systemd-analyze", "dpkg-deb");
        await using Lab lab = await Lab.StartAsync();
        string deploy = string.Concat(Steps().Take(4));
        await lab.RunAsync($"""
            for n in 1 2 3 4 5 6; do add_machine 10.0.0.$n; done
            echo '# from an earlier release' >/run/10.0.0.2/etc/default/kvstandby
            {deploy}
            grep earlier /run/10.0.0.2/etc/default/kvstandby
            kvctl cert client standby
            kvctl user add standby --certificate standby --role backup
            kvctl put greeting hello
            mv certs primary
            {deploy.Replace("10.0.0.1", "10.0.0.4").Replace("10.0.0.2", "10.0.0.5").Replace("10.0.0.3", "10.0.0.6")}
            """);

        await lab.RunAsync("""
            kvctl cert client standby
            kvctl role grant follower write --all
            kvctl user add standby --certificate standby --role follower --role monitor
            kvctl standby init --primary 10.0.0.1:7400 --primary-ca primary/ca.crt \
              --primary-cert primary/admin.crt --primary-key primary/admin.key
            for host in 10.0.0.1 10.0.0.4; do
              ssh root@$host mkdir /etc/kvstore/{primary,standby}
              scp primary/{ca.crt,standby.*} root@$host:/etc/kvstore/primary
              scp certs/{ca.crt,standby.*} root@$host:/etc/kvstore/standby
              sed -i "s/^#\([A-Z]\)/\1/; s/=10.0.1.1.*/=$KVCTL_SEEDS/" /run/$host/etc/default/kvstandby
              ssh root@$host "$(grep -o 'chown .*' /run/$host/etc/default/kvstandby)"
            done
            ssh root@10.0.0.1 systemctl enable --now kvstandby-send &
            ssh root@10.0.0.4 systemctl enable --now kvstandby-apply &
            eventually kvctl get greeting --any-site 2>/dev/null
            """);
    }

    private static IEnumerable<string> Steps() => FirstTenMinutesTests.Blocks("docs/operate/deploy.md", "bash").Select(
        step => step.Replace(
            "eng/dist.sh", $"'{Programs.RepositoryRoot}/eng/dist.sh' --built \"$PWD/artifacts/dist\""));

    private static async Task DeployAsync(Lab lab)
    {
        foreach (string step in Steps())
        {
            await lab.RunAsync(step);
        }
    }

    /// <summary>Security, backup and upgrade, without their steps for a new or an empty cluster.</summary>
    private static async Task FollowTheOtherGuidesAsync(Lab lab)
    {
        IEnumerable<string> security = FirstTenMinutesTests.Blocks("docs/operate/security.md", "bash")
            .Where(step => !step.Contains("kvserver ") && !step.Contains("cluster init"));
        await lab.RunAsync($"(DATA=/run/10.0.0.1/var/lib/kvstore\n{string.Concat(security)})");

        string[] backup = [.. File.ReadLines($"{Programs.RepositoryRoot}/docs/operate/backup.md")
            .Where(line => line.StartsWith("kvctl backup", StringComparison.Ordinal))];
        Assert.NotEmpty(backup);
        await lab.RunAsync(string.Join('\n', backup).Replace("/var/backups/kvstore", "backups"));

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
