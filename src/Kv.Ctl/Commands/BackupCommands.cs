using System.CommandLine;
using Kv.Client.Admin;
using Kv.Ctl.Backup;
using Kv.Ctl.Data;
using Kv.Ctl.Output;
using Kv.Ctl.Text;
using Kv.Ctl.Transfer;
using Kv.Engine.Files;

namespace Kv.Ctl.Commands;

/// <summary>
/// Backups of a cluster. The libraries for durable files are loaded by these commands alone: nothing here names their
/// types outside of the actions.
/// </summary>
internal static class BackupCommands
{
    private const int MiB = 1024 * 1024;

    /// <summary>In MiB: what users of the cluster hardly feel.</summary>
    private const int RatePreset = 20;

    /// <summary>For one read: an election, or a store that starts again, must not end a backup.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    public static Command Build(CommandRunner runner)
    {
        Argument<string> folder = Folder("The backup directory, which must be empty or not exist.");
        Option<int> concurrency = CommandArguments.Concurrency(preset: 4, max: 64, "Regions copied at a time");
        var perRegion = new Option<bool>("--per-region")
        {
            Description = "Copies each region at its own point in time: writers never pause, and an interrupted backup "
                + "resumes (default: one point in time for all regions).",
        };
        var rate = new Option<int>("--rate")
        {
            Description =
                $"The read rate limit, in MiB of keys and values per second; 0 = no limit (default: {RatePreset}).",
            HelpName = "n",
            DefaultValueFactory = static _ => RatePreset,
            CustomParser = static result =>
                CommandArguments.Parse(result, static text => CommandArguments.Number(text, 0, MiB)),
        };
        var command = new Command("backup", "Backs up a running cluster into a directory.")
        {
            folder, concurrency, perRegion, rate, BuildVerify(runner),
        };
        runner.Attach(command, (context, cancellationToken) => RunAsync(
            context,
            new BackupOptions
            {
                Folder = context.Parsed.GetRequiredValue(folder),
                Concurrency = context.Parsed.GetValue(concurrency),
                IsPerRegion = context.Parsed.GetValue(perRegion),
                BytesPerSecond = (long)context.Parsed.GetValue(rate) * MiB,
            },
            cancellationToken));
        return command;
    }

    public static Argument<string> Folder(string description) => new("folder") { Description = description };

    /// <exception cref="CtlException">Something in it is damaged.</exception>
    public static async Task RequireWholeAsync(
        CommandContext context, FinishedBackup backup, CancellationToken cancellationToken)
    {
        IReadOnlyList<DamagedBackupException> damage = await CheckAsync(context, backup, cancellationToken);
        if (damage.Count > 0)
        {
            throw Damaged(backup.Folder, damage);
        }
    }

    private static Command BuildVerify(CommandRunner runner)
    {
        Argument<string> folder = Folder("The backup directory.");
        var command = new Command(
            "verify",
            "Verifies a backup's checksums and counts, without a cluster. Exit code 6: the backup is corrupt.")
        {
            folder,
        };
        runner.Attach(command, (context, cancellationToken) => VerifyAsync(
            context, context.Parsed.GetRequiredValue(folder), cancellationToken));
        return command;
    }

    private static async Task<int> RunAsync(
        CommandContext context, BackupOptions options, CancellationToken cancellationToken)
    {
        CtlEnvironment environment = context.Environment;
        await using IKvData data = await context.OpenDataAsync(Patience, cancellationToken);
        await using KvAdmin admin = context.OpenAdministration(Patience);
        var counters = new TransferCounters();
        TimeProvider clock = TimeProvider.System;
        long start = clock.GetTimestamp();
        var runner = new BackupRunner(data, admin, options, counters, environment.Error);
        BackupManifest manifest = await TransferDisplay.RunAsync(
            "backing up", counters, environment.Error, environment.IsErrorTerminal, clock,
            () => runner.RunAsync(cancellationToken));
        context.Print(BackupReports
            .Describe(new Report().Fact("backed up", "done", Cell.Of(true)), options.Folder, manifest)
            .Fact("time", "ms", Cell.Ms((ulong)clock.GetElapsedTime(start).TotalMilliseconds)));
        return ExitCode.Success;
    }

    private static async Task<int> VerifyAsync(
        CommandContext context, string folder, CancellationToken cancellationToken)
    {
        var backup = FinishedBackup.Open(new ReadOnlyFileSystem(), folder);
        IReadOnlyList<DamagedBackupException> damage = await CheckAsync(context, backup, cancellationToken);
        context.Print(BackupReports.Checkup(backup, damage));
        return damage.Count == 0 ? ExitCode.Success : throw Damaged(folder, damage);
    }

    private static Task<IReadOnlyList<DamagedBackupException>> CheckAsync(
        CommandContext context, FinishedBackup backup, CancellationToken cancellationToken)
    {
        var counters = new TransferCounters();
        return TransferDisplay.RunAsync(
            "verifying", counters, context.Environment.Error, context.Environment.IsErrorTerminal, TimeProvider.System,
            () => Task.Run(() => BackupCheckup.Run(backup, counters, cancellationToken), cancellationToken));
    }

    private static CtlException Damaged(string folder, IReadOnlyList<DamagedBackupException> damage)
    {
        string more = damage.Count > 1
            ? $"; and {QuantityText.Of(damage.Count - 1, "other file", "other files")}"
            : "";
        return new CtlException(ExitCode.Damaged, $"{folder} is corrupt: {damage[0].Message}{more}");
    }
}
