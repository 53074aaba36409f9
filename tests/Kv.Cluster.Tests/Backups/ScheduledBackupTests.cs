using System.Diagnostics;
using System.Globalization;
using Kv.Ctl.Playground;

namespace Kv.Cluster.Tests.Backups;

/// <summary>The script that docs/backup.md has cron and systemd run.</summary>
[Long]
public sealed class ScheduledBackupTests
{
    private static string Tools => $"{Programs.RepositoryRoot}/artifacts/tools/backup/bin";

    [Fact]
    public async Task Script_RunTwice_KeepsTheNewestAndSaysWhen()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(stores: 1, regions: 2);
        using var folder = new TemporaryFolder();
        string backups = folder["backups"];
        string metric = folder["kv_backup.prom"];
        string unfinished = Path.Combine(backups, "kv-20200101T000000Z");
        string foreign = Path.Combine(backups, "kv-20200102T000000Z");
        Directory.CreateSymbolicLink(backups, Directory.CreateDirectory(folder["volume"]).FullName);
        Directory.CreateDirectory(unfinished);
        Directory.CreateDirectory(foreign);
        await File.WriteAllTextAsync(
            Path.Combine(unfinished, "unfinished.json"), "{}", TestContext.Current.CancellationToken);

        await RunAsync(cluster, backups, "1", metric);
        string first = Assert.Single(Directory.GetDirectories(backups), path => path != foreign);
        await Task.Delay(1_100, TestContext.Current.CancellationToken);
        long before = DateTimeOffset.UtcNow.ToUnixTimeSeconds();
        await RunAsync(cluster, backups, "1", metric);

        string second = Assert.Single(Directory.GetDirectories(backups), path => path != foreign);
        Assert.True(string.CompareOrdinal(first, second) < 0);
        Assert.True(File.Exists(Path.Combine(second, "manifest.json")));
        string[] words = (await File.ReadAllTextAsync(metric, TestContext.Current.CancellationToken)).Split();
        Assert.Equal("kv_backup_finished_seconds", words[0]);
        Assert.InRange(long.Parse(words[1]), before, DateTimeOffset.UtcNow.ToUnixTimeSeconds());
    }

    [Fact]
    public async Task Script_ThatFailsAgainAndAgain_LeavesOneUnfinishedBackup_AndTheGoodOne()
    {
        await using BackupLab lab = await BackupLab.StartAsync();

        string left = await BashAsync(lab.Cluster, lab[""], """
            kvbackup.sh b 1 >/dev/null
            mkdir bin
            printf '#!/bin/sh\nmkdir "$2" && touch "$2/unfinished.json"\nexit 1\n' >bin/kvctl
            chmod +x bin/kvctl
            for night in 1 2 3; do
              sleep 1
              if PATH=$PWD/bin:$PATH kvbackup.sh b 1; then exit 1; fi
            done
            find b -name '*.json' -printf '%f\n' | sort
            """);

        Assert.Equal("manifest.json\nunfinished.json\n", left);
    }

    [Fact]
    public async Task Points_AreDifferentialsUntilTheyGrow_AndWaitAfterALongRun()
    {
        await using BackupLab lab = await BackupLab.StartAsync();
        await lab.PutAsync([.. Enumerable.Range(0, 1_000).Select(static i => $"k{i}={i:d100}")]);

        string kinds = await BashAsync(lab.Cluster, lab[""], """
            point() { sleep 1; rm -f b/.next-point; kvbackup.sh --points b >/dev/null; }
            point
            point
            kvctl put large "$(printf '%060000d' 1)" >/dev/null
            point
            point
            echo $((EPOCHSECONDS + 600)) >b/.next-point
            kvbackup.sh --points b | grep -o 'no backup before'
            sleep 1
            kvbackup.sh b 1 >/dev/null
            kvctl backup list b -o plain | cut -f 3
            """);

        Assert.Equal("no backup before\nfull\ndifferential\ndifferential\nfull\nfull\n", kinds);
    }

    [Fact]
    public async Task Points_AreThinnedOut_AndEveryDifferentialKeepsItsBase()
    {
        await using BackupLab lab = await BackupLab.StartAsync();
        DateTime now = DateTime.UtcNow;
        DateTime hour = now.Date.AddHours(now.Hour);
        (DateTime Time, string Suffix, bool Stays)[] points =
        [
            (hour.AddDays(-5), "", false),
            (hour.AddDays(-3), "", true),
            (hour.AddHours(-30), "-diff", false),
            (hour.AddHours(-10), "-diff", true),
            (hour.AddHours(-10).AddMinutes(15), "-diff", false),
            (hour.AddHours(-2), "-diff", true),
            (hour.AddHours(-2).AddMinutes(15), "-diff", true),
        ];
        string FolderOf(DateTime time, string suffix) =>
            lab[$"b/kv-{time.ToString("yyyyMMdd'T'HHmmss'Z'", CultureInfo.InvariantCulture)}{suffix}"];
        foreach ((DateTime time, string suffix, _) in points)
        {
            Directory.CreateDirectory(FolderOf(time, suffix));
            await File.WriteAllTextAsync(
                Path.Combine(FolderOf(time, suffix), "manifest.json"), "{}", TestContext.Current.CancellationToken);
        }

        await BashAsync(lab.Cluster, lab[""], "kvbackup.sh --points b 1");

        Assert.All(points, point => Assert.Equal(point.Stays, Directory.Exists(FolderOf(point.Time, point.Suffix))));
        Assert.Equal(5, Directory.GetDirectories(lab["b"]).Length);
    }

    [Fact]
    public async Task Point_IsUploadedWithItsBase_AndRecordedOnlyAfterThat()
    {
        await using BackupLab lab = await BackupLab.StartAsync();

        string said = await BashAsync(lab.Cluster, lab[""], """
            mkdir bin
            printf '#!/bin/sh\n[ "$1" != backup ] || { echo "$@" >>../uploads; [ -e ../works ]; }\n' >bin/restic
            chmod +x bin/restic
            export PATH=$PWD/bin:$PATH RESTIC_REPOSITORY=somewhere
            recorded() { kvctl cluster status -o json | grep -c '"last_backup_unix_ms": [0-9]' || true; }
            kvctl put a 1 >/dev/null
            if kvbackup.sh --points b >/dev/null; then exit 1; fi
            recorded
            sleep 1
            touch works
            # A wrong clock has postponed the next point by a year.
            echo $((EPOCHSECONDS + 365 * 86400)) >b/.next-point
            kvbackup.sh --points b >/dev/null
            recorded
            tail -n 1 uploads | sed 's/.* -- //; s/[0-9]//g'
            tail -n 1 uploads | grep -cE -- '--tag kvstore --tag [0-9a-f]{16} '
            kvctl delete a >/dev/null
            sleep 1
            rm b/.next-point
            kvbackup.sh --points b | grep -o 'nothing is uploaded'
            """);

        Assert.Equal("0\n1\nkv-TZ-diff kv-TZ\n1\nnothing is uploaded\n", said);
    }

    [Fact]
    public async Task WrongDeleteAndBadData_AreUndoneByTheManual()
    {
        await using BackupLab lab = await BackupLab.StartAsync();
        await lab.PutAsync(["shop/7/a=older", .. Enumerable.Range(0, 500).Select(static i => $"k{i}={i:d100}")]);

        await BashAsync(lab.Cluster, lab[""], $$"""
            kvbackup.sh --points b
            kvctl put shop/7/b newer
            sleep 1; rm b/.next-point
            kvbackup.sh --points b
            ls -d b/*-diff
            mistake=$(date -u +%FT%T.%6NZ)
            kvctl delete-range --prefix shop/ --yes
            {{Steps("I deleted the wrong keys")}}
            [ "$(kvctl get shop/7/b)" = newer ]
            kvctl put shop/7/a bad
            {{Steps("A deployment wrote bad data")}}
            {{Steps("Take backups")}}
            """);

        Assert.Equal("shop/7/a=older shop/7/b=newer", await lab.ScanAsync("shop/"));
        Assert.Equal("check/7/a=older check/7/b=newer", await lab.ScanAsync("check/"));
    }

    [Fact]
    public async Task ClusterWithTlsAndAccessControl_ComesBackFromAnEncryptedBucketAlone()
    {
        OptionalTool.Require(File.Exists($"{Tools}/restic"), "restic and rclone are missing: run eng/setup.sh --long");
        using var folder = new TemporaryFolder();
        IReadOnlyList<int> ports = FreePorts.Choose(3);

        await BashAsync([$"127.0.0.1:{ports[0]}"], folder.Path, $$"""
            deploy() {
              kvctl cert ca; kvctl cert store 127.0.0.1; openssl rand -hex 32 >root.token
              KV_TLS_CA=certs/ca.crt KV_TLS_CERTIFICATE=certs/127.0.0.1.crt KV_TLS_KEY=certs/127.0.0.1.key \
                KV_CLUSTER_FOUNDERS=127.0.0.1:{{ports[1]}} KV_CLUSTER_ADMINTOKENFILE=root.token \
                '{{Programs.KvServer}}' --data data --listen-client 127.0.0.1:{{ports[0]}} \
                --listen-peer 127.0.0.1:{{ports[1]}} --listen-http 127.0.0.1:{{ports[2]}} &>store.log &
              store=$!
              until kvctl get a &>/dev/null || [ $? = 3 ]; do kill -0 $store; sleep 0.2; done
            }
            contents() { kvctl export - 2>/dev/null; kvctl role list -o plain; kvctl user list -o plain | cut -f 1,2; }
            export AWS_ACCESS_KEY_ID=backup AWS_SECRET_ACCESS_KEY=secret RESTIC_PASSWORD=password HOME=$PWD/machine
            export KVCTL_CA=certs/ca.crt KVCTL_TOKEN_FILE=root.token
            mkdir -p s3/bucket machine
            rclone serve s3 --addr 127.0.0.1:0 --auth-key backup,secret s3 &>rclone.log &
            until grep -q 'http://127.0.0.1' rclone.log; do sleep 0.1; done
            export RESTIC_REPOSITORY=s3:$(grep -o 'http://127.0.0.1:[0-9]*' rclone.log)/bucket/kvstore
            restic init

            cd machine; deploy
            seq 500 | sed 's/.*/{"key":"k&","value":"plain-secret-&"}/' | kvctl import -
            kvctl role grant shop write --prefix shop/
            kvctl user add cart --role shop
            kvctl user add backup --role backup >backup.token
            KVCTL_TOKEN_FILE=backup.token kvbackup.sh --points b
            kvctl put shop/1 plain-secret-newer
            sleep 1; rm b/.next-point
            KVCTL_TOKEN_FILE=backup.token kvbackup.sh --points b
            ls -d b/*-diff
            kvctl cluster status -o table | grep 'last verified backup.*[0-9]'
            before=$(contents)
            grep -q plain-secret-newer <<<"$before"
            kill -KILL $store; wait $store || true
            cd ..; rm -r machine

            mkdir machine; cd machine; deploy
            {{Steps("All machines are gone")}}
            diff <(echo "$before") <(contents)
            if grep -r plain-secret ../s3 || env -u KVCTL_TOKEN_FILE kvctl get shop/1; then exit 1; fi
            """);
    }

    /// <summary>Runs commands that have kvctl and kvbackup.sh in their path, and returns their output.</summary>
    internal static Task<string> BashAsync(TestCluster cluster, string folder, string commands) =>
        BashAsync(cluster.Seeds, folder, commands);

    /// <summary>The commands of one section of docs/backup.md.</summary>
    private static string Steps(string title)
    {
        string page = File.ReadAllText($"{Programs.RepositoryRoot}/docs/backup.md")
            .Replace("/var/backups/kvstore", "b").Replace("2027-01-05T14:07Z", "$mistake");
        string section = page.Split($"\n## {title}\n")[1].Split("\n## ")[0];
        return string.Concat(section.Split("```bash\n").Skip(1).Select(static block => block.Split("```")[0]));
    }

    private static async Task<string> BashAsync(IReadOnlyList<string> seeds, string folder, string commands)
    {
        ProcessStartInfo start = OwnSession.Of("/bin/bash", ["-euo", "pipefail", "-c", commands]);
        start.WorkingDirectory = folder;
        start.RedirectStandardError = true;
        start.RedirectStandardOutput = true;
        start.Environment["PATH"] = string.Join(
            ':',
            Path.GetDirectoryName(Programs.KvCtl),
            $"{Programs.RepositoryRoot}/config/backup",
            Tools,
            start.Environment["PATH"]);
        start.Environment["KVCTL_SEEDS"] = string.Join(',', seeds);
        start.Environment["KVBACKUP_OPTIONS"] = "--rate 100 --concurrency 2";
        start.Environment.Remove("RESTIC_REPOSITORY");
        using Process process = TestScope.Start(start);
        Task<string> output = process.StandardOutput.ReadToEndAsync(TestContext.Current.CancellationToken);
        string error = await process.StandardError.ReadToEndAsync(TestContext.Current.CancellationToken);
        await KvctlProcess.WaitAsync(process);
        Assert.True(process.ExitCode == 0, $"{error}{await output}");
        return await output;
    }

    private static Task<string> RunAsync(TestCluster cluster, params string[] args) =>
        BashAsync(cluster, "/", $"kvbackup.sh '{string.Join("' '", args)}'");
}
