using System.CommandLine;
using Kv.Ctl.Output;
using Kv.Recovery.Data;

namespace Kv.Ctl.Commands;

internal static class CountCommand
{
    public static Command Build(CommandRunner runner)
    {
        var range = new RangeOptions();
        var command = new Command("count", "Counts the keys of a range in the stores.");
        range.AddTo(command);
        runner.Attach(command, async (context, cancellationToken) =>
        {
            await using IKvData data = await context.OpenDataAsync(cancellationToken);
            long count = await data.CountAsync(range.Range(context.Parsed), cancellationToken);
            context.Print(new Report().Fact("keys", "keys", Cell.Of((ulong)count)));
            return ExitCode.Success;
        });
        return command;
    }
}
