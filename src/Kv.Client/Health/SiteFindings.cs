using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Client.Health;

/// <summary>Judges a cluster's part between two sites. Every command and the dashboard use these rules.</summary>
internal static class SiteFindings
{
    /// <summary>The bound of the alert KvStandbyLags.</summary>
    public static readonly TimeSpan LagMax = TimeSpan.FromMinutes(2);

    /// <summary>Why a promotion would fail, or would give a moment beyond the bound; null = it would not.</summary>
    public static string? WhyUnhealthy(StandbyProgress progress, DateTimeOffset now, TimeSpan lagMax)
    {
        if (progress.Problem.Length > 0)
        {
            return progress.Problem;
        }

        if (progress.ReceivedUnixMs == 0)
        {
            return "the standby's first copy is not finished";
        }

        double oldestMs = now.ToUnixTimeMilliseconds() - lagMax.TotalMilliseconds;
        if (progress.ReceivedUnixMs < oldestMs)
        {
            var received = DateTimeOffset.FromUnixTimeMilliseconds((long)progress.ReceivedUnixMs);
            return $"the standby has recorded no progress after {received:u}, so 'kvctl standby send' or 'apply' has "
                + "stopped; see their logs";
        }

        if (progress.AppliedUnixMs == 0)
        {
            return "the standby's first copy is not applied yet; see the log of 'kvctl standby apply'";
        }

        return progress.AppliedUnixMs + progress.DelayMs < oldestMs
            ? "the standby does not apply what it has received; see the log of 'kvctl standby apply'"
            : null;
    }

    /// <param name="progress">As placement has recorded it; null = the cluster is no standby.</param>
    /// <param name="now">The observer's time.</param>
    public static Finding[] OfStandby(StandbyProgress? progress, DateTimeOffset now) =>
        progress is not null && WhyUnhealthy(progress, now, LagMax) is { } why
            ? [new Finding(Severity.Warning, "standby-unhealthy", why, "kvctl standby status")]
            : [];

    /// <summary>A read-only cluster is no fault, but one whose regions differ is.</summary>
    public static Finding? OfWriteModes(ClusterSurvey survey)
    {
        string?[] reasons =
        [
            .. survey.Regions.Where(static region => !region.Descriptor.IsSystem && region.Reports.Count > 0)
                .Select(static region => region.Reports.Select(peer => peer.WriteMode).MaxBy(mode => mode?.Epoch))
                .Select(WriteModes.WhyReadOnly),
        ];
        int count = reasons.Count(static reason => reason is not null);
        if (count == 0)
        {
            return null;
        }

        return count == reasons.Length
            ? new Finding(Severity.Info, "read-only", reasons[0]!, "")
            : new Finding(
                Severity.Warning,
                "partly-read-only",
                $"{count} of {reasons.Length} regions are read-only",
                "repeat the interrupted command, or run 'kvctl cluster read-only on' or 'off'");
    }
}
