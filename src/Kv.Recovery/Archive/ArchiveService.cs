using Kv.Client;
using Kv.Engine.Files;
using Kv.Protocol.V1;
using Kv.Recovery.Backup;
using Kv.Recovery.Backup.Schedule;
using Kv.Recovery.Data;
using Kv.Recovery.Standby;

namespace Kv.Recovery.Archive;

/// <summary>What the service does outside its directory of steps.</summary>
/// <param name="OpenDataAsync">Connects to the cluster.</param>
/// <param name="RecordAsync">Records the archive's progress in the cluster.</param>
/// <param name="TakePointAsync">Runs the backup schedule once. Returns why no point was due; null = one was.</param>
/// <param name="Bucket">Null = nothing is uploaded.</param>
internal sealed record ArchiveSurroundings(
    Func<CancellationToken, ValueTask<IKvData>> OpenDataAsync,
    Func<RecordArchiveRequest, CancellationToken, Task> RecordAsync,
    Func<CancellationToken, Task<string?>> TakePointAsync,
    Bucket? Bucket);

/// <summary>
/// The service that archives steps. Beside that it takes the restore points that they need, removes old steps, uploads
/// them, and records its progress. None of those waits for another.
/// </summary>
internal sealed class ArchiveService(ArchiveDirectory directory, ArchiveSurroundings around, ArchiveOptions options)
{
    private static readonly TimeSpan RecordInterval = TimeSpan.FromSeconds(10);

    /// <summary>A backup that has failed is not repeated at once, since it reads all data.</summary>
    private static readonly TimeSpan PointRetry = TimeSpan.FromMinutes(1);

    private readonly ArchiveKeeper _keeper = new(directory, directory.ReadBackups, options);

    private volatile Archiver? _archiver;
    private volatile bool _isUploading;

    /// <summary>Null = no steps are archived at present.</summary>
    private ArchiveProgress? Progress => _archiver is { Problem: null } archiver ? archiver.Progress : null;

    /// <summary>Runs until it is cancelled.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using IDisposable held = await LockAsync(cancellationToken);
        directory.RemoveLeftovers();
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task[] loops =
        [
            RepeatAsync("archiving", ArchiveAsync, StepOptions.RetryPause, ending.Token),
            RepeatAsync("removing old steps", ReviewAsync, options.ReviewInterval, ending.Token),
            RepeatAsync("taking a restore point", KeepPointsAsync, PointRetry, ending.Token),
            RepeatAsync("recording the progress", RecordAsync, RecordInterval, ending.Token),
            RepeatAsync("uploading the steps", UploadAsync, options.UploadInterval, ending.Token),
        ];
        Task first = await Task.WhenAny(loops);
        await ending.CancelAsync();
        await Task.WhenAll(loops).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await first;
    }

    /// <summary>A second service waits, and takes over when the first one ends.</summary>
    private async Task<IDisposable> LockAsync(CancellationToken cancellationToken)
    {
        for (int attempt = 0; ; attempt++)
        {
            try
            {
                return directory.Lock();
            }
            catch (StorageException cause)
                when (cause.Error.StartsWith(PosixFileSystem.InUse, StringComparison.Ordinal))
            {
                if (attempt == 0)
                {
                    options.Log($"waiting: another service writes to {directory.Folder}");
                }
            }

            await options.PauseAsync(StepOptions.RetryPause, cancellationToken);
        }
    }

    /// <summary>Logs each failure of the environment, unless it is the same as the one before.</summary>
    private async Task RepeatAsync(
        string what, Func<CancellationToken, Task> work, TimeSpan pause, CancellationToken cancellationToken)
    {
        string? logged = null;
        while (true)
        {
            try
            {
                await Task.Run(() => work(cancellationToken), cancellationToken);
                logged = null;
            }
            catch (Exception cause) when (cause is KvException or StorageException or RecoveryException
                or DamagedBackupException or ResticException or IOException or UnauthorizedAccessException)
            {
                cancellationToken.ThrowIfCancellationRequested();
                string problem = cause is KvException { IsClusterReplaced: true }
                    ? "the seeds lead to a new cluster"
                    : FileFailures.Explain(cause) ?? cause.Message;
                if (problem != logged)
                {
                    options.Log($"{what} has failed, and is tried again: {problem}");
                }

                logged = problem;
            }

            await options.PauseAsync(pause, cancellationToken);
        }
    }

    /// <summary>It ends when the seeds lead to a new cluster, which needs a new client.</summary>
    private async Task ArchiveAsync(CancellationToken cancellationToken)
    {
        await using IKvData data = await around.OpenDataAsync(cancellationToken);
        var cluster = new ClusterPrimary(data.Client) { IsSecondCluster = false };
        await using var archiver = new Archiver(cluster, directory, _keeper, options);
        _archiver = archiver;
        await archiver.RunAsync(cancellationToken);
    }

    private Task ReviewAsync(CancellationToken cancellationToken)
    {
        _keeper.Review(mayMerge: () => !_isUploading && !cancellationToken.IsCancellationRequested);
        return Task.CompletedTask;
    }

    /// <summary>Returns if the schedule allows no point yet.</summary>
    private async Task KeepPointsAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            // Points go on without steps. They wait first, since a point before the first step is no base.
            ArchiveProgress? progress = await WaitForProgressAsync(options.PointInterval, cancellationToken);
            PointNeed need = progress is null
                ? PointNeeds.FindWithoutSteps(directory.ReadBackups(), options)
                : PointNeeds.Find(directory, directory.ReadBackups(), options);
            if (need == PointNeed.Point && await TakePointAsync(cancellationToken) is { } reason)
            {
                options.Log($"a restore point is due, but there is {reason}");
                return;
            }

            if (need == PointNeed.Step)
            {
                _archiver?.RequestStep();
            }

            long began = options.Clock.GetTimestamp();
            while (options.Clock.GetElapsedTime(began) < options.ReviewInterval
                && Progress?.Tip.Timeline == progress?.Tip.Timeline)
            {
                await options.PauseAsync(StepOptions.IdleLook, cancellationToken);
            }
        }
    }

    private async Task<string?> TakePointAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await around.TakePointAsync(cancellationToken);
        }
        finally
        {
            // The point may be good although its upload has failed.
            _archiver?.RequestStep();
        }
    }

    private async Task RecordAsync(CancellationToken cancellationToken)
    {
        if (await WaitForProgressAsync(TimeSpan.MaxValue, cancellationToken) is not { } progress)
        {
            return;
        }

        var request = new RecordArchiveRequest
        {
            ClusterId = progress.Tip.Cursor.ClusterId,
            UnixMs = (ulong)progress.CurrentAt.ToUnixTimeMilliseconds(),
        };
        await around.RecordAsync(request, cancellationToken);
    }

    /// <summary>It goes on while the cluster is down, when the last steps matter most.</summary>
    private async Task UploadAsync(CancellationToken cancellationToken)
    {
        if (around.Bucket is not { } bucket || directory.ListSteps() is not [.., var newest])
        {
            return;
        }

        ulong clusterId;
        using (StepFile file = directory.Open(newest))
        {
            clusterId = file.Summary.ClusterId;
        }

        _isUploading = true;
        try
        {
            await bucket.UploadStepsAsync(
                directory.Parent, clusterId, newest.Timeline.Archive, KeepEarlierFor, cancellationToken);
        }
        finally
        {
            _isUploading = false;
        }

        // Only earlier snapshots have a file that the directory has lost.
        TimeSpan KeepEarlierFor()
        {
            using var archive = StepArchive.Open(directory, backups: []);
            return archive.Faults.Count == 0 ? TimeSpan.Zero : options.Keep;
        }
    }

    private async Task<ArchiveProgress?> WaitForProgressAsync(TimeSpan patience, CancellationToken cancellationToken)
    {
        long began = options.Clock.GetTimestamp();
        while (Progress is null && options.Clock.GetElapsedTime(began) < patience)
        {
            await options.PauseAsync(StepOptions.IdleLook, cancellationToken);
        }

        return Progress;
    }
}
