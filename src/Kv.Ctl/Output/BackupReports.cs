using Kv.Base;
using Kv.Recovery.Backup;
using Kv.Recovery.Backup.Partial;
using Kv.Recovery.Text;

namespace Kv.Ctl.Output;

/// <summary>Reports on backups.</summary>
internal static class BackupReports
{
    public static Report Checkup(FinishedBackup backup, CheckupResult checkup)
    {
        (IReadOnlyList<DamagedBackupException> damage, BackupContents contents) = checkup;
        return Describe(new Report().Fact("whole", "whole", Cell.Of(damage.Count == 0)), backup.Folder, backup.Manifest)
            .FactNotPlain("needs limits.keyBytesMax", "key_bytes_max", Cell.Id((ulong)contents.KeyBytesMax))
            .FactNotPlain("needs limits.valueBytesMax", "value_bytes_max", Cell.Id((ulong)contents.ValueBytesMax))
            .List(Damage(damage));
    }

    public static ReportList Damage(IEnumerable<DamagedBackupException> damage)
    {
        var list = new ReportList("damage", [new("damaged", "file"), new("what", "reason")]) { IsText = true };
        list.Rows.AddRange(damage.Select(static one => (Cell[])[Cell.Of(one.File), Cell.Of(one.Reason)]));
        return list;
    }

    /// <summary>For people it is rounded up, so that it selects this point when it is given to --at.</summary>
    public static Cell PointOf(ulong unixMs) => Cell.Time(unixMs) with { Table = Cell.Time(unixMs + 1_000).Table };

    public static Report List(IReadOnlyList<CatalogEntry> entries)
    {
        bool isOneCluster =
            entries.Select(static one => one.Manifest?.ClusterId).Where(id => id > 0).Distinct().Count() < 2;
        var list = new ReportList(
            "backups",
            [
                new("directory", "folder", IsWhole: true), new("time", "unix_ms", IsWhole: true), new("kind", "kind"),
                new("keys", "keys", IsNumber: true), new("on disk", "file_bytes", IsNumber: true),
                new("base", "base"), new("cluster", "cluster_id", IsDetail: isOneCluster), new("fault", "fault"),
            ]);
        foreach (CatalogEntry entry in entries)
        {
            (string folder, BackupManifest? manifest, string? fault) = entry;
            fault ??= entry.IsMarkedCorrupt ? "a scheduled run has found it to be corrupt" : null;
            Cell[] facts = manifest is null ? [.. Enumerable.Repeat(Cell.None, list.Columns.Count - 2)] :
            [
                TimeOf(manifest), Cell.Of(manifest.Kind),
                Cell.Of((ulong)manifest.RowCount), Cell.Bytes((ulong)manifest.FileBytes),
                Cell.OfOrNone(Path.GetFileName(manifest.Base?.Path.TrimEnd('/') ?? "")),
                ClusterOf(manifest),
            ];
            list.Rows.Add([Cell.Of(Path.GetFileName(folder)), .. facts, Cell.OfOrNone(fault ?? "")]);
        }

        return new Report().List(list);
    }

    public static Report Partial(FinishedBackup backup, RestorePlan plan, ConditionalWriter writer, bool isDone)
    {
        var conflicts = new ReportList("conflicts", [new("written by another client", "key")])
        {
            IsHiddenWhenEmpty = true,
        };
        foreach (byte[] key in writer.Conflicts.Order(KeyOrder.Instance))
        {
            conflicts.Rows.Add([Cell.Key(key)]);
        }

        // Not in plain output, whose rows are the conflicts.
        var locks = new ReportList("skipped_locks", [new("skipped as a lock", "key", IsPlain: false)])
        {
            IsHiddenWhenEmpty = true,
        };
        locks.Rows.AddRange(plan.SkippedLocks.Select(static key => (Cell[])[Cell.Key(key)]));
        return new Report()
            .Fact("restored", "done", Cell.Of(isDone))
            .Fact("directory", "folder", Cell.Of(backup.Folder))
            .Fact("from", "unix_ms", TimeOf(backup.Manifest))
            .Fact("keys to add", "add", Cell.Of((ulong)plan.Count(ValueStep.Add)))
            .Fact("keys to change", "change", Cell.Of((ulong)plan.Count(ValueStep.Change)))
            .Fact("keys to delete", "delete", Cell.Of((ulong)plan.Count(ValueStep.Delete)))
            .Fact("sequences to raise", "sequences", Cell.Of((ulong)plan.SequenceCount))
            .Fact("keys that differ, and stay", "kept", Cell.Of((ulong)plan.Count(ValueStep.Keep)))
            .Fact("locks, skipped", "leased", Cell.Of((ulong)plan.Count(ValueStep.SkipLeased)))
            .Fact("keys that have expired", "expired", Cell.Of((ulong)plan.ExpiredCount))
            .Fact("conflicts, skipped", "conflict_count", Cell.Of((ulong)writer.ConflictCount))
            .List(conflicts)
            .List(locks);
    }

    /// <summary>Adds what the backup is of.</summary>
    public static Report Describe(Report report, string folder, BackupManifest manifest)
    {
        report
            .Fact("folder", "folder", Cell.Of(folder))
            .Fact("cluster", "cluster_id", ClusterOf(manifest))
            .Fact("from", "unix_ms", TimeOf(manifest))
            .Fact("of one moment", "one_moment", Cell.Of(manifest.IsOneMoment))
            .Fact("regions", "region_count", Cell.Of((ulong)manifest.Regions.Count))
            .Fact("keys", "keys", Cell.Of((ulong)manifest.RowCount))
            .Fact("key and value bytes", "bytes", Cell.Bytes((ulong)manifest.Bytes));
        if (manifest.Base is { } full)
        {
            long changed = manifest.Regions.Sum(static region => region.RowCount);
            report
                .Fact("base", "base", Cell.Of(full.Path))
                .Fact("keys that differ from it", "changed_keys", Cell.Of((ulong)changed))
                .Fact("on disk", "file_bytes", Cell.Bytes((ulong)manifest.FileBytes));
        }

        return report;
    }

    /// <summary>Rounded up in every form, so that it selects this backup when it is given to --at.</summary>
    public static Cell TimeOf(BackupManifest manifest) =>
        Cell.Time((ulong)TimeText.RoundUpToMs(manifest.Date).ToUnixTimeMilliseconds()) with
        {
            Table = manifest.PointText,
        };

    private static Cell ClusterOf(BackupManifest manifest) =>
        manifest.ClusterId == 0 ? Cell.None : Cell.Of(new ClusterId(manifest.ClusterId).ToString());
}
