using Kv.Base;
using Kv.Recovery.Backup.Schedule;

namespace Kv.Ctl.Output;

/// <summary>Says why each backup stays or is removed.</summary>
internal static class RetentionReports
{
    public static Report Of(
        IEnumerable<RetentionDecision> local,
        IEnumerable<(RetentionDecision Decision, BucketSnapshot Snapshot)> remote,
        bool isDone)
    {
        var list = new ReportList(
            "backups",
            [
                new("backup", "folder", IsWhole: true), new("snapshot", "snapshot", IsWhole: true),
                new("cluster", "cluster_id", IsWhole: true), new("action", "action", IsWhole: true),
                new("reason", "reason"),
            ]);
        list.Rows.AddRange(local.Select(static decision => RowOf(decision, decision.Point.Name, "")));
        list.Rows.AddRange(
            remote.Select(static pair => RowOf(pair.Decision, pair.Snapshot.Point, pair.Snapshot.ShortId)));
        return new Report().Fact("pruned", "done", Cell.Of(isDone)).List(list);
    }

    private static Cell[] RowOf(RetentionDecision decision, string name, string snapshot)
    {
        var cluster = new ClusterId(decision.Point.ClusterId);
        return
        [
            Cell.Of(name), Cell.OfOrNone(snapshot), cluster.IsNone ? Cell.None : Cell.Of(cluster.ToString()),
            Cell.Of(decision.Stays ? "keep" : "remove"), Cell.Of(decision.Reason),
        ];
    }
}
