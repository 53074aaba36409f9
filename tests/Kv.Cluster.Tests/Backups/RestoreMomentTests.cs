using Kv.Ctl.Data;
using Kv.Recovery.Backup;
using Kv.Recovery.Backup.Partial;
using Kv.Recovery.Data;

namespace Kv.Cluster.Tests.Backups;

[Long]
public sealed class RestoreMomentTests
{
    [Fact]
    public async Task Restore_InEachForm_NamesItsMoment_AndNearerOnes()
    {
        await using BackupLab lab = await BackupLab.StartAsync();
        await using BackupLab empty = await BackupLab.StartAsync();
        await lab.PutAsync("a=1");
        await lab.JsonAsync("backup", lab["b/first"]);
        await lab.JsonAsync("backup", lab["b/regions"], "--per-region");
        string between = $"{DateTimeOffset.UtcNow:O}";
        await lab.JsonAsync("backup", lab["b/next"]);
        await lab.JsonAsync("backup", lab["b/last"]);
        await empty.JsonAsync("backup", lab["b/foreign"]);
        string named = $"the restore point is {Point("b/first")}; the newest beside it is {Point("b/last")}";

        Assert.Contains(named, (await empty.RunAsync("restore", lab["b/first"], "--dry-run")).Succeeded().Error);
        Assert.Contains(named, (await empty.RunAsync("restore", lab["b/first"])).Succeeded().Error);
        Assert.Contains(named, (await lab.RunAsync("restore", lab["b/first"], "--missing")).Succeeded().Error);
        (await lab.RunAsync("restore", lab["b/first"], "--replace")).FailedWith(2, named, "--yes");
        Assert.Contains("at its own moment", (await lab.RunAsync("restore", lab["b/regions"], "--missing")).Error);
        Assert.Contains(
            $"the restore point is {Point("b/first")}; {Point("b/regions")}, is nearer, but shows no single moment; "
                + $"the first after --at is {Point("b/next")}",
            (await lab.RunAsync("restore", lab["b"], "--at", between, "--missing")).Succeeded().Error);

        string Point(string name) => $"{lab[name]}, of {BackupLab.Open(lab[name]).Manifest.PointText}";
    }

    [Fact]
    public async Task PartialRestore_NamesItsMomentBeforeItWrites_AndShowsEachPassByItself()
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        await using BackupLab lab = await BackupLab.StartAsync();
        await lab.PutAsync("a/1=1", "a/2=2");
        await lab.JsonAsync("backup", lab["b"]);
        FinishedBackup backup = BackupLab.Open(lab["b"]);
        await using IKvData data = await ClientData.OpenAsync(
            new ConnectionSettings(lab.Cluster.Seeds, TimeSpan.FromMinutes(1)), token);
        using var said = new StringWriter { NewLine = "; " };
        var output = new BackupOutput(said, Assert.Fail, async (title, counters, work) =>
        {
            await work();
            Assert.Equal(counters.PositionMax, counters.Position);
            said.WriteLine($"{title} {counters.Rows}");
        });
        var options = new PartialRestoreOptions
        {
            Prefix = [.. "a/"u8],
            To = [.. "c/"u8],
            Mode = RestoreMode.IntoEmpty,
            Concurrency = 1,
        };
        var writer = new ConditionalWriter(data.Client, TimeProvider.System);

        await new PartialRestoreRunner(data, writer, options, output, TimeProvider.System) { Announcement = "moment" }
            .RunAsync(backup, new RestoredRange(backup, options.Prefix, options.To), writes: true, token);

        Assert.Equal("comparing 2; checking 2; moment; restoring 2; ", said.ToString());
    }
}
