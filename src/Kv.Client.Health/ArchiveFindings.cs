using Kv.Protocol.V1;

namespace Kv.Client.Health;

/// <summary>Judges the archive of a cluster's steps, by what its service has recorded.</summary>
internal static class ArchiveFindings
{
    /// <summary>The bound of the alert KvArchiveLags.</summary>
    private static readonly TimeSpan LagMax = TimeSpan.FromMinutes(2);

    /// <param name="status">Null = placement has not responded.</param>
    /// <param name="now">The observer's time.</param>
    public static Finding[] Of(ClusterStatusResponse? status, DateTimeOffset now)
    {
        var archived = DateTimeOffset.FromUnixTimeMilliseconds((long)(status?.ArchivedUnixMs ?? 0));
        return archived == DateTimeOffset.UnixEpoch || now - archived <= LagMax ? [] :
        [
            new Finding(
                Severity.Warning, "archive-lags", $"the archive has recorded no progress after {archived:u}",
                "see the log of 'kvctl archive run'; if you have turned it off, run 'kvctl archive retire'"),
        ];
    }
}
