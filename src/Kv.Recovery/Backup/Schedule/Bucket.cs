using System.Text;
using Kv.Base;
using Kv.Recovery.Archive;

namespace Kv.Recovery.Backup.Schedule;

/// <summary>The restore points in a repository of restic.</summary>
internal sealed class Bucket(Restic restic, TimeProvider clock)
{
    /// <summary>Keeps the command line far below the system's limit.</summary>
    private const int ForgottenAtOnceMax = 1_000;

    /// <summary>A removal needs the repository alone, so earlier snapshots of steps are removed together.</summary>
    private const int StepSnapshotsMax = 12;

    private static readonly TimeSpan LockPatience = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan LockRetry = TimeSpan.FromSeconds(10);

    /// <summary>Reads take no lock, so they work with read-only credentials and beside a dead machine's lock.</summary>
    public async Task<IReadOnlyList<BucketSnapshot>> ReadAsync(CancellationToken cancellationToken) =>
        BucketSnapshot.ParseAll(
            await RunAsync(["snapshots", "--no-lock", "--json", "--tag", BucketSnapshot.Tag], cancellationToken));

    /// <param name="folder">The directory with the backups.</param>
    /// <param name="point">The name of the point.</param>
    /// <param name="baseName">The name of its base; null = it is a full backup.</param>
    /// <param name="clusterId">The cluster that it is of.</param>
    /// <param name="cancellationToken">Ends the upload.</param>
    public async Task UploadAsync(
        string folder, string point, string? baseName, ulong clusterId, CancellationToken cancellationToken)
    {
        // A run that was killed leaves a lock, which restic removes only when its owner is gone.
        await RunAsync(["unlock", "--quiet"], cancellationToken);
        List<string> arguments =
            ["backup", "--quiet", "--tag", BucketSnapshot.Tag, "--tag", new ClusterId(clusterId).ToString()];
        if (baseName is not null && await FindParentAsync(baseName, clusterId, cancellationToken) is { } parent)
        {
            // Restic then skips the files of the base, which never change. On network shares their inodes do.
            arguments.AddRange(["--parent", parent.Id, "--ignore-inode"]);
        }

        string[] names = baseName is null ? [point] : [point, baseName];
        try
        {
            await RunLockingAsync([.. arguments, "--", .. names], folder, cancellationToken);
        }
        catch (RecoveryException e) when (e.InnerException is ResticException { Status: ResticException.Incomplete })
        {
            // Retention could keep this snapshot in place of a whole one.
            IEnumerable<BucketSnapshot> incomplete = (await ReadAsync(cancellationToken))
                .Where(snapshot => snapshot.ClusterId == clusterId && snapshot.Point == point);
            await ForgetAsync(incomplete.Select(static snapshot => snapshot.ToStoredPoint()), cancellationToken);
            throw;
        }
    }

    /// <summary>The snapshots of a cluster's archived steps, the oldest first. Each has all that were kept.</summary>
    public async Task<BucketSnapshot[]> ReadStepsAsync(ulong clusterId, CancellationToken cancellationToken)
    {
        string tags = $"{BucketSnapshot.StepsTag},{new ClusterId(clusterId)}";
        string json = await RunAsync(["snapshots", "--no-lock", "--json", "--tag", tags], cancellationToken);
        return [.. BucketSnapshot.ParseAll(json).OrderBy(static snapshot => snapshot.UploadTime)];
    }

    /// <summary>
    /// Uploads the steps in a directory of backups, and removes the earlier snapshots of that archive.
    /// </summary>
    /// <param name="folder">The directory with the backups.</param>
    /// <param name="clusterId">Of the newest step.</param>
    /// <param name="archive">The archive's id.</param>
    /// <param name="keepEarlierFor">Tells after the upload how old an earlier snapshot has to be to go.</param>
    /// <param name="cancellationToken">Ends the upload.</param>
    public async Task UploadStepsAsync(
        string folder, ulong clusterId, uint archive, Func<TimeSpan> keepEarlierFor,
        CancellationToken cancellationToken)
    {
        string own = $"archive-{archive:x8}";
        BucketSnapshot[] earlier = Array.FindAll(
            await ReadStepsAsync(clusterId, cancellationToken), snapshot => snapshot.Tags.Contains(own));
        await RunAsync(["unlock", "--quiet"], cancellationToken);

        // A head could name a step that is newer than the upload.
        await RunLockingAsync(
            [
                "backup", "--quiet", "--tag", $"{BucketSnapshot.StepsTag},{new ClusterId(clusterId)},{own}",
                .. earlier.TakeLast(1).SelectMany(static parent => (string[])["--parent", parent.Id, "--ignore-inode"]),
                "--exclude", $"*{BackupFormat.PartSuffix}", "--exclude", $"*{TimelineHead.Suffix}", "--exclude", "LOCK",
                "--", StepFormat.FolderName,
            ],
            folder,
            cancellationToken);
        TimeSpan kept = keepEarlierFor();
        BucketSnapshot[] needless =
            Array.FindAll(earlier, one => one.HasOnlyTagsOfSteps && clock.GetUtcNow() - one.UploadTime >= kept);
        if (needless.Length >= StepSnapshotsMax)
        {
            await ForgetAsync(needless.Select(static one => one.ToStoredPoint()), cancellationToken);
        }
    }

    public async Task ForgetAsync(IEnumerable<StoredPoint> points, CancellationToken cancellationToken)
    {
        foreach (string[] ids in points.Select(static point => point.Name).Chunk(ForgottenAtOnceMax))
        {
            await RunLockingAsync(["forget", "--quiet", .. ids], folder: null, cancellationToken);
        }
    }

    /// <summary>Gives back the space of forgotten snapshots.</summary>
    public Task PruneAsync(CancellationToken cancellationToken) =>
        RunLockingAsync(["prune", "--quiet"], folder: null, cancellationToken);

    public Task DownloadAsync(BucketSnapshot snapshot, string folder, CancellationToken cancellationToken) =>
        RunAsync(["restore", "--no-lock", "--quiet", "--target", folder, snapshot.Id], cancellationToken);

    public async Task<BackupManifest> ReadManifestAsync(BucketSnapshot snapshot, CancellationToken cancellationToken)
    {
        string path = $"/{snapshot.Point}/{BackupFormat.ManifestName}";
        string text = await RunAsync(["dump", "--no-lock", "--quiet", snapshot.Id, path], cancellationToken);
        try
        {
            return ManifestJson.Read(Encoding.UTF8.GetBytes(text));
        }
        catch (Exception e) when (e is FormatException or NotSupportedException)
        {
            throw RecoveryException.Failure($"{path} in snapshot {snapshot.ShortId} cannot be read: {e.Message}", e);
        }
    }

    private async Task<BucketSnapshot?> FindParentAsync(
        string baseName, ulong clusterId, CancellationToken cancellationToken) => (await ReadAsync(cancellationToken))
        .Where(snapshot => snapshot.ClusterId == clusterId && snapshot.Folders.Contains(baseName))
        .MaxBy(static snapshot => snapshot.UploadTime);

    /// <summary>Removals need the repository alone. Restic can wait by itself only since 0.16.</summary>
    private async Task RunLockingAsync(
        IReadOnlyList<string> arguments, string? folder, CancellationToken cancellationToken)
    {
        long start = clock.GetTimestamp();
        while (true)
        {
            try
            {
                await restic.RunAsync(arguments, folder, cancellationToken);
                return;
            }
            catch (ResticException e) when (e.IsLocked && clock.GetElapsedTime(start) < LockPatience)
            {
                await Task.Delay(LockRetry, clock, cancellationToken);
            }
        }
    }

    private Task<string> RunAsync(IReadOnlyList<string> arguments, CancellationToken cancellationToken) =>
        restic.RunAsync(arguments, folder: null, cancellationToken);
}
