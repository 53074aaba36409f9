using System.CommandLine;
using Kv.Client;
using Kv.Ctl.Output;
using Kv.Recovery.Data;

namespace Kv.Ctl.Commands;

internal static class DeleteCommand
{
    public static Command Build(CommandRunner runner)
    {
        Argument<byte[]> key = CommandArguments.Key();
        var expected = new ExpectOptions();
        var command = new Command(
            "delete", "Deletes a key. A missing key is not an error. Exit code 5: a condition failed.") { key };
        expected.AddTo(command, mayBeAbsent: false);
        runner.Attach(command, async (context, cancellationToken) =>
        {
            byte[] keyBytes = context.Parsed.GetRequiredValue(key);
            await using IKvData data = await context.OpenDataAsync(cancellationToken);
            if (expected.Of(context.Parsed) is { } condition)
            {
                ConditionalReceipt receipt = await data.DeleteIfAsync(keyBytes, condition, cancellationToken);
                if (!receipt.Applied)
                {
                    throw ExpectOptions.Failure(keyBytes, receipt);
                }
            }
            else
            {
                await data.DeleteAsync(keyBytes, cancellationToken);
            }

            context.Print(new Report().Fact("deleted", "key", Cell.Data(keyBytes)));
            return ExitCode.Success;
        });
        return command;
    }
}
