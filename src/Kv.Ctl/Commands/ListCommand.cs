using System.CommandLine;
using Kv.Client;
using Kv.Ctl.Output;
using Kv.Recovery.Data;
using Kv.Recovery.Text;

namespace Kv.Ctl.Commands;

internal static class ListCommand
{
    private const long RowsDefault = 1_000;
    private const long RowsMax = 1_000_000;

    public static Command Build(CommandRunner runner)
    {
        var prefix = new Argument<byte[]?>("prefix")
        {
            Description = "The prefix to list, such as logs/ (default: all keys).",
            Arity = ArgumentArity.ZeroOrOne,
            CustomParser = static result => CommandArguments.Parse(result, ByteText.Parse),
        };
        Option<byte[]?> separator = DuCommand.NewSeparator();
        var limit = new Option<long?>("--limit", "-n")
        {
            Description = $"The maximum number of rows, up to {RowsMax} (default: {RowsDefault}).",
            HelpName = "n",
            CustomParser = result =>
                CommandArguments.Parse(result, text => CommandArguments.Number(text, 1L, RowsMax)),
        };
        var command = new Command("ls", "Lists the keys and levels directly below a prefix, and reads no deeper ones.")
        {
            prefix, separator, limit,
        };
        runner.Attach(command, async (context, cancellationToken) =>
        {
            var options = new ScanOptions
            {
                Prefix = context.Parsed.GetValue(prefix),
                Delimiter = context.Parsed.GetValue(separator) is [_, ..] given ? given : "/"u8.ToArray(),
                KeysOnly = true,
                Limit = context.Parsed.GetValue(limit) ?? RowsDefault,
            };
            await using IKvData data = await context.OpenDataAsync(cancellationToken);
            KvPage page = await data.Client.ScanPageAsync(options, cancellationToken);
            var list = new ReportList("rows", [new("key", "key"), new("level", "is_level", IsPlain: false)]);
            list.Rows.AddRange(page.Rows.Select(static row => (Cell[])[Cell.Key(row.Key), Cell.Of(row.Revision == 0)]));
            context.Print(new Report().List(list));
            if (page.ContinuationToken is not null)
            {
                context.Warn("there are more rows; raise --limit, or give a longer prefix");
            }

            return ExitCode.Success;
        });
        return command;
    }
}
