using System.CommandLine;
using Google.Protobuf;
using Kv.Client.Admin;
using Kv.Ctl.Output;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Recovery.Text;

namespace Kv.Ctl.Commands;

internal static class DuCommand
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    private static readonly Column[] Columns =
    [
        new("prefix", "prefix"), new("size", "bytes", IsNumber: true), new("on disk", "disk_bytes", IsNumber: true),
    ];

    public static Option<byte[]?> NewSeparator()
    {
        Option<byte[]?> separator = CommandArguments.KeyOption("--separator", "What ends a level (default: /).");
        separator.CustomParser = static result => CommandArguments.Parse(result, ParseSeparator);
        return separator;
    }

    public static Command Build(CommandRunner runner)
    {
        var prefix = new Argument<byte[]?>("prefix")
        {
            Description = "The prefix, such as orders/ (default: all keys).",
            Arity = ArgumentArity.ZeroOrOne,
            CustomParser = static result => CommandArguments.Parse(result, ByteText.Parse),
        };
        Option<byte[]?> separator = NewSeparator();
        Option<int> limit = CommandArguments.RowLimit("prefixes", SizeSums.LevelsMax);
        var command = new Command("du", "Estimates the size below each next level of keys, the largest first.")
        {
            prefix, separator, limit,
        };
        runner.Attach(command, async (context, cancellationToken) =>
        {
            var request = new PrefixSizesRequest
            {
                Prefix = ByteString.CopyFrom(context.Parsed.GetValue(prefix) ?? []),
                Separator = ByteString.CopyFrom(context.Parsed.GetValue(separator) ?? []),
            };
            await using KvAdmin admin = context.OpenAdministration(Patience);
            PrefixSizesResponse sizes = await admin.PrefixSizesAsync(request, cancellationToken);
            context.Print(ReportOf(sizes.Total, [.. sizes.Levels.Take(context.Parsed.GetValue(limit))]));
            return ExitCode.Success;
        });
        return command;
    }

    private static byte[] ParseSeparator(string text) => ByteText.Parse(text) is { Length: > 0 } separator
        ? separator
        : throw new FormatException("it is empty; name the characters that end a level, such as ':'");

    private static Report ReportOf(PrefixSize total, PrefixSize[] levels)
    {
        var list = new ReportList("prefixes", Columns) { IsHiddenWhenEmpty = true };
        ulong otherBytes = total.Bytes;
        foreach (PrefixSize level in levels)
        {
            list.Rows.Add([Cell.Key(level.Prefix.Memory), Cell.Bytes(level.Bytes), Cell.Bytes(level.DiskBytes)]);
            otherBytes -= level.Bytes;
        }

        return new Report()
            .Fact("total size", "bytes", Cell.Bytes(total.Bytes))
            .Fact("on disk", "disk_bytes", Cell.Bytes(total.DiskBytes))
            .Fact("not listed", "other_bytes", Cell.Bytes(otherBytes))
            .List(list);
    }
}
