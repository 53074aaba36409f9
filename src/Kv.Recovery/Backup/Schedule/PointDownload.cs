using Kv.Engine.Files;
using Kv.Os;
using Kv.Recovery.Archive;
using Kv.Recovery.Text;

namespace Kv.Recovery.Backup.Schedule;

/// <summary>Fetches one restore point, with its base, from a bucket into an empty directory.</summary>
internal sealed class PointDownload(Bucket bucket, PointDirectory directory, PointChoice choice, BackupOutput output)
{
    public const string Place = "restic's repository";

    public async Task<(FinishedBackup Backup, BucketSnapshot Snapshot)> RunAsync(
        DateTimeOffset at, ulong? clusterId, CancellationToken cancellationToken)
    {
        RequireEmpty(directory.Folder);
        Dictionary<PointCandidate, BucketSnapshot> snapshots = await ReadPointsAsync(cancellationToken);
        while (true)
        {
            PointCandidate chosen = await choice.ChooseAsync([.. snapshots.Keys], at, clusterId);
            BucketSnapshot snapshot = snapshots[chosen];
            directory.Create();
            await bucket.DownloadAsync(snapshot, directory.Folder, cancellationToken);
            string[] folders = [.. snapshot.Folders.Select(directory.PathOf)];
            if (WhyIncomplete(folders) is not { } reason)
            {
                var backup = FinishedBackup.Open(new ReadOnlyFileSystem(), directory.PathOf(snapshot.Point));
                output.Note(RestoreMoment.Describe(backup));
                NoteNext(snapshots, chosen.ClusterId, at);
                if (await TryDownloadStepsAsync(backup.Manifest, cancellationToken))
                {
                    IEnumerable<KeyValuePair<PointCandidate, BucketSnapshot>> earlier = snapshots
                        .Where(one => one.Key.ClusterId == chosen.ClusterId && one.Key.Time < chosen.Time);
                    await DownloadBaseOfStepsAsync(backup.Manifest, earlier, at, cancellationToken);
                }

                return (backup, snapshot);
            }

            clusterId = chosen.ClusterId;
            snapshots.Remove(chosen);
            if (!snapshots.Keys.Any(point => point.ClusterId == clusterId && point.Time <= at))
            {
                throw RecoveryException.Corrupt($"{chosen.Name} is incomplete, and there is no older one: {reason}");
            }

            output.Warn($"{chosen.Name} is nearer, but is skipped because it is incomplete: {reason}");
            foreach (string folder in folders.Where(Directory.Exists))
            {
                Directory.Delete(folder, recursive: true);
            }
        }
    }

    private async Task<bool> TryDownloadStepsAsync(BackupManifest point, CancellationToken cancellationToken)
    {
        if (await bucket.ReadStepsAsync(point.ClusterId, cancellationToken) is not [.., var steps]
            || steps.UploadTime <= point.Time)
        {
            return false;
        }

        await bucket.DownloadAsync(steps, directory.Folder, cancellationToken);
        new ArchiveDirectory(new BackupFileSystem(), new ReadOnlyFileSystem(), directory.Folder).WriteHeads();
        output.Note(
            $"the archived steps of snapshot {steps.ShortId} are downloaded too; 'kvctl backup list "
                + $"{directory.Folder} --spans' shows the moments that can be restored");
        return true;
    }

    /// <summary>A point from a time without steps is no base of later ones, which then need an earlier point.</summary>
    private async Task DownloadBaseOfStepsAsync(
        BackupManifest point, IEnumerable<KeyValuePair<PointCandidate, BucketSnapshot>> earlier, DateTimeOffset at,
        CancellationToken cancellationToken)
    {
        var steps = ArchiveDirectory.ForReading(directory.Folder);
        using var archive = StepArchive.Open(steps, steps.ReadBackups());
        StepChain? chain =
            archive.Chains.LastOrDefault(one => one.ClusterId == point.ClusterId && one.Steps[0].Time <= at);
        ArchivedStep? wanted = chain?.Steps.Last(step => step.Time <= at);
        if (chain is null || wanted!.RegionTime <= point.RegionTime || chain.BaseOf(wanted.Number) is not null)
        {
            return;
        }

        foreach ((PointCandidate candidate, BucketSnapshot snapshot) in
            earlier.Where(one => one.Key.Time >= chain.Steps[0].Time).OrderByDescending(static one => one.Key.Time))
        {
            chain.Place(snapshot.Point, await bucket.ReadManifestAsync(snapshot, cancellationToken));
            if (chain.BaseOf(wanted.Number) is not null)
            {
                await bucket.DownloadAsync(snapshot, directory.Folder, cancellationToken);
                output.Note($"the steps continue the earlier point of {candidate.Name}, which is downloaded too");
                return;
            }
        }
    }

    /// <summary>Restic saves a snapshot even if it cannot read some files. Null = all files are there.</summary>
    private static string? WhyIncomplete(string[] folders)
    {
        if (Array.Find(folders, static one => !File.Exists(Path.Combine(one, BackupFormat.ManifestName))) is { } bare)
        {
            return $"{Path.GetFileName(bare)} has no {BackupFormat.ManifestName}";
        }

        try
        {
            Array.ForEach(folders, static one => FinishedBackup.Open(new ReadOnlyFileSystem(), one).RequireFiles());
            return null;
        }
        catch (DamagedBackupException e)
        {
            return e.Message;
        }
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

    /// <summary>A point that was uploaded after the wanted time may still show a moment before it.</summary>
    private void NoteNext(Dictionary<PointCandidate, BucketSnapshot> snapshots, ulong clusterId, DateTimeOffset at)
    {
        PointCandidate? next = snapshots.Keys.Where(point => point.ClusterId == clusterId && point.Time > at)
            .MinBy(static point => point.Time);
        if (next is not null)
        {
            string begun = TimeText.Format(PointName.TimeOf(snapshots[next].Point)!.Value);
            output.Note(
                $"the next restore point is {next.Name}, begun at {begun}; to download it, give --at "
                    + $"\"{TimeText.Format(next.Time)}\"");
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
