using Kv.Engine.Files;
using Kv.Recovery.Text;

namespace Kv.Recovery.Backup;

/// <summary>Names the moment that a restore gives, and the nearer backups that its user may prefer.</summary>
internal static class RestoreMoment
{
    public static string Describe(FinishedBackup backup)
    {
        BackupManifest manifest = backup.Manifest;
        if (manifest.ReplayedPoint is not null)
        {
            return $"the moment is {manifest.PointText}, from {backup.Folder} and the archived steps after it";
        }

        return manifest.IsOneMoment
            ? $"the restore point is {backup.Folder}, of {manifest.PointText}"
            : $"{backup.Folder} shows each region at its own moment, from {TimeText.Format(manifest.Time)} to "
                + manifest.PointText;
    }

    /// <summary>For a backup that the user has named.</summary>
    public static string DescribeNamed(IFileSystem files, FinishedBackup backup)
    {
        // The keys that were saved before a range delete are in no later backup.
        CatalogEntry? newest = backup.Manifest.Range is not null
            ? null
            : ReadLater(files, Path.GetFullPath(Path.Combine(backup.Folder, "..")), backup.Manifest)
                .LastOrDefault(static entry => entry.IsUsablePoint);
        return newest is null ? Describe(backup) : $"{Describe(backup)}; the newest beside it is {NameOf(newest)}";
    }

    /// <summary>For the moment that was chosen in a directory by a time.</summary>
    /// <param name="files">The file system.</param>
    /// <param name="backup">The moment.</param>
    /// <param name="parent">The directory with the backups.</param>
    /// <param name="at">The time.</param>
    /// <param name="nextStep">The time of the first restorable step after it; null = there is none.</param>
    public static string DescribeChosen(
        IFileSystem files, FinishedBackup backup, string parent, DateTimeOffset at, DateTimeOffset? nextStep)
    {
        CatalogEntry[] later = ReadLater(files, parent, backup.Manifest);
        string text = Describe(backup);
        if (later.LastOrDefault(entry => !entry.Manifest!.IsRestorePoint && entry.Manifest.Date <= at) is { } skipped)
        {
            string why = skipped.Manifest!.Range is null ? "shows no single moment" : "holds only a range of keys";
            text += $"; {NameOf(skipped)}, is nearer, but {why}";
        }

        CatalogEntry? next = later.FirstOrDefault(entry => entry.IsUsablePoint && entry.Manifest!.Date > at);
        if (nextStep is { } time && !(next?.Manifest!.Date < time))
        {
            return $"{text}; the next moment is {TimeText.FormatExact(time)}";
        }

        return next is null ? text : $"{text}; the first after --at is {NameOf(next)}";
    }

    private static string NameOf(CatalogEntry entry) => $"{entry.Folder}, of {entry.Manifest!.PointText}";

    /// <summary>The later backups of the cluster or of its successor as the primary, the oldest first.</summary>
    private static CatalogEntry[] ReadLater(IFileSystem files, string parent, BackupManifest restored)
    {
        try
        {
            CatalogEntry[] later =
            [
                .. BackupCatalog.Read(files, parent)
                    .Where(entry => entry.Manifest is { } one && one.PointTime > restored.PointTime && Continues(one)),
            ];

            // The backups of a former primary may go on, with its old term.
            return [.. later.Where(entry => !later.Any(other => Outdates(other.Manifest!, entry.Manifest!)))];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A restore needs no access to the directory around its backup.
            return [];
        }

        bool Continues(BackupManifest one) => one.ClusterId == restored.ClusterId
            || (one.Term > restored.Term && one.Partners.Contains(restored.ClusterId));

        // A term that is too low for the other's date comes from a promotion before that date.
        static bool Outdates(BackupManifest one, BackupManifest other) => one.Term > other.Term
            && (one.PointTime < other.PointTime || one.Term < RaisedRevisions.LowestTermAt(other.Date));
    }
}
