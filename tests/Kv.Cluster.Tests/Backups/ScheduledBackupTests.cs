using System.Diagnostics;
using Kv.Client;
using Kv.Ctl.Playground;

namespace Kv.Cluster.Tests.Backups;

/// <summary>The schedule of docs/operate/backup.md, mostly through the script that cron and systemd run.</summary>
[Long]
public sealed class ScheduledBackupTests
{
    /// <summary>Its paths are relative, as people type them.</summary>
    internal const string UseBucket = """
        export RESTIC_REPOSITORY=bucket RESTIC_PASSWORD_FILE=password RESTIC_CACHE_DIR=cache
        umask 077
        echo secret >password
        point() { rm -f "$1/.next-point"; kvbackup.sh --points "$@" >/dev/null; }
        """;

    internal static string Tools => $"{Programs.RepositoryRoot}/artifacts/tools/backup/bin";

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
            kvctl put large "$(printf '%0100000d' 1)" >/dev/null
            for night in 1 2 3; do
              if (trap '' XFSZ; ulimit -f 50; DOTNET_EnableWriteXorExecute=0 kvbackup.sh b 1); then exit 1; fi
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
    public async Task CorruptBase_IsMarkedAndReplaced_AndAManualRunKeepsTheTimersNumber()
    {
        await using BackupLab lab = await BackupLab.StartAsync();
        await lab.PutAsync([.. Enumerable.Range(0, 100).Select(static i => $"k{i}={i:d100}")]);

        string said = await BashAsync(lab.Cluster, lab[""], """
            kvbackup.sh --points b 30 >/dev/null
            rows=$(ls -S b/*/*.rows | sed -n 1p)
            printf x | dd of="$rows" bs=1 seek=999 conv=notrunc status=none
            kvbackup.sh --points b 30 &>/dev/null || echo $?
            kvctl backup list b | grep -c 'found it to be corrupt'
            kvbackup.sh --points b 30 >/dev/null
            kvbackup.sh b >/dev/null
            kvctl backup list b | cut -f 3
            cat b/.keep
            """);

        Assert.Equal("6\n1\nfull\nfull\nfull\n30\n", said);
    }

    [Fact]
    public async Task RunByRoot_DoesNotStopTheTimersUser_WhoIsToldOfItsBackup()
    {
        OptionalTool.Require(Environment.IsPrivilegedProcess, "another user needs root");
        await using BackupLab lab = await BackupLab.StartAsync();

        string said = await BashAsync(lab.Cluster, lab[""], """
            # The user may not reach the clone.
            cp -rL "$(dirname "$(command -v kvctl)")" bin
            chmod -R a+rX .
            install -d -o nobody b
            (umask 077; kvbackup.sh --points b >/dev/null)
            timer() { setpriv --reuid nobody --regid nogroup --clear-groups bin/kvctl "$@" 2>&1; }
            timer backup rotate b --points | grep -c 'no permission to read'
            timer restore b --at latest --missing --dry-run | grep -c 'no permission to read'
            """);

        Assert.Equal("1\n1\n", said);
    }

    [Fact]
    public async Task Point_IsRecordedAfterItsUpload_AlsoIfTheBucketCannotBePruned()
    {
        RequireRestic();
        await using BackupLab lab = await BackupLab.StartAsync();
        await lab.PutAsync([.. Enumerable.Range(0, 100).Select(static i => $"k{i}={i:d100}")]);

        string said = await BashAsync(lab.Cluster, lab[""], $$"""
            {{UseBucket}}
            recorded() { kvctl cluster status -o json | grep -c '"last_backup_unix_ms": [0-9]' || true; }
            if kvbackup.sh --points b 7 metric &>log; then exit 1; fi
            grep -o 'is good, but not uploaded' log
            recorded
            test ! -e metric

            restic init >/dev/null
            mkfifo input
            exec 8<>input
            restic backup --stdin <input 8>&- &>/dev/null &
            until [ -n "$(ls bucket/locks)" ]; do sleep 0.1; done
            # A wrong clock has postponed the next point by a year.
            echo $((EPOCHSECONDS + 365 * 86400)) >b/.next-point
            kvbackup.sh --points b 7 metric &>log 8>&-
            grep -o 'removing older snapshots is left to the next run' log
            test -e b/.prune-is-due
            recorded
            stat -c %a metric
            echo done >&8; exec 8>&-; wait

            point b
            test ! -e b/.prune-is-due
            restic snapshots --json --tag kvstore | grep -c '"parent"'
            kvctl backup download d -o plain | grep -o 'kv-.*-diff' | tr -d 0-9
            (unset RESTIC_REPOSITORY; kvctl backup rotate b --if-older-than 1h) | grep -o 'has recorded a backup'
            if kvctl backup rotate b --if-older-than 1ms >out 2>log; then exit 1; fi
            grep done out
            grep -q 'only on this machine' log
            kvctl delete-range --all --yes >/dev/null
            point b 2>&1 | grep -o 'nothing is uploaded'
            """);

        Assert.Equal(
            [
                "is good, but not uploaded", "0", "removing older snapshots is left to the next run", "1", "644", "1",
                "kv-TZ-diff", "has recorded a backup", "done\ttrue", "nothing is uploaded", "",
            ],
            said.Split('\n'));
    }

    [Fact]
    public async Task SuccessorOfALostCluster_RemovesNoneOfItsPoints_AndTheDownloadAsksWhich()
    {
        RequireRestic();
        await using BackupLab lost = await BackupLab.StartAsync();
        await using BackupLab successor = await BackupLab.StartAsync();
        await lost.PutAsync("a=1", "b=2");
        await successor.PutAsync("greeting=hello");
        await BashAsync(lost.Cluster, lost[""], $"{UseBucket}\nrestic init; point b");

        string said = await BashAsync(successor.Cluster, lost[""], $$"""
            {{UseBucket}}
            id=$(kvctl backup list b -o plain | cut -f 7)
            point b 1
            if kvctl backup download d 2>log; then exit 1; fi
            grep -oP 'with \d+ keys?' log
            script -qec 'kvctl backup download d' /dev/null <<<1 >/dev/null
            kvctl delete greeting >/dev/null
            kvctl restore d --at latest >/dev/null
            kvctl restore b --at latest --cluster "$id" --missing | grep ^add
            kvctl backup prune b --dry-run | grep -c 'of another cluster'
            kvctl backup prune b --remove-cluster "$id" --yes | grep -c 'is to be removed'
            kvctl backup prune b --dry-run | grep -c keep
            """);

        Assert.Equal("with 2 keys\nwith 1 key\nadd\t0\n2\n2\n2\n", said);
        Assert.Equal("a=1 b=2", await successor.ScanAsync(""));
    }

    [Fact]
    public async Task PointsOfTheLastRelease_AreBasesAndAreContinued_AndItRestoresANewFullBackup()
    {
        RequireRestic();
        string release = Path.GetDirectoryName(Releases.Release.KvCtl)!;
        await using BackupLab lab = await BackupLab.StartAsync();
        await using BackupLab target = await BackupLab.StartAsync();
        await using BackupLab rolledBack = await BackupLab.StartAsync();
        await lab.PutAsync([.. Enumerable.Range(0, 1_000).Select(static i => $"k{i}={i:d100}")]);
        await lab.Client.PutIfAbsentAsync("paid", "1", new PutOptions { TimeToLive = TimeSpan.FromDays(1) });

        await BashAsync(lab.Cluster, lab[""], $$"""
            {{UseBucket}}
            export RESTIC_REPOSITORY=$PWD/bucket RESTIC_PASSWORD_FILE=$PWD/password RESTIC_CACHE_DIR=$PWD/cache
            restic init
            PATH='{{release}}':$PATH kvctl backup rotate b --points
            old=$(ls -d b/kv-*)
            kvctl delete paid
            kvctl restore "$old" --missing
            kvctl put k1 newer
            point b
            kvctl backup list b -o plain | grep "differential.*${old#b/}"
            restic snapshots --json | grep '"parent"'
            kvctl backup download d
            kvctl restore d --at latest --seeds {{target.Cluster.Seeds[0]}}
            kvctl backup full
            '{{release}}/kvctl' restore full --seeds {{rolledBack.Cluster.Seeds[0]}}
            """);

        Assert.Equal("paid=1", await target.ScanAsync("paid"));
        Assert.Equal(await lab.ScanAsync(""), await target.ScanAsync(""));
        Assert.Equal(await lab.ScanAsync(""), await rolledBack.ScanAsync(""));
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
            {{Steps("Scheduled backups")}}
            """);

        Assert.Equal("shop/7/a=older shop/7/b=newer", await lab.ScanAsync("shop/"));
        Assert.Equal("check/7/a=older check/7/b=newer", await lab.ScanAsync("check/"));
    }

    [Fact]
    public async Task ClusterWithTlsAndAccessControl_ComesBackFromAnEncryptedBucketAlone()
    {
        RequireRestic();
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

    internal static void RequireRestic() =>
        OptionalTool.Require(File.Exists($"{Tools}/restic"), "restic and rclone are missing: run eng/setup.sh --long");

    /// <summary>The blocks of commands in one section of docs/operate/backup.md, without its subsections.</summary>
    internal static string[] Blocks(string title)
    {
        string page = File.ReadAllText($"{Programs.RepositoryRoot}/docs/operate/backup.md")
            .Replace("/var/backups/kvstore", "b").Replace("2027-01-05T14:07Z", "$mistake");
        string section = page.Split($"# {title}\n")[1].Split("\n#")[0];
        return [.. section.Split("```bash\n").Skip(1).Select(static block => block.Split("```")[0])];
    }

    private static string Steps(string title) => string.Concat(Blocks(title));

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
