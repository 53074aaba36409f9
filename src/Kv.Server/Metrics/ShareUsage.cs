using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Server.Hosting;
using Kv.Store.Sharing;
using Prometheus;

namespace Kv.Server.Metrics;

/// <summary>Reports who uses how much of what the callers of a store share.</summary>
internal sealed class ShareUsage(PortAdmissions admissions)
{
    /// <summary>Per resource. It bounds the series of the metrics.</summary>
    private const int TenantsMax = 20;

    public IReadOnlyList<ResourceUsage> Describe()
    {
        Tenant[] tenants = [.. admissions.Shares.Tenants.Where(static tenant => !tenant.IsIdle)];
        return [.. admissions.Pools.Select(pool => Describe(pool, tenants))];
    }

    /// <summary>Each rendering has a registry of its own, so that the series of idle users disappear.</summary>
    public Task<string> RenderAsync()
    {
        var registry = new CollectorRegistry();
        MetricFactory metrics = Prometheus.Metrics.WithCustomRegistry(registry);
        Gauge used = metrics.CreateGauge("kv_share_used", "What all callers use of a shared resource.", "resource");
        Gauge limit = metrics.CreateGauge("kv_share_limit", "What one user may use of it while alone.", "resource");
        Counter rejected = metrics.CreateCounter(
            "kv_share_rejected_total", "Requests rejected because a share was used up.", "resource");
        Gauge byUser = metrics.CreateGauge(
            "kv_share_user_used", "What the busiest users use of a shared resource.", "resource", "user");
        foreach (ResourceUsage usage in Describe())
        {
            used.WithLabels(usage.Resource).Set(usage.Used);
            limit.WithLabels(usage.Resource).Set(usage.Limit);
            rejected.WithLabels(usage.Resource).IncTo(usage.Rejected);
            foreach (TenantUsage tenant in usage.Tenants.Where(static tenant => tenant.User.Length > 0))
            {
                byUser.WithLabels(usage.Resource, tenant.User).Set(tenant.Used);
            }
        }

        metrics.CreateCounter("kv_slow_clients_aborted_total", "Stalled calls aborted to free memory for others.")
            .IncTo(admissions.Slow.AbortedCount);
        return MetricsCollector.RenderAsync(registry);
    }

    private static ResourceUsage Describe(FairPool pool, Tenant[] tenants) => new()
    {
        Resource = RequestNames.Of(pool.Resource),
        Used = (ulong)pool.Used,
        Limit = (ulong)pool.Limit,
        Rejected = (ulong)pool.RejectedCount,
        Tenants =
        {
            tenants.Select(tenant => Describe(tenant, pool.Resource))
                .Where(static usage => usage.Used > 0)
                .OrderByDescending(static usage => usage.Used)
                .Take(TenantsMax),
        },
    };

    private static TenantUsage Describe(Tenant tenant, Resource resource) => new()
    {
        User = tenant.IsUser ? tenant.Name : "",
        Connection = tenant.IsUser ? "" : tenant.Name,
        Used = (ulong)tenant.Used(resource),
        Rejected = (ulong)tenant.RejectedCount(resource),
    };
}
