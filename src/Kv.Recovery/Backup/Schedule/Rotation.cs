using Kv.Engine.Files;

namespace Kv.Recovery.Backup.Schedule;

/// <summary>
/// One run of the backup schedule. It removes nothing before its own backup is verified, and records that backup
/// whatever becomes of the removal.
/// </summary>
internal sealed class Rotation(
    RotationOptions options, PointDirectory directory, ScheduleState state, ScheduledBackup scheduled,
    BackupOutput output, TimeProvider clock)
{
    /// <summary>The steps after the backup that have failed.</summary>
    private readonly List<string> _failures = [];

    private int Keep => options.Keep ?? state.Keep ?? RotationOptions.KeepPreset;

    /// <summary>Returns why no backup was due; null = one was taken.</summary>
    /// <param name="bucket">Null = nothing is uploaded.</param>
    /// <param name="onTaken">Receives the verified backup, before the steps that may still fail.</param>
    /// <param name="cancellationToken">Ends the run.</param>
    public async Task<string?> RunAsync(
        Bucket? bucket, Action<TakenBackup> onTaken, CancellationToken cancellationToken)
    {
        directory.Create();
        using IDisposable held = await state.LockAsync(output.Messages, clock, cancellationToken);
        if (await scheduled.WhyNotDueAsync(options, cancellationToken) is { } reason)
        {
            return reason;
        }

        // Before the backup, so that runs which fail night after night leave only one directory.
        await TryAsync("removing an unfinished backup", directory.RemoveUnfinished);
        TakenBackup backup = await scheduled.TakeAsync(options, cancellationToken);
        onTaken(backup);
        string name = Path.GetFileName(backup.Folder);

        // Before the upload: the disk must not fill up while the bucket is unreachable.
        await TryAsync("removing older backups", () => PruneDirectory(name));
        bool isUploaded = bucket is not null && await UploadAsync(bucket, backup, cancellationToken);
        await scheduled.RecordAsync(backup, cancellationToken);
        await TryAsync("writing the metric", WriteMetric);
        if (isUploaded)
        {
            await TryAsync("removing older snapshots", () => PruneBucketAsync(bucket!, backup, cancellationToken));
        }

        return _failures.Count == 0
            ? null
            : throw RecoveryException.Failure($"the backup {name} is good, but {string.Join("; and ", _failures)}");
    }

    private void PruneDirectory(string taken)
    {
        // A manual run among the timer's points does not change the timer's number.
        if (options.TakesPoints || state.NextPoint is null)
        {
            state.Keep = Keep;
        }

        IReadOnlyList<StoredPoint> points = directory.ReadPoints();
        foreach (string fault in directory.ReadFaults())
        {
            output.Warn(fault);
        }

        StoredPoint newest = points.Single(point => point.Name == taken);
        directory.Remove(FindRemoved(points, newest, state.PolicyFor(points, Keep)));
    }

    private IEnumerable<StoredPoint> FindRemoved(
        IReadOnlyList<StoredPoint> points, StoredPoint newest, RetentionPolicy policy)
    {
        if (Retention.DescribeFutureDates(points, clock.GetUtcNow()) is { } future)
        {
            output.Warn(future);
        }

        return Retention.Removed(Retention.Decide(points, newest, policy));
    }

    private async Task<bool> UploadAsync(Bucket bucket, TakenBackup backup, CancellationToken cancellationToken)
    {
        if (backup.Manifest.RowCount == 0)
        {
            // A new cluster that waits for its restore must not be offered beside the lost one.
            output.Note("the cluster has no keys, so nothing is uploaded");
            return false;
        }

        string name = Path.GetFileName(backup.Folder);
        string? baseName = Path.GetFileName(backup.Manifest.Base?.Path);
        state.IsBucketPruneDue |= baseName is null;
        try
        {
            await bucket.UploadAsync(directory.Folder, name, baseName, backup.Manifest.ClusterId, cancellationToken);
            return true;
        }
        catch (Exception e) when (e is ResticException or RecoveryException)
        {
            _failures.ForEach(output.Warn);
            string message = $"the backup {name} is good, but not uploaded: {e.Message}";
            throw e is ResticException restic
                ? new ResticException(restic.Status, message, e)
                : RecoveryException.Failure(message, e);
        }
    }

    private void WriteMetric()
    {
        if (options.MetricFile is { } path)
        {
            long now = clock.GetUtcNow().ToUnixTimeSeconds();
            ReplacedFile.Write(path, $"kv_backup_finished_seconds {now}\n");
        }
    }

    private async Task PruneBucketAsync(Bucket bucket, TakenBackup backup, CancellationToken cancellationToken)
    {
        IReadOnlyList<BucketSnapshot> snapshots = await bucket.ReadAsync(cancellationToken);
        StoredPoint[] points = [.. snapshots.Select(static snapshot => snapshot.ToStoredPoint())];
        string name = Path.GetFileName(backup.Folder);
        BucketSnapshot newest = snapshots
            .Where(snapshot => snapshot.Point == name && snapshot.ClusterId == backup.Manifest.ClusterId)
            .MaxBy(static snapshot => snapshot.UploadTime)
            ?? throw RecoveryException.Failure("restic does not list the snapshot that it has just uploaded");
        var policy = new RetentionPolicy(Keep, HasPoints: true);
        await bucket.ForgetAsync(FindRemoved(points, newest.ToStoredPoint(), policy), cancellationToken);
        if (state.IsBucketPruneDue)
        {
            await bucket.PruneAsync(cancellationToken);
            state.IsBucketPruneDue = false;
        }
    }

    private Task TryAsync(string what, Action step) => TryAsync(what, () =>
    {
        step();
        return Task.CompletedTask;
    });

    private async Task TryAsync(string what, Func<Task> step)
    {
        try
        {
            await step();
        }
        catch (ResticException e) when (e.IsLocked)
        {
            output.Warn($"{what} is left to the next run: another process has locked restic's repository");
        }
        catch (Exception e) when (e is RecoveryException or ResticException or StorageException
            or IOException or UnauthorizedAccessException)
        {
            _failures.Add($"{what} has failed: {(FileFailures.Explain(e) ?? e.Message).TrimEnd('.')}");
        }
    }
}
