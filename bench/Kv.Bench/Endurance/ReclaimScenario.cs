using Kv.Client;

namespace Kv.Bench.Endurance;

/// <summary>Deletes nine of ten small tenants by prefix, and follows the sizes of tables and regions.</summary>
internal sealed class ReclaimScenario(EnduranceCluster cluster, EnduranceOptions options, Report report)
{
    private const int TenantRows = 1_000;
    private const int KeepsOneOf = 10;
    private const int WaitSeconds = 120;
    private const int LookSeconds = 10;
    private const double ShareMax = 0.5;

    public async Task RunAsync()
    {
        CancellationToken stop = cluster.Stop;
        Rows[] tenants = [.. Enumerable.Range(0, KeepsOneOf * (int)options.Scaled(20))
            .Select(static tenant => new Rows($"{AgingLoad.Prefix}{tenant:d6}/", 1_000))];
        foreach (Rows tenant in tenants)
        {
            await tenant.PutAsync(cluster.Client, 0, TenantRows, stop);
        }

        (double tables, double regions) = await LookAsync($"{tenants.Length} tenants of 1 MB");
        foreach (Rows tenant in tenants.Where(static (_, number) => number % KeepsOneOf != 0))
        {
            await cluster.Client.DeleteRangeAsync(KvRange.Prefix(tenant.Prefix), stop);
        }

        (double tablesLeft, double regionsLeft) = (tables, regions);
        for (int seconds = LookSeconds; seconds <= Math.Min(WaitSeconds, options.LimitSeconds); seconds += LookSeconds)
        {
            (tablesLeft, regionsLeft) = await LookAsync($"{seconds} s after the deletes");
        }

        report.Figure("tables, after / before", tablesLeft / tables, ShareMax);
        report.Figure("region sizes, after / before", regionsLeft / regions, ShareMax);

        // Only now, since a scan may cause a compaction.
        foreach ((int number, Rows tenant) in tenants.Index())
        {
            int count = number % KeepsOneOf == 0 ? TenantRows : 0;
            tenant.Check(await tenant.ScanAsync(cluster.Client, null, stop), 0, count);
        }
    }

    private async Task<(double Tables, double Regions)> LookAsync(string when)
    {
        await Task.Delay(TimeSpan.FromSeconds(LookSeconds), cluster.Stop);
        double tables = cluster.Stores.Max(StoreMeter.TableMebibytes);
        double regions = (await cluster.Admin.RegionsAsync(cluster.Stop))
            .Where(static region => !region.System).Sum(static region => (double)region.Bytes) / (1 << 20);
        report.Say($"  {when}: tables {tables:F0} MiB, regions {regions:F0} MiB");
        return (tables, regions);
    }
}
