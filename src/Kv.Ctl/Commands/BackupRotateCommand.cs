using System.CommandLine;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Ctl.Backup;
using Kv.Ctl.Backup.Schedule;
using Kv.Ctl.Data;
using Kv.Ctl.Output;
using Kv.Ctl.Text;
using Kv.Engine.Files;

namespace Kv.Ctl.Commands;

/// <summary>
/// One run of the backup schedule. It removes nothing before its own backup is verified, and records that backup
/// whatever becomes of the removal.
/// </summary>
internal sealed class BackupRotateCommand
{
    /// <summary>After a differential, the cluster is left alone for this many times its duration.</summary>
    private const int PausesPerRead = 3;

    private readonly CommandContext _context;
    private readonly BackupRotateOptions _options;
    private readonly TimeProvider _clock;
    private readonly bool _takesPoints;
    private readonly IFileSystem _files = new BackupFileSystem(new PosixFileSystem());
    private readonly PointDirectory _directory;
    private readonly ScheduleState _state;

    /// <summary>The steps after the backup that have failed.</summary>
    private readonly List<string> _failures = [];

    private BackupRotateCommand(CommandContext context, BackupRotateOptions options, TimeProvider clock)
    {
        _context = context;
        _options = options;
        _clock = clock;
        _takesPoints = context.Parsed.GetValue(options.Points);
        string folder = context.Parsed.GetRequiredValue(options.Folder);
        _directory = new PointDirectory(_files, folder);
        _state = new ScheduleState(folder);
    }

    private int Keep => _context.Parsed.GetValue(_options.Keep) ?? _state.Keep ?? BackupRotateOptions.KeepPreset;

    public static Command Build(CommandRunner runner)
    {
        var options = new BackupRotateOptions();
        var command = new Command(
            "rotate", "Takes a scheduled backup: verifies it, uploads it, records it, and removes older ones.");
        options.AddTo(command);
        runner.Attach(command, (context, cancellationToken) =>
            new BackupRotateCommand(context, options, TimeProvider.System).RunAsync(cancellationToken));
        return command;
    }

    private async Task<int> RunAsync(CancellationToken cancellationToken)
    {
        Bucket? bucket = OpenBucket();
        _files.CreateDirectory(_directory.Folder);
        using IDisposable held = await _state.LockAsync(_context.Environment.Error, _clock, cancellationToken);
        await using KvAdmin admin = _context.OpenAdministration(BackupCommands.Patience);
        if ((WhyTooSoon() ?? await WhyNotNeededAsync(admin, cancellationToken)) is { } reason)
        {
            _context.Print(
                new Report().Fact("backed up", "done", Cell.Of(false)).Fact("reason", "reason", Cell.Of(reason)));
            return ExitCode.Success;
        }

        // Before the backup, so that runs which fail night after night leave only one directory.
        await TryAsync("removing an unfinished backup", _directory.RemoveUnfinished);
        FinishedBackup backup = await TakeAsync(admin, cancellationToken);
        string name = Path.GetFileName(backup.Folder);

        // Before the upload: the disk must not fill up while the bucket is unreachable.
        await TryAsync("removing older backups", () => PruneDirectory(name));
        bool isUploaded = bucket is not null && await UploadAsync(bucket, backup, cancellationToken);
        await RecordAsync(admin, backup, cancellationToken);
        await TryAsync("writing the metric", WriteMetric);
        if (isUploaded)
        {
            await TryAsync("removing older snapshots", () => PruneBucketAsync(bucket!, backup, cancellationToken));
        }

        return _failures.Count == 0
            ? ExitCode.Success
            : throw CtlException.Failure($"the backup {name} is good, but {string.Join("; and ", _failures)}");
    }

    private Bucket? OpenBucket()
    {
        if (!Restic.IsConfigured(_context.Environment.Variable))
        {
            return null;
        }

        if (!_takesPoints)
        {
            _context.Warn("this backup is not uploaded; RESTIC_REPOSITORY needs --points");
            return null;
        }

        var restic = new Restic(_context.Environment.Variable);
        if (restic.FindOpenPassword() is { } path)
        {
            _context.Warn($"every user of this machine can read restic's password; run 'chmod 600 {path}'");
        }

        return new Bucket(restic);
    }

    private string? WhyTooSoon()
    {
        // A longer wait comes from a wrong clock, or would leave a day without a backup.
        long waitSeconds = (_state.NextPoint ?? 0) - _clock.GetUtcNow().ToUnixTimeSeconds();
        if (!_takesPoints || waitSeconds is <= 0 or >= TimeSpan.SecondsPerDay || !_directory.ReadScheduled().Any())
        {
            return null;
        }

        string next = TimeText.Format(DateTimeOffset.FromUnixTimeSeconds(_state.NextPoint!.Value));
        return $"no backup before {next}: differentials read at most a quarter of the time";
    }

    private async Task<string?> WhyNotNeededAsync(KvAdmin admin, CancellationToken cancellationToken)
    {
        if (_context.Parsed.GetValue(_options.IfOlderThan) is not { } age)
        {
            return null;
        }

        ulong recordedMs = (await admin.ClusterStatusAsync(cancellationToken)).LastBackupUnixMs;
        DateTimeOffset recorded = DateTimeOffset.UnixEpoch.AddMilliseconds(recordedMs);
        DateTimeOffset now = _clock.GetUtcNow();
        return now - recorded < age && !FutureDates.IsFuture(recorded, now)
            ? $"the cluster has recorded a backup of {TimeText.Format(recorded)}"
            : null;
    }

    private async Task<FinishedBackup> TakeAsync(KvAdmin admin, CancellationToken cancellationToken)
    {
        await using IKvData data = await _context.OpenDataAsync(BackupCommands.Patience, cancellationToken);
        ulong clusterId = await BackupCommands.ClusterIdAsync(data, cancellationToken);
        DateTimeOffset started = _clock.GetUtcNow();
        BaseChoice? choice = _takesPoints && !_state.IsFullDue
            ? BaseChoice.Find(_directory.ReadScheduled(), clusterId, started)
            : null;
        string folder = _directory.PathOf(_directory.NewName(started, isDifferential: choice is not null));
        long startTimestamp = _clock.GetTimestamp();
        TimeSpan readTime = default;
        BackupOptions options = _options.Copy.Read(_context.Parsed, folder) with
        {
            Verify = written =>
            {
                readTime = _clock.GetElapsedTime(startTimestamp);
                return BackupCommands.RequireWholeAsync(_context, written, KvRange.All, cancellationToken);
            },
        };
        try
        {
            if (choice is not null)
            {
                _state.IsFullDue = true;
                options = BackupCopyOptions.WithBase(options, choice.Full.Folder, choice.Earlier);
            }

            _context.Print(await BackupCommands.TakeAsync(_context, data, admin, options, cancellationToken));
        }
        catch (Exception e) when (choice is not null && CtlFailures.Explain(e).ExitCode == ExitCode.Damaged)
        {
            await MarkIfCorruptAsync(choice.Full.Folder, cancellationToken);
            throw;
        }

        _state.IsFullDue = false;
        if (_takesPoints)
        {
            TimeSpan pause = choice is null ? TimeSpan.Zero : readTime * PausesPerRead;
            _state.NextPoint = (started + readTime + pause).ToUnixTimeSeconds();
        }

        return FinishedBackup.Open(new ReadOnlyFileSystem(), folder);
    }

    private static async Task MarkIfCorruptAsync(string folder, CancellationToken cancellationToken)
    {
        var full = FinishedBackup.Open(new ReadOnlyFileSystem(), folder);
        if ((await BackupCheckup.RunAsync(full, KvRange.All, new(), cancellationToken)).Damage.Count > 0)
        {
            PointDirectory.MarkCorrupt(folder);
        }
    }

    private void PruneDirectory(string taken)
    {
        // A manual run among the timer's points does not change the timer's number.
        if (_takesPoints || _state.NextPoint is null)
        {
            _state.Keep = Keep;
        }

        IReadOnlyList<StoredPoint> points = _directory.ReadPoints();
        foreach (string fault in _directory.ReadFaults())
        {
            _context.Warn(fault);
        }

        StoredPoint newest = points.Single(point => point.Name == taken);
        _directory.Remove(FindRemoved(points, newest, _state.PolicyFor(points, Keep)));
    }

    private IEnumerable<StoredPoint> FindRemoved(
        IReadOnlyList<StoredPoint> points, StoredPoint newest, RetentionPolicy policy)
    {
        if (Retention.DescribeFutureDates(points, _clock.GetUtcNow()) is { } future)
        {
            _context.Warn(future);
        }

        return Retention.Removed(Retention.Decide(points, newest, policy));
    }

    private async Task<bool> UploadAsync(Bucket bucket, FinishedBackup backup, CancellationToken cancellationToken)
    {
        if (backup.Manifest.RowCount == 0)
        {
            // A new cluster that waits for its restore must not be offered beside the lost one.
            await _context.Environment.Error.WriteLineAsync("the cluster has no keys, so nothing is uploaded");
            return false;
        }

        string name = Path.GetFileName(backup.Folder);
        string? baseName = Path.GetFileName(backup.Manifest.Base?.Path);
        _state.IsBucketPruneDue |= baseName is null;
        try
        {
            await bucket.UploadAsync(_directory.Folder, name, baseName, backup.Manifest.ClusterId, cancellationToken);
            return true;
        }
        catch (ResticException e)
        {
            _failures.ForEach(_context.Warn);
            throw new CtlException(e.Status, $"the backup {name} is good, but not uploaded: {e.Message}", e);
        }
    }

    /// <summary>The backup is good even if this fails, as it does with stores before 0.4.0.</summary>
    private async Task RecordAsync(KvAdmin admin, FinishedBackup backup, CancellationToken cancellationToken)
    {
        try
        {
            await BackupCommands.RecordAsync(admin, backup.Manifest, cancellationToken);
        }
        catch (KvException e)
        {
            _context.Warn($"the cluster has not recorded the backup {Path.GetFileName(backup.Folder)}: {e.Message}");
        }
    }

    private void WriteMetric()
    {
        if (_context.Parsed.GetValue(_options.MetricFile) is { } path)
        {
            long now = _clock.GetUtcNow().ToUnixTimeSeconds();
            ReplacedFile.Write(path, $"kv_backup_finished_seconds {now}\n");
        }
    }

    private async Task PruneBucketAsync(Bucket bucket, FinishedBackup backup, CancellationToken cancellationToken)
    {
        IReadOnlyList<BucketSnapshot> snapshots = await bucket.ReadAsync(cancellationToken);
        StoredPoint[] points = [.. snapshots.Select(static snapshot => snapshot.ToStoredPoint())];
        string name = Path.GetFileName(backup.Folder);
        BucketSnapshot newest = snapshots
            .Where(snapshot => snapshot.Point == name && snapshot.ClusterId == backup.Manifest.ClusterId)
            .MaxBy(static snapshot => snapshot.UploadTime)
            ?? throw CtlException.Failure("restic does not list the snapshot that it has just uploaded");
        var policy = new RetentionPolicy(Keep, HasPoints: true);
        await bucket.ForgetAsync(FindRemoved(points, newest.ToStoredPoint(), policy), cancellationToken);
        if (_state.IsBucketPruneDue)
        {
            await bucket.PruneAsync(cancellationToken);
            _state.IsBucketPruneDue = false;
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
        catch (Exception e) when (e is CtlException or RecoveryException or ResticException or StorageException
            or IOException or UnauthorizedAccessException)
        {
            _failures.Add($"{what} has failed: {CtlFailures.Explain(e).Message.TrimEnd('.')}");
        }
    }
}
