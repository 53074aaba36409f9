using System.CommandLine;
using Kv.Client;
using Kv.Ctl.Output;
using Kv.Recovery.Data;

namespace Kv.Ctl.Commands;

internal static class GetPutCommand
{
    public static Command Build(CommandRunner runner)
    {
        Argument<byte[]> key = CommandArguments.Key();
        var value = new ValueInput();
        var command = new Command("getput", "Sets a key to a value, and prints the previous value.") { key };
        value.AddTo(command);
        runner.Attach(command, async (context, cancellationToken) =>
        {
            byte[] keyBytes = context.Parsed.GetRequiredValue(key);
            byte[] bytes = await value.ReadAsync(context, cancellationToken);
            await using IKvData data = await context.OpenDataAsync(cancellationToken);
            ValueWithRevision? before = await data.GetAndPutAsync(keyBytes, bytes, cancellationToken);
            context.Print(new Report()
                .Fact("put", "key", Cell.Data(keyBytes))
                .Fact("existed before", "existed", Cell.Of(before is not null))
                .Fact("value before", "value", before is { } old ? Cell.Data(old.Value) : Cell.None)
                .Fact("revision before", "revision", before is { } one ? Cell.Revision(one.Revision) : Cell.None));
            return ExitCode.Success;
        });
        return command;
    }
}
