using System.CommandLine;
using Kv.Client;
using Kv.Ctl.Data;
using Kv.Ctl.Output;

namespace Kv.Ctl.Commands;

internal static class DeleteRangeCommand
{
    /// <summary>A dry run counts no further: whoever deletes so many keys wants to know that, not how many.</summary>
    private const int KeysCountedMax = 100_000;

    public static Command Build(CommandRunner runner)
    {
        var range = new RangeOptions();
        var yes = new Option<bool>("--yes", "-y") { Description = "Confirms the delete." };
        var all = new Option<bool>("--all") { Description = "Deletes all keys." };
        Option<bool> dryRun = CommandArguments.DryRun("Counts the keys in the range, and deletes nothing.");
        var command = new Command(
            "delete-range", "Deletes all keys of a range, region by region. Sequences are kept.");
        range.AddTo(command);
        command.Options.Add(yes);
        command.Options.Add(all);
        command.Options.Add(dryRun);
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
            else if (isRange && !result.GetValue(yes) && !result.GetValue(dryRun))
            {
                result.AddError("delete-range deletes permanently: check with --dry-run first, then add --yes");
            }
        });
        runner.Attach(command, async (context, cancellationToken) =>
        {
            ScanRange wanted = range.Range(context.Parsed);
            if (wanted is { Start.Length: 0, End: null } && !context.Parsed.GetValue(all))
            {
                throw CtlException.Usage("this range is every key; give --all instead if that is what you want");
            }

            await using IKvData data = await context.OpenDataAsync(cancellationToken);
            if (context.Parsed.GetValue(dryRun))
            {
                context.Print(await CountAsync(data, wanted, cancellationToken));
                return ExitCode.Success;
            }

            DeleteRangeResult deleted = await data.DeleteRangeAsync(wanted, cancellationToken);
            context.Print(new Report().Fact(
                "deleted in regions", "regions", Cell.Of((ulong)deleted.RegionCount)));
            return ExitCode.Success;
        });
        return command;
    }

    private static async Task<Report> CountAsync(IKvData data, ScanRange range, CancellationToken cancellationToken)
    {
        ulong keys = 0;
        ScanRange counted = range with { KeysOnly = true, Limit = KeysCountedMax + 1 };
        await foreach (KeyValueRow _ in data.ScanAsync(counted, cancellationToken))
        {
            keys++;
        }

        return new Report()
            .Fact("deleted", "done", Cell.Of(false))
            .Fact("keys in the range", "keys", Cell.Of(Math.Min(keys, KeysCountedMax)))
            .Fact("and more", "more", Cell.Of(keys > KeysCountedMax));
    }
}
