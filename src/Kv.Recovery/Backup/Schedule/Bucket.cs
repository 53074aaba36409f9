using System.Text;
using Kv.Base;

namespace Kv.Ctl.Backup.Schedule;

/// <summary>The restore points in a repository of restic.</summary>
internal sealed class Bucket(Restic restic)
{
    /// <summary>Keeps the command line far below the system's limit.</summary>
    private const int ForgottenAtOnceMax = 1_000;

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
        await restic.RunAsync([.. arguments, "--", .. names], folder, cancellationToken);
    }

    public async Task ForgetAsync(IEnumerable<StoredPoint> points, CancellationToken cancellationToken)
    {
        foreach (string[] ids in points.Select(static point => point.Name).Chunk(ForgottenAtOnceMax))
        {
            await RunAsync(["forget", "--quiet", .. ids], cancellationToken);
        }
    }

    /// <summary>Gives back the space of forgotten snapshots.</summary>
    public Task PruneAsync(CancellationToken cancellationToken) => RunAsync(["prune", "--quiet"], cancellationToken);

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

    private Task<string> RunAsync(IReadOnlyList<string> arguments, CancellationToken cancellationToken) =>
        restic.RunAsync(arguments, folder: null, cancellationToken);
}
