using Kv.Client;

namespace Kv.Bench.Endurance;

/// <summary>Adds a tenant, deletes the oldest by its prefix, and reads both.</summary>
internal sealed class Tenants(IKvClient client, string prefix) : ILane
{
    private const int LiveTenants = 5;
    private const int TenantRows = 300;

    public Task FillAsync(CancellationToken stop) => Task.WhenAll(
        Enumerable.Range(0, LiveTenants).Select(tenant => RowsOf(tenant).PutAsync(client, 0, TenantRows, stop)));

    public async Task StepAsync(long step, CancellationToken stop)
    {
        (Rows leaving, Rows coming) = (RowsOf(step), RowsOf(step + LiveTenants));
        await coming.PutAsync(client, 0, TenantRows, stop);
        await client.DeleteRangeAsync(KvRange.Prefix(leaving.Prefix), stop);
        leaving.Check(await leaving.ScanAsync(client, 1, stop), 0, 0);
        await coming.CheckGetAsync(client, step % TenantRows, stop);
    }

    public async Task VerifyAsync(long steps, CancellationToken stop)
    {
        int count = await client.ScanPrefixAsync(prefix, stop).CountAsync(stop);
        Rows.Require(count == LiveTenants * TenantRows, $"the tenants of {prefix} have {count} rows");
        foreach (Rows rows in Enumerable.Range(0, LiveTenants).Select(tenant => RowsOf(steps + tenant)))
        {
            rows.Check(await rows.ScanAsync(client, null, stop), 0, TenantRows);
        }
    }

    // An odd factor scatters the names without repeating one.
    private Rows RowsOf(long tenant) => new($"{prefix}{unchecked((uint)tenant * 0x9E3779B1):x8}/", 100);
}
