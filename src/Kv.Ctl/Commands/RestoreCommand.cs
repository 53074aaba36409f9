using System.CommandLine;
using Kv.Client.Admin;
using Kv.Ctl.Backup;
using Kv.Ctl.Data;
using Kv.Ctl.Output;
using Kv.Ctl.Transfer;
using Kv.Engine.Files;

namespace Kv.Ctl.Commands;

internal static class RestoreCommand
{
    /// <summary>For one write or read: an election, or a store that starts again, must not end a restore.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    public static Command Build(CommandRunner runner)
    {
        Argument<string> folder = BackupCommands.Folder("The backup directory.");
        Option<int> concurrency = CommandArguments.Concurrency(
            preset: 4, max: 64, "Regions restored at a time, and writes in flight for each");
        Option<bool> dryRun = CommandArguments.DryRun(
            "Verifies the backup and checks that the cluster is empty, and writes nothing.");
        var allowOpen = new Option<bool>("--allow-open")
        {
            Description = "Restores the data of a cluster in access mode on into one that is not.",
        };
        var command = new Command(
            "restore",
            "Restores a backup into an empty cluster. Repeat the command to resume an interrupted restore.")
        {
            folder, concurrency, allowOpen, dryRun,
        };
        runner.Attach(command, (context, cancellationToken) => RunAsync(
            context,
            context.Parsed.GetRequiredValue(folder),
            context.Parsed.GetValue(concurrency),
            context.Parsed.GetValue(dryRun),
            context.Parsed.GetValue(allowOpen),
            cancellationToken));
        return command;
    }

    private static async Task<int> RunAsync(
        CommandContext context, string folder, int concurrency, bool isDryRun, bool allowsOpen,
        CancellationToken cancellationToken)
    {
        CtlEnvironment environment = context.Environment;
        var backup = FinishedBackup.Open(new ReadOnlyFileSystem(), folder);
        await BackupCommands.RequireWholeAsync(context, backup, cancellationToken);
        await using IKvData data = await context.OpenDataAsync(Patience, cancellationToken);
        await using KvAdmin admin = context.OpenAdministration(Patience);
        if (backup.Manifest.IsClosed && !allowsOpen
            && (await admin.GetPolicyAsync(new(), cancellationToken)).Policy.Mode != Protocol.V1.AccessMode.On)
        {
            throw CtlException.Failure(
                "the backup is of a cluster in access mode on, and this one is open to all: switch the mode on, or "
                + "give --allow-open");
        }

        var counters = new TransferCounters();
        TimeProvider clock = TimeProvider.System;
        long start = clock.GetTimestamp();
        var runner = new RestoreRunner(data, admin, backup, concurrency, counters, environment.Error);
        await TransferDisplay.RunAsync(
            isDryRun ? "checking" : "restoring",
            counters, environment.Error, environment.IsErrorTerminal, clock,
            async () =>
            {
                await (isDryRun ? runner.CheckAsync(cancellationToken) : runner.RunAsync(cancellationToken));
                return true;
            });
        context.Print(BackupReports
            .Describe(new Report().Fact("restored", "done", Cell.Of(!isDryRun)), folder, backup.Manifest)
            .Fact("left out, since their time was over", "ended", Cell.Of((ulong)runner.EndedCount))
            .Fact("time", "ms", Cell.Ms((ulong)clock.GetElapsedTime(start).TotalMilliseconds)));
        return ExitCode.Success;
    }
}
