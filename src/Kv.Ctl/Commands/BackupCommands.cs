using System.CommandLine;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Ctl.Output;
using Kv.Ctl.Transfer;
using Kv.Engine.Files;
using Kv.Recovery.Archive;
using Kv.Recovery.Backup;
using Kv.Recovery.Data;

namespace Kv.Ctl.Commands;

/// <summary>
/// Backups of a cluster. The libraries for durable files are loaded by these commands alone: nothing here names their
/// types outside of the actions.
/// </summary>
internal static class BackupCommands
{
    /// <summary>For one request: an election, or a store that starts again, must not end a backup or restore.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    public static Command Build(CommandRunner runner)
    {
        Argument<string> folder = Folder("The backup directory, which must be empty or not exist.");
        var options = new BackupCopyOptions();
        var command = new Command("backup", "Backs up a running cluster into a directory.")
        {
            folder, BuildList(runner), BuildVerify(runner), BackupRotateCommand.Build(runner),
            BackupPruneCommand.Build(runner), BackupDownloadCommand.Build(runner),
        };
        options.AddTo(command);
        runner.Attach(command, (context, cancellationToken) => RunAsync(
            context, options.Read(context.Parsed, context.Parsed.GetRequiredValue(folder)), cancellationToken));
        return command;
    }

    public static Argument<string> Folder(string description) => new("dir") { Description = description };

    public static BackupOutput OutputOf(CommandContext context) => new(
        context.Environment.Error,
        context.Warn,
        (title, counters, work) => TransferDisplay.RunAsync(
            title, counters, context.Environment.Error, context.Environment.IsErrorTerminal, TimeProvider.System,
            async () =>
            {
                await work();
                return true;
            }));

    public static async Task<BackupManifest> SaveRangeAsync(
        CommandContext context, IKvData data, string folder, KvRange range, CancellationToken cancellationToken)
    {
        await using KvAdmin admin = context.OpenAdministration(Patience);
        var options = new BackupOptions { Folder = folder, Concurrency = BackupCopyOptions.ConcurrencyPreset };
        return await new ClusterBackup(data, admin, OutputOf(context), TimeProvider.System)
            .SaveRangeAsync(options, range, cancellationToken);
    }

    public static Report ReportOf(TakenBackup taken) => BackupReports
        .Describe(new Report().Fact("backed up", "done", Cell.Of(true)), taken.Folder, taken.Manifest)
        .FactNotPlain("regions read", "regions_read", Cell.Of((ulong)taken.ReadRegionCount))
        .Fact("time", "ms", Cell.Ms((ulong)taken.Duration.TotalMilliseconds));

    private static void WarnOfFutureDates(CommandContext context, IEnumerable<CatalogEntry> entries)
    {
        (string, DateTimeOffset)[] dates =
            [.. entries.Select(static entry => (entry.Folder, entry.Manifest?.Date ?? default))];
        if (FutureDates.Describe(dates, TimeProvider.System.GetUtcNow()) is { } future)
        {
            context.Warn(future);
        }
    }

    private static Command BuildList(CommandRunner runner)
    {
        Argument<string> folder = Folder("The directory whose subdirectories are the backups.");
        var spans = new Option<bool>("--spans")
        {
            Description = "Lists only the spans of time that archived steps cover (default: a table has both).",
        };
        var command = new Command(
            "list", "Lists the backups and the restorable spans of time in a directory, without a cluster.")
        {
            folder, spans,
        };
        runner.Attach(command, (context, _) =>
        {
            string parent = context.Parsed.GetRequiredValue(folder);
            IReadOnlyList<CatalogEntry> entries = BackupCatalog.Read(new ReadOnlyFileSystem(), parent);
            WarnOfFutureDates(context, entries);
            using var archive = StepArchive.Open(ArchiveDirectory.ForReading(parent), entries);
            MomentDirectory.WarnOfFaults(context, archive);
            bool hasOnlySpans = context.Parsed.GetValue(spans);
            Report report = hasOnlySpans ? new Report() : BackupReports.List(entries);

            // Programs read one list.
            bool hasSpans = hasOnlySpans || context.Format == OutputFormat.Table;
            context.Print(hasSpans ? report.List(ArchiveReports.Spans(archive)) : report);
            return Task.FromResult(ExitCode.Success);
        });
        return command;
    }

    private static Command BuildVerify(CommandRunner runner)
    {
        Argument<string> folder = Folder("The backup directory, or the directory of an archive's restore points.");
        var record = new Option<bool>("--record")
        {
            Description = "Records the backup's time in its cluster, for 'cluster status' and the alert.",
        };
        var command = new Command(
            "verify",
            "Verifies a backup's checksums and counts, without a cluster. Exit code 6: the backup is corrupt.")
        {
            folder, record,
        };
        runner.Attach(command, (context, cancellationToken) => VerifyAsync(
            context, context.Parsed.GetRequiredValue(folder), context.Parsed.GetValue(record), cancellationToken));
        return command;
    }

    private static async Task<int> RunAsync(
        CommandContext context, BackupOptions options, CancellationToken cancellationToken)
    {
        await using IKvData data = await context.OpenDataAsync(Patience, cancellationToken);
        await using KvAdmin admin = context.OpenAdministration(Patience);
        var backup = new ClusterBackup(data, admin, OutputOf(context), TimeProvider.System);
        context.Print(ReportOf(await backup.TakeAsync(options, cancellationToken)));
        return ExitCode.Success;
    }

    private static async Task<int> VerifyArchiveAsync(
        CommandContext context, string folder, CancellationToken cancellationToken)
    {
        var directory = ArchiveDirectory.ForReading(folder);
        using var archive = StepArchive.Open(directory, directory.ReadBackups());
        IReadOnlyList<DamagedBackupException> damage =
            await ArchiveCheckup.RunAsync(directory, archive, cancellationToken);
        context.Print(new Report().Fact("whole", "whole", Cell.Of(damage.Count == 0))
            .List(ArchiveReports.Spans(archive)).List(BackupReports.Damage(damage)));
        return damage.Count == 0 ? ExitCode.Success : throw BackupVerifier.Corrupt(folder, damage);
    }

    private static async Task<int> VerifyAsync(
        CommandContext context, string folder, bool records, CancellationToken cancellationToken)
    {
        if (Directory.Exists(ArchiveDirectory.ForReading(folder).Folder))
        {
            return records
                ? throw CtlException.Usage($"--record needs one backup, and {folder} is an archive; name a point in it")
                : await VerifyArchiveAsync(context, folder, cancellationToken);
        }

        var backup = FinishedBackup.Open(new ReadOnlyFileSystem(), folder);
        if (records && backup.Manifest.Range is not null)
        {
            throw CtlException.Failure($"{folder} holds only a range of keys; --record needs a backup of the cluster");
        }

        CheckupResult checkup =
            await new BackupVerifier(OutputOf(context)).CheckAsync(backup, KvRange.All, cancellationToken);
        WarnOfFutureDates(context, [new CatalogEntry(folder, backup.Manifest, Fault: null)]);
        context.Print(BackupReports.Checkup(backup, checkup));
        if (checkup.Damage.Count > 0)
        {
            throw BackupVerifier.Corrupt(folder, checkup.Damage);
        }

        if (checkup.Contents.ValueBytesMax > Protocol.Limits.Default.ValueBytesMax)
        {
            context.Warn($"a target needs limits.valueBytesMax of at least {checkup.Contents.ValueBytesMax}");
        }

        if (records)
        {
            await using KvAdmin admin = context.OpenAdministration(Patience);
            await ClusterBackup.RecordAsync(admin, backup.Manifest, cancellationToken);
        }

        return ExitCode.Success;
    }
}
