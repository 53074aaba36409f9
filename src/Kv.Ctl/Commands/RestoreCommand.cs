using System.CommandLine;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Ctl.Output;
using Kv.Engine.Files;
using Kv.Recovery.Backup;
using Kv.Recovery.Backup.Partial;
using Kv.Recovery.Data;
using Kv.Recovery.Text;

namespace Kv.Ctl.Commands;

internal static class RestoreCommand
{
    public static Command Build(CommandRunner runner)
    {
        var options = new RestoreOptions();
        var command = new Command(
            "restore",
            "Restores a backup into an empty cluster, or some of its keys into a live one. Repeat the command to "
                + "resume an interrupted restore.");
        options.AddTo(command);
        runner.Attach(command, (context, cancellationToken) => RunAsync(context, options, cancellationToken));
        return command;
    }

    private static async Task<int> RunAsync(
        CommandContext context, RestoreOptions options, CancellationToken cancellationToken)
    {
        ParseResult parsed = context.Parsed;
        string folder = parsed.GetRequiredValue(options.Folder);
        using MomentDirectory? directory =
            parsed.GetValue(options.At) is null ? null : new MomentDirectory(context, folder);
        FinishedBackup backup = directory is null
            ? FinishedBackup.Open(new ReadOnlyFileSystem(), folder)
            : await ChooseAsync(context, options, directory, cancellationToken);
        if (backup.Manifest.Range is null && !options.IsPartial(parsed.CommandResult))
        {
            return await RestoreAllAsync(context, options, backup, cancellationToken);
        }

        if (parsed.GetValue(options.AdvanceSequences) is not null)
        {
            throw CtlException.Usage($"{backup.Folder} holds only a range of keys; leave out --advance-sequences");
        }

        await RequireClosedAsync(context, options, backup, cancellationToken);
        if (parsed.GetValue(options.Lost))
        {
            PartialRestoreOptions lost = options.Partial(parsed) with
            {
                AllowsOtherCluster = parsed.GetValue(options.Cluster) == backup.Manifest.ClusterId,
            };
            return await LostKeyCommands.RestoreAsync(
                context, backup, lost, parsed.GetValue(options.DryRun), cancellationToken);
        }

        string? moment = MomentOf(parsed, options, backup);
        return await new PartialRestoreCommand(context, backup, options.Partial(parsed), moment)
            .RunAsync(parsed.GetValue(options.DryRun), parsed.GetValue(options.Yes), cancellationToken);
    }

    private static async Task<FinishedBackup> ChooseAsync(
        CommandContext context, RestoreOptions options, MomentDirectory directory, CancellationToken cancellationToken)
    {
        DateTimeOffset at = context.Parsed.GetValue(options.At)!.Value;
        ulong? named = context.Parsed.GetValue(options.Cluster);
        if (options.IsPartial(context.Parsed.CommandResult))
        {
            FinishedBackup part = await directory.ChooseAsync(at, named, named ?? await ReadIdAsync());

            // No step is made while keys are lost, so there the newest one stays the same.
            if (!context.Parsed.GetValue(options.Lost) && directory.Moments.Archive.Timelines.Count > 0)
            {
                RequireRepeatable(part.Manifest, at);
            }

            return part;
        }

        // The cluster of a full restore is new: its own points are not the ones that are wanted.
        FinishedBackup chosen = await directory.ChooseAsync(at, named);
        await using IKvData target = await context.OpenDataAsync(BackupCommands.Patience, cancellationToken);
        RestoreMark? mark = await RestoreMark.FindAsync(target.Client, cancellationToken);
        bool hasMovedOn = mark is not null && mark.At == at && mark.Backup != chosen.Manifest.Id;
        FinishedBackup? first = hasMovedOn ? directory.Moments.Find(mark!.Backup) : null;
        if (first is null || first.Manifest.ClusterId != chosen.Manifest.ClusterId)
        {
            return chosen;
        }

        await context.Environment.Error.WriteLineAsync(
            MessageText.OneLine($"but this resumes an earlier restore, so {RestoreMoment.Describe(first)}"));
        return first;

        async Task<ulong> ReadIdAsync()
        {
            await using IKvData data = await context.OpenDataAsync(BackupCommands.Patience, cancellationToken);
            return await ClusterDescription.ReadIdAsync(data, cancellationToken);
        }
    }

    /// <summary>
    /// A restore into a live cluster records nothing, so only its time keeps its moment (Archive law).
    /// </summary>
    private static void RequireRepeatable(BackupManifest chosen, DateTimeOffset at)
    {
        if (at > chosen.Date && at > TimeProvider.System.GetUtcNow())
        {
            throw CtlException.Usage(
                "an archive's newest moment changes every second, so a resumed restore would get another one; give "
                    + $"--at {TimeText.FormatExact(TimeText.RoundUpToMs(chosen.Date))}, or a time before the writes "
                    + "that you want to undo");
        }
    }

    /// <summary>Null = the choice by --at has named the moment already.</summary>
    private static string? MomentOf(ParseResult parsed, RestoreOptions options, FinishedBackup backup) =>
        parsed.GetValue(options.At) is null ? RestoreMoment.DescribeNamed(new ReadOnlyFileSystem(), backup) : null;

    private static async Task<int> RestoreAllAsync(
        CommandContext context, RestoreOptions options, FinishedBackup backup, CancellationToken cancellationToken)
    {
        context = context with { Connection = context.Connection with { IsRestore = true } };
        BackupOutput output = BackupCommands.OutputOf(context);
        bool isDryRun = context.Parsed.GetValue(options.DryRun);
        long? advance = context.Parsed.GetValue(options.AdvanceSequences);
        CheckupResult checkup =
            await new BackupVerifier(output).RequireWholeAsync(backup, KvRange.All, cancellationToken);
        backup = backup.Counted(checkup.Contents);
        await using IKvData data = await context.OpenDataAsync(BackupCommands.Patience, cancellationToken);
        await using KvAdmin admin = context.OpenAdministration(BackupCommands.Patience);
        await RequireClosedAsync(context, options, backup, cancellationToken);

        TimeProvider clock = TimeProvider.System;
        long start = clock.GetTimestamp();
        var restore = new FullRestore(data, admin, context.Parsed.GetValue(options.Concurrency), output)
        {
            Announcement = MomentOf(context.Parsed, options, backup),
            At = context.Parsed.GetValue(options.At),
        };
        long expiredCount = await restore.RunAsync(backup, checkup.Contents, advance, isDryRun, cancellationToken);
        context.Print(BackupReports
            .Describe(new Report().Fact("restored", "done", Cell.Of(!isDryRun)), backup.Folder, backup.Manifest)
            .Fact("left out, since their time was over", "ended", Cell.Of((ulong)expiredCount))
            .Fact("time", "ms", Cell.Ms((ulong)clock.GetElapsedTime(start).TotalMilliseconds)));
        return ExitCode.Success;
    }

    /// <exception cref="CtlException">The data was protected by access control, and would be open to all.</exception>
    private static async Task RequireClosedAsync(
        CommandContext context, RestoreOptions options, FinishedBackup backup, CancellationToken cancellationToken)
    {
        if (!backup.Manifest.IsClosed || context.Parsed.GetValue(options.AllowOpen))
        {
            return;
        }

        await using KvAdmin admin = context.OpenAdministration(BackupCommands.Patience);
        if (!await ClusterDescription.IsClosedAsync(admin, cancellationToken))
        {
            throw CtlException.Failure(
                "the backup is of a cluster in access mode on, and this one is open to all: switch the mode on, or "
                + "give --allow-open");
        }
    }
}
