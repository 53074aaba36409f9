using System.CommandLine;
using Kv.Ctl.Output;
using Kv.Recovery.Data;

namespace Kv.Ctl.Commands;

internal static class AppendCommand
{
    public static Command Build(CommandRunner runner)
    {
        Argument<byte[]> key = CommandArguments.Key();
        var value = new ValueInput();
        var command = new Command(
            "append", "Appends to a key's value atomically, and prints the new length. A missing key counts as "
                + "empty.") { key };
        value.AddTo(command);
        runner.Attach(command, async (context, cancellationToken) =>
        {
            byte[] keyBytes = context.Parsed.GetRequiredValue(key);
            byte[] bytes = await value.ReadAsync(context, cancellationToken);
            await using IKvData data = await context.OpenDataAsync(cancellationToken);
            long length = await data.AppendAsync(keyBytes, bytes, cancellationToken);
            context.Print(new Report().Fact("length", "length", Cell.Id((ulong)length)));
            return ExitCode.Success;
        });
        return command;
    }
}
