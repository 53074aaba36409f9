using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Client.Health;

/// <summary>A quota that rejects writes does what it was set for, so the cluster stays healthy.</summary>
internal static class QuotaFindings
{
    private const string Next = "delete keys below the prefix, or raise the quota with 'kvctl quota set'";

    public static IEnumerable<Finding> Of(ClusterStatusResponse? status) =>
        (status?.Quotas ?? []).Where(QuotaRules.IsNear).Select(static quota => QuotaRules.IsReached(quota)
            ? new Finding(Severity.Info, "quota-reached", $"{QuotaRules.Describe(quota)}: writes are rejected", Next)
            : new Finding(Severity.Info, "quota-near", QuotaRules.Describe(quota), Next));
}
