using Kv.Base;
using Kv.Recovery.Text;

namespace Kv.Recovery.Backup;

/// <summary>A restore point in a directory or in a bucket.</summary>
/// <param name="Name">Its directory, or the id of its snapshot.</param>
/// <param name="ClusterId">The cluster that it is of.</param>
/// <param name="Time">It holds no write that was made after this time.</param>
/// <param name="CountKeysAsync">Counts its keys, by which a person recognizes a cluster.</param>
internal sealed record PointCandidate(
    string Name, ulong ClusterId, DateTimeOffset Time, Func<Task<long>> CountKeysAsync)
{
    /// <summary>Orders the points of one cluster. It may be more reliable than their times.</summary>
    public DateTimeOffset Order { get; init; } = Time;

    /// <inheritdoc cref="BackupManifest.Term"/>
    public ulong Term { get; init; }

    /// <inheritdoc cref="BackupManifest.Partners"/>
    public IReadOnlyList<ulong> Partners { get; init; } = [];
}

/// <summary>Chooses the restore point to restore or to download.</summary>
/// <param name="place">Where the points are, for messages.</param>
/// <param name="now">By this machine's clock.</param>
/// <param name="warn">Receives what the user should know of the choice.</param>
/// <param name="ask">Has the user choose one of some lines, and returns its index; null = nobody has chosen.</param>
internal sealed class PointChoice(
    string place, DateTimeOffset now, Action<string> warn, Func<IReadOnlyList<string>, int?> ask)
{
    /// <summary>The newest point of one cluster up to a time.</summary>
    /// <param name="points">At least one.</param>
    /// <param name="time">The latest moment that is wanted.</param>
    /// <param name="clusterId">Null = the only cluster, or the one that the user chooses.</param>
    public async Task<PointCandidate> ChooseAsync(
        IReadOnlyList<PointCandidate> points, DateTimeOffset time, ulong? clusterId)
    {
        PointCandidate[] own = await ChooseClusterAsync(points, clusterId);
        PointCandidate chosen = NewestOf(own.Where(point => point.Time <= time)) ?? throw RecoveryException.Failure(
            $"{place} holds no restore point up to {time.ToUniversalTime():u} of cluster "
                + $"{new ClusterId(own[0].ClusterId)}; the oldest is of {TimeText.Format(own[0].Time)}"
                + (points.FirstOrDefault(point => point.Time <= time) is { } other
                    ? $"; --cluster {new ClusterId(other.ClusterId)} has one"
                    : ""));
        if (FutureDates.Describe([.. own.Select(static point => (point.Name, point.Time))], now) is { } future)
        {
            warn($"{future}; such a point is chosen only if there is no other");
        }

        return chosen;
    }

    /// <param name="points">The oldest first.</param>
    private PointCandidate? NewestOf(IEnumerable<PointCandidate> points) =>
        points.LastOrDefault(point => !FutureDates.IsFuture(point.Time, now)) ?? points.LastOrDefault();

    /// <summary>The points of one cluster, the oldest first.</summary>
    private async Task<PointCandidate[]> ChooseClusterAsync(IReadOnlyList<PointCandidate> points, ulong? clusterId)
    {
        PointCandidate[][] clusters =
        [
            .. points.OrderBy(static point => point.Order).GroupBy(static point => point.ClusterId)
                .Select(static cluster => cluster.ToArray()),
        ];
        if (Array.FindAll(clusters, cluster => clusterId is null || cluster[0].ClusterId == clusterId) is [var only])
        {
            return only;
        }

        var lines = new List<string>();
        foreach (PointCandidate[] cluster in clusters)
        {
            lines.Add(await DescribeAsync(cluster));
        }

        if (clusterId is { } wanted)
        {
            throw RecoveryException.Failure(
                $"{place} holds no restore point of cluster {new ClusterId(wanted)}, but of "
                    + string.Join("; ", lines));
        }

        return ask(lines) is { } index
            ? clusters[index]
            : throw RecoveryException.Failure(
                $"{place} holds backups of several clusters: {string.Join("; ", lines)}; choose one with --cluster");
    }

    private async Task<string> DescribeAsync(PointCandidate[] cluster)
    {
        PointCandidate newest = NewestOf(cluster)!;
        string keys = QuantityText.Of(await newest.CountKeysAsync(), "key", "keys");
        return $"{new ClusterId(newest.ClusterId)} ({QuantityText.Of(cluster.Length, "point", "points")}, the newest "
            + $"of {TimeText.Format(newest.Time)} with {keys})";
    }
}
