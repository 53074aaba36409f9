using System.Diagnostics;

namespace Kv.Cluster.Tests.Backups;

/// <summary>The script that docs/backup.md has cron and systemd run.</summary>
[Long]
public sealed class ScheduledBackupTests
{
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

    private static async Task RunAsync(TestCluster cluster, params string[] args)
    {
        ProcessStartInfo start = OwnSession.Of(
            "/bin/bash", [Path.Combine(Programs.RepositoryRoot, "config/backup/kvbackup.sh"), .. args]);
        start.RedirectStandardError = true;
        start.RedirectStandardOutput = true;
        start.Environment["PATH"] = $"{Path.GetDirectoryName(Programs.KvCtl)}:{start.Environment["PATH"]}";
        start.Environment["KVCTL_SEEDS"] = string.Join(',', cluster.Seeds);
        start.Environment["KVBACKUP_OPTIONS"] = "--rate 100 --concurrency 2";
        using Process process = TestScope.Start(start);
        Task<string> output = process.StandardOutput.ReadToEndAsync(TestContext.Current.CancellationToken);
        string error = await process.StandardError.ReadToEndAsync(TestContext.Current.CancellationToken);
        await KvctlProcess.WaitAsync(process);
        Assert.True(process.ExitCode == 0, $"{error}{await output}");
    }
}
