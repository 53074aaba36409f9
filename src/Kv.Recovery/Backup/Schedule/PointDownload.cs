using Kv.Engine.Files;
using Kv.Os;

namespace Kv.Ctl.Backup.Schedule;

/// <summary>Fetches one restore point, with its base, from a bucket into an empty directory.</summary>
internal sealed class PointDownload(Bucket bucket, PointDirectory directory, PointChoice choice)
{
    public const string Place = "restic's repository";

    public async Task<(FinishedBackup Backup, BucketSnapshot Snapshot)> RunAsync(
        DateTimeOffset at, ulong? clusterId, CancellationToken cancellationToken)
    {
        RequireEmpty(directory.Folder);
        Dictionary<PointCandidate, BucketSnapshot> snapshots = await ReadPointsAsync(cancellationToken);
        BucketSnapshot snapshot = snapshots[await choice.ChooseAsync([.. snapshots.Keys], at, clusterId)];
        directory.Create();
        await bucket.DownloadAsync(snapshot, directory.Folder, cancellationToken);
        return (FinishedBackup.Open(new ReadOnlyFileSystem(), directory.PathOf(snapshot.Point)), snapshot);
    }

    private static void RequireEmpty(string folder)
    {
        // Beside other backups, --at could choose one of those.
        if (File.Exists(folder) || (Directory.Exists(folder) && Directory.EnumerateFileSystemEntries(folder)
            .Any(static path => !CommonFiles.IsSystemEntry(Path.GetFileName(path)))))
        {
            throw RecoveryException.Failure($"{folder} is not empty; name another directory, or empty it");
        }
    }

    private async Task<Dictionary<PointCandidate, BucketSnapshot>> ReadPointsAsync(CancellationToken cancellationToken)
    {
        var snapshots = new Dictionary<PointCandidate, BucketSnapshot>();
        IReadOnlyList<BucketSnapshot> all = await bucket.ReadAsync(cancellationToken);
        foreach (BucketSnapshot snapshot in all.Where(static one => one.HasPoint))
        {
            // A point's name is from before its view, and its upload from after it, unless a clock was wrong.
            DateTimeOffset time = new[] { snapshot.UploadTime, PointName.TimeOf(snapshot.Point)!.Value }.Max();
            var candidate = new PointCandidate(
                $"snapshot {snapshot.ShortId}", snapshot.ClusterId, time,
                async () => (await bucket.ReadManifestAsync(snapshot, cancellationToken)).RowCount);
            snapshots.Add(candidate, snapshot);
        }

        if (snapshots.Count == 0)
        {
            throw RecoveryException.Failure($"{Place} holds no restore point; 'restic snapshots' lists what it holds");
        }

        return snapshots;
    }
}
