using System.CommandLine;
using Kv.Client.Admin;
using Kv.Ctl.Output;
using Kv.Recovery.Backup;
using Kv.Recovery.Backup.Schedule;

namespace Kv.Ctl.Commands;

/// <summary>One run of the backup schedule.</summary>
internal static class BackupRotateCommand
{
    public static Command Build(CommandRunner runner)
    {
        var options = new BackupRotateOptions();
        var command = new Command(
            "rotate", "Takes a scheduled backup: verifies it, uploads it, records it, and removes older ones.");
        options.AddTo(command);
        runner.Attach(command, (context, cancellationToken) => RunAsync(context, options, cancellationToken));
        return command;
    }

    private static async Task<int> RunAsync(
        CommandContext context, BackupRotateOptions arguments, CancellationToken cancellationToken)
    {
        ParseResult parsed = context.Parsed;
        string folder = parsed.GetRequiredValue(arguments.Folder);
        var options = new RotationOptions
        {
            Copy = arguments.Copy.Read(parsed, folder),
            TakesPoints = parsed.GetValue(arguments.Points),
            Keep = parsed.GetValue(arguments.Keep),
            IfOlderThan = parsed.GetValue(arguments.IfOlderThan),
            MetricFile = parsed.GetValue(arguments.MetricFile),
        };
        bool hasRestic = Restic.IsConfigured(context.Environment.Variable);
        Bucket? bucket = hasRestic && options.TakesPoints ? OpenBucket(context) : null;
        string? whyNot = await RotateAsync(
            context, options, bucket, taken => context.Print(BackupCommands.ReportOf(taken)), cancellationToken);
        if (whyNot is not null)
        {
            context.Print(
                new Report().Fact("backed up", "done", Cell.Of(false)).Fact("reason", "reason", Cell.Of(whyNot)));
        }

        return hasRestic && bucket is null
            ? throw CtlException.Failure(
                "the backup is only on this machine: add --points to upload it, or unset RESTIC_REPOSITORY")
            : ExitCode.Success;
    }

    /// <summary>Returns why no backup was due; null = one was taken.</summary>
    public static async Task<string?> RotateAsync(
        CommandContext context, RotationOptions options, Bucket? bucket, Action<TakenBackup> onTaken,
        CancellationToken cancellationToken)
    {
        await using KvAdmin admin = context.OpenAdministration(BackupCommands.Patience);
        BackupOutput output = BackupCommands.OutputOf(context);
        TimeProvider clock = TimeProvider.System;
        var directory = new PointDirectory(new BackupFileSystem(), options.Copy.Folder);
        var state = new ScheduleState(options.Copy.Folder);
        var scheduled = new ScheduledBackup(
            directory, state, admin, token => context.OpenDataAsync(BackupCommands.Patience, token), output, clock);
        return await new Rotation(options, directory, state, scheduled, output, clock)
            .RunAsync(bucket, onTaken, cancellationToken);
    }

    public static Bucket OpenBucket(CommandContext context)
    {
        var restic = new Restic(context.Environment.Variable, context.Environment.Error);
        if (restic.FindOpenPassword() is { } path)
        {
            context.Warn($"every user of this machine can read restic's password; run 'chmod 600 {path}'");
        }

        return new Bucket(restic, TimeProvider.System);
    }
}
