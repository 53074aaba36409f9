using System.CommandLine;
using Kv.Ctl.Backup;
using Kv.Ctl.Backup.Schedule;
using Kv.Ctl.Output;
using Kv.Engine.Files;
using Kv.Os;

namespace Kv.Ctl.Commands;

/// <summary>Fetches one restore point, with its base, from restic's repository.</summary>
internal sealed class BackupDownloadCommand
{
    private const string Place = "restic's repository";

    private readonly Argument<string> _folder =
        BackupCommands.Folder("The directory for the restore point, which must be empty or not exist.");

    private readonly Option<DateTimeOffset?> _at = PointOptions.At(
        "Chooses the newest restore point that was uploaded up to this time (default: latest).");

    private readonly Option<ulong?> _cluster = PointOptions.Cluster(
        "--cluster", "Chooses among the restore points of this cluster (default: the only one, or the command asks).");

    public static Command Build(CommandRunner runner)
    {
        var download = new BackupDownloadCommand();
        var command = new Command("download", "Downloads a restore point from restic's repository, without a cluster.")
        {
            download._folder, download._at, download._cluster,
        };
        runner.Attach(command, download.RunAsync);
        return command;
    }

    private async Task<int> RunAsync(CommandContext context, CancellationToken cancellationToken)
    {
        string folder = context.Parsed.GetRequiredValue(_folder);
        if (!Restic.IsConfigured(context.Environment.Variable))
        {
            throw CtlException.Usage("RESTIC_REPOSITORY is not set; export restic's variables, as for the upload");
        }

        // Beside other backups, --at could choose one of those.
        if (File.Exists(folder) || (Directory.Exists(folder) && Directory.EnumerateFileSystemEntries(folder)
            .Any(static path => !CommonFiles.IsSystemEntry(Path.GetFileName(path)))))
        {
            throw CtlException.Failure($"{folder} is not empty; name another directory, or empty it");
        }

        var bucket = new Bucket(new Restic(context.Environment.Variable));
        BucketSnapshot snapshot = await ChooseAsync(context, bucket, cancellationToken);
        new BackupFileSystem(new PosixFileSystem()).CreateDirectory(folder);
        await bucket.DownloadAsync(snapshot, folder, cancellationToken);
        var backup = FinishedBackup.Open(new ReadOnlyFileSystem(), Path.Combine(folder, snapshot.Point));
        context.Print(BackupReports
            .Describe(new Report().Fact("downloaded", "done", Cell.Of(true)), backup.Folder, backup.Manifest)
            .Fact("snapshot", "snapshot", Cell.Of(snapshot.ShortId)));
        return ExitCode.Success;
    }

    private async Task<BucketSnapshot> ChooseAsync(
        CommandContext context, Bucket bucket, CancellationToken cancellationToken)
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
            throw CtlException.Failure($"{Place} holds no restore point; 'restic snapshots' lists what it holds");
        }

        DateTimeOffset at = context.Parsed.GetValue(_at) ?? DateTimeOffset.MaxValue;
        PointChoice choice = PointOptions.ChoiceIn(context, Place);
        return snapshots[await choice.ChooseAsync([.. snapshots.Keys], at, context.Parsed.GetValue(_cluster))];
    }
}
