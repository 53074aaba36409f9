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
        FinishedBackup backup = await OpenAsync(context, options, cancellationToken);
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

    private static async Task<FinishedBackup> OpenAsync(
        CommandContext context, RestoreOptions options, CancellationToken cancellationToken)
    {
        var files = new ReadOnlyFileSystem();
        string folder = context.Parsed.GetRequiredValue(options.Folder);
        if (context.Parsed.GetValue(options.At) is not { } time)
        {
            return FinishedBackup.Open(files, folder);
        }

        PointCandidate[] points = BackupCatalog.ReadPoints(files, folder, context.Warn);
        ulong? named = context.Parsed.GetValue(options.Cluster);
        ulong? own = null;

        // The cluster of a full restore is new: its own points are not the ones that are wanted.
        if (named is null && options.IsPartial(context.Parsed.CommandResult))
        {
            await using IKvData data = await context.OpenDataAsync(BackupCommands.Patience, cancellationToken);
            ulong id = await ClusterDescription.ReadIdAsync(data, cancellationToken);
            own = points.Any(point => point.ClusterId == id) ? id : null;
        }

        PointCandidate chosen = await PointOptions.ChoiceIn(context, folder)
            .ChooseAsync(points, time, named ?? SitePoints.FindPrimaryAt(points, own, time));

        // The points of 0.6.0 do not say which site served.
        if (named is null && points.Where(point => point.ClusterId != chosen.ClusterId && point.Term >= chosen.Term)
            .LastOrDefault(point => point.Time > chosen.Time && point.Time <= time) is { } nearer)
        {
            throw CtlException.Failure(
                $"{nearer.Name} of another cluster is nearer than {chosen.Name}; name the cluster that was the primary "
                    + $"then, with --cluster {new Base.ClusterId(nearer.ClusterId)} or --cluster "
                    + new Base.ClusterId(chosen.ClusterId));
        }

        var backup = FinishedBackup.Open(files, chosen.Name);
        await context.Environment.Error.WriteLineAsync(
            MessageText.OneLine(RestoreMoment.DescribeChosen(files, backup, folder, time)));
        return backup;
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
        await using IKvData data = await context.OpenDataAsync(BackupCommands.Patience, cancellationToken);
        await using KvAdmin admin = context.OpenAdministration(BackupCommands.Patience);
        await RequireClosedAsync(context, options, backup, cancellationToken);

        TimeProvider clock = TimeProvider.System;
        long start = clock.GetTimestamp();
        var restore = new FullRestore(data, admin, context.Parsed.GetValue(options.Concurrency), output)
        {
            Announcement = MomentOf(context.Parsed, options, backup),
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
