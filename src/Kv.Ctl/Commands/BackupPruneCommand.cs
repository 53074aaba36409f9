using System.CommandLine;
using Kv.Ctl.Output;
using Kv.Recovery.Backup;
using Kv.Recovery.Backup.Schedule;

namespace Kv.Ctl.Commands;

/// <summary>Applies the rules of retention without a new backup, or says what they would do.</summary>
internal sealed class BackupPruneCommand
{
    private readonly Argument<string> _folder =
        BackupCommands.Folder("The directory whose subdirectories are the backups.");

    private readonly Option<int?> _keep = BackupRotateOptions.KeepOption("(default: as in the last scheduled run)");

    private readonly Option<ulong?> _removeCluster = PointOptions.Cluster(
        "--remove-cluster", "Also removes every scheduled backup of this earlier cluster. Needs --yes.");

    private readonly Option<bool> _yes = new("--yes", "-y") { Description = "Confirms --remove-cluster." };

    private readonly Option<bool> _dryRun =
        CommandArguments.DryRun("Says why each backup would stay or be removed, and removes nothing.");

    public static Command Build(CommandRunner runner)
    {
        var prune = new BackupPruneCommand();
        var command = new Command(
            "prune", "Removes older scheduled backups, also in restic's repository if RESTIC_REPOSITORY is set.")
        {
            prune._folder, prune._keep, prune._removeCluster, prune._yes, prune._dryRun,
        };
        runner.Attach(command, prune.RunAsync);
        return command;
    }

    private async Task<int> RunAsync(CommandContext context, CancellationToken cancellationToken)
    {
        string folder = context.Parsed.GetRequiredValue(_folder);
        bool isDryRun = context.Parsed.GetValue(_dryRun);
        ulong? removedCluster = context.Parsed.GetValue(_removeCluster);
        if (!Directory.Exists(folder))
        {
            throw CtlException.Failure($"{folder} is not a directory");
        }

        if (removedCluster is not null && !isDryRun && !context.Parsed.GetValue(_yes))
        {
            throw CtlException.Usage("--remove-cluster removes all its backups: check with --dry-run, then add --yes");
        }

        Func<string, string?> variable = context.Environment.Variable;
        var pruning = new Pruning(
            new PointDirectory(new BackupFileSystem(), folder),
            new ScheduleState(folder),
            Restic.IsConfigured(variable)
                ? new Bucket(new Restic(variable, context.Environment.Error), TimeProvider.System)
                : null,
            BackupCommands.OutputOf(context),
            TimeProvider.System);
        PruningResult result =
            await pruning.RunAsync(context.Parsed.GetValue(_keep), removedCluster, isDryRun, cancellationToken);
        context.Print(RetentionReports.Of(result.Local, result.Uploaded, isDone: !isDryRun));
        return ExitCode.Success;
    }
}
