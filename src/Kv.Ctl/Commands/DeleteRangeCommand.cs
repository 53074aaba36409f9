using System.CommandLine;
using Kv.Client;
using Kv.Ctl.Output;
using Kv.Ctl.Text;
using Kv.Engine.Files;
using Kv.Recovery.Backup;
using Kv.Recovery.Backup.Partial;
using Kv.Recovery.Data;

namespace Kv.Ctl.Commands;

internal static class DeleteRangeCommand
{
    public static Command Build(CommandRunner runner)
    {
        var range = new RangeOptions { RejectsEmpty = true };
        var yes = new Option<bool>("--yes", "-y") { Description = "Confirms the delete." };
        var all = new Option<bool>("--all") { Description = "Selects all keys." };
        Option<bool> dryRun = CommandArguments.DryRun("Counts the keys in the range, and deletes nothing.");
        var save = new Option<string?>("--save")
        {
            Description = "Saves the keys into this empty directory first, and prints the command that restores them.",
            HelpName = "dir",
        };
        var command = new Command(
            "delete-range", "Deletes all keys of a range, region by region. Sequences are kept.");
        range.AddTo(command);
        command.Options.Add(yes);
        command.Options.Add(all);
        command.Options.Add(dryRun);
        command.Options.Add(save);
        command.Validators.Add(result =>
        {
            bool isRange = range.IsGiven(result);
            if (isRange && result.GetValue(all))
            {
                result.AddError("--all is every key; leave out --prefix, --start and --end");
            }
            else if (!isRange && !result.GetValue(all))
            {
                result.AddError("delete-range needs --prefix, --start or --end; to delete every key give --all");
            }
            else if (!result.GetValue(yes) && !result.GetValue(dryRun))
            {
                result.AddError(
                    "delete-range deletes permanently: check with --dry-run first, then add --yes; --save DIR keeps "
                        + "a copy of the keys");
            }
        });
        runner.Attach(command, async (context, cancellationToken) =>
        {
            ScanRange wanted = range.Range(context.Parsed);
            string? folder = context.Parsed.GetValue(save);
            if (folder is not null)
            {
                // It rejects a directory that is in use, which a dry run has to report too.
                BackupFolder.FindUnfinished(folder);
            }

            await using IKvData data = await context.OpenDataAsync(cancellationToken);
            if (context.Parsed.GetValue(dryRun))
            {
                long keys = await data.CountAsync(wanted, cancellationToken);
                context.Print(new Report()
                    .Fact("deleted", "done", Cell.Of(false))
                    .Fact("keys in the range", "keys", Cell.Of((ulong)keys)));
                return ExitCode.Success;
            }

            Report saved = folder is null || wanted.IsEmpty
                ? new Report()
                : await SaveAsync(context, data, wanted, folder, cancellationToken);
            DeleteRangeResult deleted = await data.DeleteRangeAsync(wanted, cancellationToken);
            context.Print(saved.Fact("deleted in regions", "regions", Cell.Of((ulong)deleted.RegionCount)));
            return ExitCode.Success;
        });
        return command;
    }

    private static async Task<Report> SaveAsync(
        CommandContext context, IKvData data, ScanRange range, string folder, CancellationToken cancellationToken)
    {
        BackupManifest saved = await BackupCommands.SaveRangeAsync(
            context, data, folder, new KvRange(range.Start, range.End), cancellationToken);
        await WarnWithoutWriteAsync(context, data, folder, cancellationToken);
        string[] undo = ["kvctl", "restore", Path.GetFullPath(folder), "--missing", .. context.Connection.GivenOptions];
        return new Report()
            .Fact("saved keys", "saved_keys", Cell.Of((ulong)saved.RowCount))
            .Fact("undo with", "undo", Cell.Of(string.Join(' ', undo.Select(ShellWords.Quote))));
    }

    /// <summary>The undo needs the right to write, which does not come with the right to delete a range.</summary>
    private static async Task WarnWithoutWriteAsync(
        CommandContext context, IKvData data, string folder, CancellationToken cancellationToken)
    {
        List<ReadOnlyMemory<byte>> first = await FinishedBackup.Open(new ReadOnlyFileSystem(), folder)
            .ReadRangeAsync(KvRange.All).Take(1).Select(static row => row.Key).ToListAsync(cancellationToken);
        if (first.Count == 0)
        {
            return;
        }

        try
        {
            await new ConditionalWriter(data.Client, TimeProvider.System).RequireRightsAsync(first, cancellationToken);
        }
        catch (KvAccessDeniedException denied)
        {
            context.Warn($"{denied.Message}; only a user with that right can undo this delete");
        }
    }
}
