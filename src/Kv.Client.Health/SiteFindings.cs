using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Client.Health;

/// <summary>Judges a cluster's part between two sites. Every command and the dashboard use these rules.</summary>
internal static class SiteFindings
{
    public const string PartlyReadOnly = "partly-read-only";

    /// <summary>The bound of the alert KvStandbyLags.</summary>
    public static readonly TimeSpan LagMax = TimeSpan.FromMinutes(2);

    /// <summary>The bound of the alert KvReadOnly.</summary>
    private static readonly TimeSpan MaintenanceMax = TimeSpan.FromHours(1);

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

    /// <summary>A drill's copy is no fault, but it has stopped following the primary.</summary>
    public static Finding? OfDetachedCopy(ClusterSurvey survey)
    {
        if (!NewestReports(survey).Any(static region => WriteModes.IsDetached(region.WriteMode)))
        {
            return null;
        }

        return new Finding(
            Severity.Info, "detached-copy", "the cluster is a detached copy, and does not follow its primary",
            "after the drill, make it a standby again with 'kvctl standby init --replace --discard-newer'");
    }

    /// <summary>Neither a standby nor maintenance is a fault, unless that has been forgotten.</summary>
    public static Finding? OfWriteModes(ClusterSurvey survey)
    {
        UnsafePeer[] regions = NewestReports(survey);
        int count = regions.Count(static region => WriteModes.WhyReadOnly(region.WriteMode) is not null);
        if (count == 0)
        {
            return null;
        }

        if (count < regions.Length)
        {
            return new Finding(
                Severity.Warning, PartlyReadOnly, $"{count} of {regions.Length} regions are read-only",
                "repeat the interrupted command, or run 'kvctl cluster read-only on' or 'off'");
        }

        string reason = WriteModes.WhyReadOnly(regions[0].WriteMode)!;
        bool isForgotten = regions.Max(static region => region.WriteModeMs) > MaintenanceMax.TotalMilliseconds;
        return regions[0].WriteMode.Kind switch
        {
            WriteModeKind.Demoted => new Finding(
                Severity.Warning, "former-primary", reason,
                "if that cluster was promoted, make this one its standby with 'kvctl standby init --replace "
                    + "--save-lost FILE'; otherwise 'kvctl standby status' there says how to finish or undo the "
                    + "switchover"),
            WriteModeKind.Maintenance when isForgotten => new Finding(
                Severity.Warning, "read-only", reason, "that has lasted for over an hour: kvctl cluster read-only off"),
            _ => new Finding(Severity.Info, "read-only", reason, ""),
        };
    }

    /// <summary>For each data region, the report of the replica with the newest write mode.</summary>
    private static UnsafePeer[] NewestReports(ClusterSurvey survey) =>
    [
        .. survey.Regions.Where(static region => !region.Descriptor.IsSystem && region.Reports.Count > 0)
            .Select(static region => region.Reports.MaxBy(peer => (peer.WriteMode?.Epoch, peer.WriteModeMs))!),
    ];
}
