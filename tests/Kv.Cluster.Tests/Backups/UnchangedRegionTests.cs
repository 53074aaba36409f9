using System.Diagnostics;
using System.Text.Json;
using Kv.Client;

namespace Kv.Cluster.Tests.Backups;

/// <summary>A differential reads only the regions that have changed.</summary>
public sealed class UnchangedRegionTests(ITestOutputHelper output)
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Long]
    public async Task Differential_AfterViewsWatchesSplitsAndRestarts_ReadsWhatMayHaveChanged()
    {
        await using BackupLab lab = await BackupLab.StartAsync(regions: 4);
        await lab.PutAsync([.. Enumerable.Range(0, 100).Select(static i => $"{i}={i:d100}"), "a=1", "z=1"]);
        Assert.Equal(4, await RotateAsync());
        await lab.JsonAsync("backup", lab["other"]);
        await lab.Client.WatchAsync(KvRange.All, null, Token).FirstAsync(Token);
        Assert.Equal(0, await RotateAsync());

        await lab.JsonAsync("region", "split", "--key", "m");
        Assert.Equal(2, await RotateAsync());
        await lab.Cluster.KillAsync(0);
        lab.Cluster.Start(0);
        await lab.Cluster.WaitReadyAsync();
        Assert.Equal(5, await RotateAsync());
        Assert.Equal(0, await RotateAsync());

        await lab.PutAsync("z=2");
        Assert.Equal(1, await RotateAsync());
        Assert.Equal(1, await RotateAsync());
        await lab.JsonAsync("backup", lab["control"]);
        Assert.Equal(
            await BackupLab.RowsOfAsync(lab["control"]),
            await BackupLab.RowsOfAsync(Directory.GetDirectories(lab["b"]).Order(StringComparer.Ordinal).Last()));

        async Task<int> RotateAsync()
        {
            Directory.CreateDirectory(lab["b"]);
            File.Delete(lab["b/.next-point"]);
            JsonElement taken = await lab.JsonAsync("backup", "rotate", lab["b"], "--points");
            return taken.GetProperty("regions_read").GetInt32();
        }
    }

    [Fact]
    [Soak]
    public async Task Differential_OfFewRegions_TakesAFifthOfTheTime_AndRestoresEqual()
    {
        const int Regions = 200;
        const int ValueBytes = 1_000;
        int rows = TestVariables.Number("KV_TEST_BACKUP_MB", 1_024) * 1_024 / Regions * 1_024 / ValueBytes;
        await using BackupLab lab = await BackupLab.StartAsync(Regions);
        var random = new Random(1);
        for (int region = 0; region < Regions; region++)
        {
            await WriteAsync(region, rows);
        }

        await TimeAsync("backup", lab["base"]);
        for (int region = 0; region < Regions; region += Regions / 10)
        {
            await WriteAsync(region, rows / 10);
        }

        var ratios = new List<double>();
        for (int run = 0; run < 3; run++)
        {
            double full = await TimeAsync("backup", lab[$"full{run}"]);
            double differential = await TimeAsync("backup", lab[$"differential{run}"], "--base", lab["base"]);
            output.WriteLine($"full {full:0.00} s, differential {differential:0.00} s");
            ratios.Add(differential / full);
        }

        await using BackupLab target = await BackupLab.StartAsync();
        await target.JsonAsync("restore", lab["differential0"]);
        JsonElement plan = await target.JsonAsync("restore", lab["full0"], "--replace", "--dry-run");
        Assert.All(["add", "change", "delete"], name => Assert.Equal(0, plan.GetProperty(name).GetInt32()));
        Assert.InRange(ratios.Order().ElementAt(1), 0, 0.2);

        async Task WriteAsync(int region, int count)
        {
            var batch = new WriteBatch();
            byte[] value = new byte[ValueBytes];
            for (int row = 0; row < count; row++)
            {
                random.NextBytes(value);
                batch.Put(new[] { (byte)(region * 256 / Regions), (byte)(row >> 8), (byte)row }, value);
            }

            await lab.Client.BatchAsync(batch, Token);
        }

        async Task<double> TimeAsync(params string[] args)
        {
            long begun = Stopwatch.GetTimestamp();
            (await KvctlProcess.RunAsync(lab.Cluster.Seeds, [.. args, "--rate", "0"])).Succeeded();
            return Stopwatch.GetElapsedTime(begun).TotalSeconds;
        }
    }
}
