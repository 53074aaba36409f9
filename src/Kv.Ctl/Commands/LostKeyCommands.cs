using System.CommandLine;
using Kv.Client;
using Kv.Client.Core;
using Kv.Client.Health;
using Kv.Ctl.Output;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;
using Kv.Recovery.Backup;
using Kv.Recovery.Backup.Partial;
using Kv.Recovery.Data;

namespace Kv.Ctl.Commands;

/// <summary>The two ways to end the loss of a re-created region's keys: a restore, or opening it empty.</summary>
internal static class LostKeyCommands
{
    public static Command BuildOpen(CommandRunner runner)
    {
        var yes = new Option<bool>("--yes", "-y") { Description = "Confirms that the lost keys are given up." };
        var command = new Command(
            "open", "Opens the ranges whose keys are lost, empty. Applications then find those keys absent.")
        {
            yes,
        };
        runner.Attach(command, async (context, cancellationToken) =>
        {
            KeyInterval[] ranges = await FindAsync(context, cancellationToken);
            if (!context.Parsed.GetValue(yes))
            {
                context.Print(ReportOf("opened", isDone: false, ranges));
                throw CtlException.Usage(
                    "the keys of these ranges would be absent, and their sequences would start at 0: add --yes, or "
                        + "bring them back with 'kvctl restore DIRECTORY --at latest --lost'");
            }

            await using IKvData data = await OpenDataAsync(context, cancellationToken);
            foreach (KeyInterval range in ranges)
            {
                // A restore that was interrupted has left some of the keys.
                await data.Client.DeleteRangeAsync(RangeOf(range), cancellationToken);
                await OpenAsync(data, range, cancellationToken);
            }

            context.Print(ReportOf("opened", isDone: true, ranges));
            return ExitCode.Success;
        });
        return command;
    }

    /// <summary>Restores each lost range, and then opens it. No application has used it meanwhile.</summary>
    public static async Task<int> RestoreAsync(
        CommandContext context, FinishedBackup backup, PartialRestoreOptions options, bool isDryRun,
        CancellationToken cancellationToken)
    {
        KeyInterval[] ranges = await FindAsync(context, cancellationToken);
        BackupOutput output = BackupCommands.OutputOf(context);
        await using IKvData data = await OpenDataAsync(context, cancellationToken);
        RequireCovered(backup, ranges);
        if (backup.Manifest.ClusterId is var source and not 0
            && source != await ClusterDescription.ReadIdAsync(data, cancellationToken) && !options.AllowsOtherCluster)
        {
            throw CtlException.Failure(
                $"the backup is of another cluster, {new Base.ClusterId(source)}; if it has this cluster's keys, "
                    + "name it with --cluster");
        }

        var writer = new ConditionalWriter(data.Client, TimeProvider.System);
        var runner = new PartialRestoreRunner(data, writer, options, output, TimeProvider.System);
        ulong keyCount = 0;
        foreach (KeyInterval lost in ranges)
        {
            var range = new RestoredRange(backup, prefix: [], to: [], RangeOf(lost))
            {
                IncludesLocks = options.IncludesLocks,
                SequenceGap = SequenceGap.Default,
            };
            await new BackupVerifier(output).RequireWholeAsync(backup, range.Source, cancellationToken);
            keyCount += (ulong)(await runner.RunAsync(backup, range, !isDryRun, cancellationToken)).SavedCount;
            if (writer.ConflictCount > 0)
            {
                throw CtlException.Failure("another restore writes the same keys: stop it, and run the command again");
            }

            if (!isDryRun)
            {
                await OpenAsync(data, lost, cancellationToken);
            }
        }

        context.Print(ReportOf("restored", !isDryRun, ranges)
            .Fact("directory", "folder", Cell.Of(backup.Folder))
            .Fact("from", "unix_ms", BackupReports.TimeOf(backup.Manifest))
            .Fact("keys in the backup", "keys", Cell.Of(keyCount)));
        return ExitCode.Success;
    }

    /// <summary>Outside of a saved range a backup knows nothing, so the keys there would count as absent.</summary>
    private static void RequireCovered(FinishedBackup backup, KeyInterval[] ranges)
    {
        if (backup.Manifest.Range is { } saved && ranges.Select(RangeOf).Any(range => range.And(saved) != range))
        {
            throw CtlException.Failure($"{backup.Folder} holds only a range of keys, which lacks some that are lost");
        }
    }

    /// <summary>Neighboring regions are one range, since a restore splits its region.</summary>
    /// <exception cref="CtlException">No keys are lost.</exception>
    private static async Task<KeyInterval[]> FindAsync(CommandContext context, CancellationToken cancellationToken)
    {
        ClusterSurvey survey = await HealthCommands.SurveyAsync(context, cancellationToken);
        List<KeyInterval> ranges = [];
        foreach (KeyInterval range in survey.Regions.Where(static region => region.IsLost)
            .Select(static region => KeyInterval.Of(region.Descriptor)))
        {
            if (ranges is [.., var last] && last.End == range.Start)
            {
                ranges[^1] = last with { End = range.End };
            }
            else
            {
                ranges.Add(range);
            }
        }

        return ranges.Count > 0
            ? [.. ranges]
            : throw CtlException.Failure(survey.RangesWithoutRegion(KeySpace.UserStart, KeySpace.UserEnd).Length == 0
                ? "no region waits for lost keys: nothing is lost, or it has been restored or opened already"
                : "no region waits for lost keys yet: those without any replica need 'kvctl unsafe recover --recreate' "
                    + "first");
    }

    private static async Task<IKvData> OpenDataAsync(CommandContext context, CancellationToken cancellationToken)
    {
        // Like the writes of a standby's services, these pass read-only mode and quotas.
        context = context with
        {
            Connection = context.Connection with { IsForLostKeys = true, IsStandbyService = true },
        };
        return await context.OpenDataAsync(BackupCommands.Patience, cancellationToken);
    }

    private static async Task OpenAsync(IKvData data, KeyInterval range, CancellationToken cancellationToken) =>
        await KvClient.Inside(data.Client)!.RunAsync(
            new WriteModeOperation(new WriteMode(), range) { OpensLostKeys = true }, cancellationToken);

    private static KvRange RangeOf(KeyInterval range) => KvRange.OpenWhereEmpty(range.Start.Memory, range.End.Memory);

    private static Report ReportOf(string verb, bool isDone, KeyInterval[] ranges)
    {
        var list = new ReportList("ranges", [new("start", "start_key"), new("end", "end_key")]);
        list.Rows.AddRange(ranges.Select(
            static range => (Cell[])[AdminReports.Bound(range.Start.Memory), AdminReports.Bound(range.End.Memory)]));
        return new Report().Fact(verb, "done", Cell.Of(isDone)).List(list);
    }
}
