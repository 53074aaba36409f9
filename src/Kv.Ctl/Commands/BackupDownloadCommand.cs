using System.CommandLine;
using Kv.Ctl.Output;
using Kv.Recovery.Backup;
using Kv.Recovery.Backup.Schedule;

namespace Kv.Ctl.Commands;

/// <summary>Fetches one restore point, with its base, from restic's repository.</summary>
internal sealed class BackupDownloadCommand
{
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

        var download = new PointDownload(
            new Bucket(new Restic(context.Environment.Variable, context.Environment.Error), TimeProvider.System),
            new PointDirectory(new BackupFileSystem(), folder),
            PointOptions.ChoiceIn(context, PointDownload.Place),
            BackupCommands.OutputOf(context));
        DateTimeOffset at = context.Parsed.GetValue(_at) ?? DateTimeOffset.MaxValue;
        (FinishedBackup backup, BucketSnapshot snapshot) =
            await download.RunAsync(at, context.Parsed.GetValue(_cluster), cancellationToken);
        context.Print(BackupReports
            .Describe(new Report().Fact("downloaded", "done", Cell.Of(true)), backup.Folder, backup.Manifest)
            .Fact("snapshot", "snapshot", Cell.Of(snapshot.ShortId)));
        return ExitCode.Success;
    }
}
