using System.CommandLine;
using Kv.Client.Admin;
using Kv.Ctl.Output;
using Kv.Ctl.Text;
using Kv.Engine.Files;
using Kv.Protocol.V1;
using Kv.Recovery.Archive;
using Kv.Recovery.Backup;
using Kv.Recovery.Backup.Schedule;
using Kv.Recovery.Text;

namespace Kv.Ctl.Commands;

/// <summary>The service that archives a cluster's steps.</summary>
internal static class ArchiveCommands
{
    public static Command Build(CommandRunner runner) =>
        new("archive", "Backs up a cluster every second, and reads its history from that directory.")
        {
            Run(runner),
            Retire(runner),
            ArchiveReadCommands.Get(runner),
            ArchiveReadCommands.Scan(runner),
            ArchiveReadCommands.History(runner),
            ArchiveReadCommands.Diff(runner),
            ArchiveFeedCommand.Build(runner),
        };

    public static Argument<string> Folder() => BackupCommands.Folder("The directory of the restore points.");

    private static Option<TimeSpan?> Duration(string name, string description) => new(name)
    {
        Description = description,
        HelpName = "duration",
        CustomParser = static result => CommandArguments.Parse<TimeSpan?>(
            result, static text => DurationText.ParseTimeToLive(WithUnit(text, "7d"))),
    };

    /// <summary>A number that was meant as days or gigabytes would remove nearly all steps.</summary>
    private static string WithUnit(string text, string example) =>
        text is [.., >= '0' and <= '9'] ? throw new FormatException($"'{text}' needs a unit, as in {example}") : text;

    private static Command Run(CommandRunner runner)
    {
        Argument<string> folder = Folder();
        Option<TimeSpan?> keep = Duration("--keep-for", "Keeps the steps of so much running time (default: 1d).");
        Option<TimeSpan?> point =
            Duration("--point-interval", "Takes a restore point when the newest is so old (default: 1h).");
        Option<TimeSpan?> upload =
            Duration("--upload-interval", "Uploads the steps so often, if RESTIC_REPOSITORY is set (default: 5m).");
        var size = new Option<long?>("--size-max")
        {
            Description = "Removes the oldest steps when all have this size (default: 20GiB).",
            HelpName = "size",
            CustomParser = static result =>
                CommandArguments.Parse<long?>(result, static text => SizeText.Parse(WithUnit(text, "20GiB"))),
        };
        Option<int> percent = StandbyCommands.PausePercent();
        var copy = new BackupCopyOptions();
        var command = new Command("run", "Writes the cluster's changes into a directory every second, until Ctrl-C.")
        {
            folder, keep, size, point, upload, percent,
        };
        copy.AddRateTo(command);
        runner.Attach(command, (context, cancellationToken) =>
        {
            ParseResult parsed = context.Parsed;
            var options = new ArchiveOptions
            {
                Clock = TimeProvider.System,
                Process = Guid.NewGuid().ToString("N"),
                Log = StandbyCommands.LogOf(context),
                PauseShare = parsed.GetValue(percent) / 100.0,
                Keep = parsed.GetValue(keep) ?? ArchiveOptions.KeepPreset,
                BytesMax = parsed.GetValue(size) ?? ArchiveOptions.BytesPreset,
                PointInterval = parsed.GetValue(point) ?? ArchiveOptions.PointIntervalPreset,
                UploadInterval = parsed.GetValue(upload) ?? ArchiveOptions.UploadIntervalPreset,
            };
            BackupOptions points = copy.ReadRate(parsed, parsed.GetRequiredValue(folder));
            return RunAsync(context, points, options, cancellationToken);
        });
        return command;
    }

    private static async Task<int> RunAsync(
        CommandContext context, BackupOptions copy, ArchiveOptions options, CancellationToken cancellationToken)
    {
        Bucket? bucket = Restic.IsConfigured(context.Environment.Variable)
            ? BackupRotateCommand.OpenBucket(context)
            : null;
        var rotation = new RotationOptions { Copy = copy, TakesPoints = true };
        var around = new ArchiveSurroundings(
            context.OpenDataAsync,
            (request, token) => RecordAsync(context, request, token),
            token => BackupRotateCommand.RotateAsync(context, rotation, bucket, OnTaken, token),
            bucket);
        var directory = new ArchiveDirectory(new BackupFileSystem(), new ReadOnlyFileSystem(), copy.Folder);
        try
        {
            await new ArchiveService(directory, around, options).RunAsync(cancellationToken);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // All state is in the directory, so there is nothing to save.
        }

        return ExitCode.Success;

        void OnTaken(TakenBackup taken) => options.Log(
            $"took the restore point {taken.Folder}, with {QuantityText.Of(taken.Manifest.RowCount, "key", "keys")}");
    }

    private static Command Retire(CommandRunner runner)
    {
        var command = new Command("retire", "Ends the monitoring of an archive whose service you have turned off.");
        runner.Attach(command, async (context, cancellationToken) =>
        {
            await using KvAdmin admin = context.OpenAdministration();
            ulong id = (await admin.ClusterStatusAsync(cancellationToken)).ClusterId;
            await admin.RecordArchiveAsync(new RecordArchiveRequest { ClusterId = id }, cancellationToken);
            context.Print(new Report().Fact("retired", "done", Cell.Of(true)));
            return ExitCode.Success;
        });
        return command;
    }

    /// <summary>It connects again each time, since the seeds may lead to another cluster by now.</summary>
    private static async Task RecordAsync(
        CommandContext context, RecordArchiveRequest request, CancellationToken cancellationToken)
    {
        await using KvAdmin admin = context.OpenAdministration();
        await admin.RecordArchiveAsync(request, cancellationToken);
    }
}
