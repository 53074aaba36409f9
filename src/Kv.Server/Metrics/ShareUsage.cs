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

    /// <summary>Callers with series of their own.</summary>
    private const int CallersMax = 50;

    public CallerRates Rates() => admissions.Shares.Traffic.Rates();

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
        AddTraffic(metrics);
        return MetricsCollector.RenderAsync(registry);
    }

    /// <summary>The callers that are busiest now, and then those that have been.</summary>
    private void AddTraffic(MetricFactory metrics)
    {
        HashSet<(string, string)> busy =
            [.. Rates().Busiest.Take(CallersMax / 2).Select(static rate => (rate.User, rate.Address))];
        Traffic[] callers =
        [
            .. admissions.Shares.Traffic.All
                .OrderByDescending(one => (busy.Contains((one.User, one.Address)), one.Totals.Requests))
                .Take(CallersMax),
        ];
        Add("kv_caller_requests_total", "Requests of the busiest callers.", static one => one.Requests);
        Add("kv_caller_request_bytes_total", "Bytes that the busiest callers sent.", static one => one.RequestBytes);
        Add("kv_caller_response_bytes_total", "Bytes sent to the busiest callers.", static one => one.ResponseBytes);
        Add("kv_caller_rejections_total", "Rejected requests of the busiest callers.", static one => one.Rejections);

        void Add(string name, string help, Func<TrafficTotals, long> value)
        {
            Counter counter = metrics.CreateCounter(name, help, "user", "address");
            Array.ForEach(callers, one => counter.WithLabels(one.User, one.Address).IncTo(value(one.Totals)));
        }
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
