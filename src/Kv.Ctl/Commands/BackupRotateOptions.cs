using System.CommandLine;
using Kv.Ctl.Text;
using Kv.Recovery.Backup.Schedule;

namespace Kv.Ctl.Commands;

/// <summary>The command line of <c>kvctl backup rotate</c>.</summary>
internal sealed class BackupRotateOptions
{
    public Argument<string> Folder { get; } =
        BackupCommands.Folder("The directory whose subdirectories are the backups.");

    public BackupCopyOptions Copy { get; } = new();

    public Option<bool> Points { get; } = new("--points")
    {
        Description = "Takes a restore point, for a run every 15 minutes: mostly a differential, which restic uploads "
            + "if RESTIC_REPOSITORY is set (default: a full backup).",
    };

    public Option<int?> Keep { get; } =
        KeepOption($"(default: as in the last scheduled run, or {RotationOptions.KeepPreset})");

    public Option<string?> MetricFile { get; } = new("--metric-file")
    {
        Description = "Writes the time of the backup to this file, for the textfile collector of node_exporter.",
        HelpName = "file",
    };

    public Option<TimeSpan?> IfOlderThan { get; } = new("--if-older-than")
    {
        Description = "Does nothing if the cluster has recorded a backup within this time, such as 2h.",
        HelpName = "duration",
        CustomParser = static result =>
            CommandArguments.Parse<TimeSpan?>(result, static text => DurationText.ParseTimeToLive(text)),
    };

    public static Option<int?> KeepOption(string preset) => new("--keep")
    {
        Description = $"The number of backups to keep; among restore points, of days with a full backup {preset}.",
        HelpName = "n",
        CustomParser = static result => CommandArguments.Parse<int?>(
            result, static text => CommandArguments.Number(text, 1, int.MaxValue)),
    };

    public void AddTo(Command command)
    {
        command.Add(Folder);
        Option[] options = [Points, Keep, MetricFile, IfOlderThan];
        Array.ForEach(options, command.Add);
        Copy.AddTo(command);
        command.Validators.Add(result =>
        {
            if (result.GetValue(Points) && result.GetValue(Copy.PerRegion))
            {
                result.AddError("a restore point shows one moment; leave out --per-region");
            }
            else if (result.GetValue(Points) && result.GetValue(Copy.Base) is not null)
            {
                result.AddError("a restore point chooses its own base; leave out --base");
            }
        });
    }
}
