using System.Diagnostics;
using System.Globalization;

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

    /// <summary>Runs the commands of docs/backup.md, each after the accident that it is for.</summary>
    [Fact]
    public async Task EveryAccidentOfTheManual_IsUndone_AlsoFromAnEncryptedBucketAlone()
    {
        OptionalTool.Require(File.Exists($"{Tools}/restic"), "restic and rclone are missing: run eng/setup.sh --long");
        await using BackupLab lab = await BackupLab.StartAsync();
        await using BackupLab empty = await BackupLab.StartAsync();
        await lab.PutAsync(["shop/7/a=plain-secret", .. Enumerable.Range(0, 500).Select(static i => $"k{i}={i:d100}")]);
        string page = (await File.ReadAllTextAsync(
                $"{Programs.RepositoryRoot}/docs/backup.md", TestContext.Current.CancellationToken))
            .Replace("/var/backups/kvstore", "b").Replace("2027-01-05T14:07Z", "$mistake");
        string Steps(string title)
        {
            string section = page.Split($"\n## {title}\n")[1].Split("\n## ")[0];
            return string.Concat(section.Split("```bash\n").Skip(1).Select(static block => block.Split("```")[0]));
        }

        await BashAsync(lab.Cluster, lab[""], $$"""
            export AWS_ACCESS_KEY_ID=backup AWS_SECRET_ACCESS_KEY=secret RESTIC_PASSWORD=password HOME=$PWD
            mkdir -p s3/bucket
            rclone serve s3 --addr 127.0.0.1:0 --auth-key backup,secret s3 >rclone.log 2>&1 &
            trap "kill $!" EXIT
            until grep -q 'http://127.0.0.1' rclone.log; do sleep 0.1; done
            export RESTIC_REPOSITORY=s3:$(grep -o 'http://127.0.0.1:[0-9]*' rclone.log)/bucket/kvstore
            restic init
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
            rm -r b saved .cache
            export KVCTL_SEEDS={{empty.Cluster.Seeds[0]}}
            {{Steps("All machines are gone")}}
            if grep -r plain-secret s3; then exit 1; fi
            """);

        Assert.Equal("shop/7/a=plain-secret shop/7/b=newer", await lab.ScanAsync("shop/"));
        Assert.Equal("check/7/a=plain-secret check/7/b=newer", await lab.ScanAsync("check/"));
        Assert.Equal($"{await lab.ScanAsync("k")} {await lab.ScanAsync("shop/")}", await empty.ScanAsync(""));
    }

    /// <summary>Runs commands that have kvctl and kvbackup.sh in their path, and returns their output.</summary>
    internal static async Task<string> BashAsync(TestCluster cluster, string folder, string commands)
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
        start.Environment["KVCTL_SEEDS"] = string.Join(',', cluster.Seeds);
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
