using System.CommandLine;
using Google.Protobuf;
using Kv.Client.Admin;
using Kv.Ctl.Output;
using Kv.Ctl.Text;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Recovery.Text;

namespace Kv.Ctl.Commands;

internal static class QuotaCommands
{
    private static readonly Column[] Columns =
    [
        new("prefix", "prefix"), new("used", "used_bytes", IsNumber: true), new("quota", "bytes_max", IsNumber: true),
        new("rejects writes", "reached"),
    ];

    public static Command Build(CommandRunner runner)
    {
        var size = new Argument<long>("size")
        {
            Description = "The limit for the live keys and values, such as 10GiB.",
            CustomParser = static result => CommandArguments.Parse(result, SizeText.Parse),
        };
        return new Command("quota", "Limits the size of the keys and values below a prefix.")
        {
            BuildChange(runner, new("set", "Sets a prefix's quota. At it, writes that add data are rejected."), size),
            BuildChange(runner, new("remove", "Removes a prefix's quota."), size: null),
            BuildList(runner),
        };
    }

    private static Command BuildChange(CommandRunner runner, Command command, Argument<long>? size)
    {
        var prefix = new Argument<byte[]>("prefix")
        {
            Description = "The prefix, such as orders/.",
            Arity = ArgumentArity.ExactlyOne,
            CustomParser = static result => CommandArguments.Parse(result, ByteText.Parse),
        };
        Option<bool> dryRun = CommandArguments.DryRun("Checks the change without making it.");
        command.Add(prefix);
        command.Add(dryRun);
        if (size is not null)
        {
            command.Add(size);
        }

        runner.Attach(command, async (context, cancellationToken) =>
        {
            var request = new SetQuotaRequest
            {
                Prefix = ByteString.CopyFrom(context.Parsed.GetRequiredValue(prefix)),
                BytesMax = size is null ? 0 : (ulong)context.Parsed.GetValue(size),
                DryRun = context.Parsed.GetValue(dryRun),
            };
            await using KvAdmin admin = context.OpenAdministration();
            ulong previous = (await admin.SetQuotaAsync(request, cancellationToken)).PreviousBytesMax;
            if (size is null && previous == 0)
            {
                context.Warn("the prefix has no quota; 'kvctl quota list' lists the quotas");
            }

            context.Print(new Report()
                .Fact("prefix", "prefix", Cell.Key(request.Prefix.Memory))
                .Fact("quota", "bytes_max", BytesOrNone(request.BytesMax))
                .Fact("before", "previous_bytes_max", BytesOrNone(previous))
                .Fact("done", "done", Cell.Of(!request.DryRun)));
            return ExitCode.Success;
        });
        return command;
    }

    private static Command BuildList(CommandRunner runner)
    {
        var command = new Command("list", "Lists the quotas with their usage, as last counted.");
        runner.Attach(command, async (context, cancellationToken) =>
        {
            await using KvAdmin admin = context.OpenAdministration();
            var list = new ReportList("quotas", Columns);
            list.Rows.AddRange((await admin.ClusterStatusAsync(cancellationToken)).Quotas.Select(RowOf));
            context.Print(new Report().List(list));
            return ExitCode.Success;
        });
        return command;
    }

    private static Cell[] RowOf(Quota quota) =>
    [
        Cell.Key(quota.Prefix.Memory), Cell.Bytes(quota.UsedBytes), Cell.Bytes(quota.BytesMax),
        Cell.Of(QuotaRules.IsReached(quota)),
    ];

    private static Cell BytesOrNone(ulong bytes) => bytes == 0 ? Cell.None : Cell.Bytes(bytes);
}
