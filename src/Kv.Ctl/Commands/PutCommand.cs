using System.CommandLine;
using Kv.Client;
using Kv.Ctl.Output;
using Kv.Ctl.Text;
using Kv.Recovery.Data;

namespace Kv.Ctl.Commands;

internal static class PutCommand
{
    public static Command Build(CommandRunner runner)
    {
        Argument<byte[]> key = CommandArguments.Key();
        var value = new ValueInput();
        var expected = new ExpectOptions();
        var ttl = new Option<TimeSpan?>("--ttl")
        {
            Description = "The TTL, after which the key expires: 30s, 5m, 7d (default: the key never expires).",
            HelpName = "time",
            CustomParser = static result =>
                CommandArguments.Parse(result, static text => (TimeSpan?)DurationText.ParseTimeToLive(text)),
        };
        var command = new Command("put", "Sets a key to a value. Exit code 5: a condition failed.") { key, ttl };
        value.AddTo(command);
        expected.AddTo(command, mayBeAbsent: true);
        command.Validators.Add(result =>
        {
            if (result.GetResult(ttl) is { Implicit: false } && expected.IsGiven(result))
            {
                result.AddError("--ttl cannot be combined with a condition");
            }
        });
        runner.Attach(command, async (context, cancellationToken) =>
        {
            byte[] keyBytes = context.Parsed.GetRequiredValue(key);
            byte[] bytes = await value.ReadAsync(context, cancellationToken);
            await using IKvData data = await context.OpenDataAsync(cancellationToken);
            var report = new Report().Fact("put", "key", Cell.Data(keyBytes));
            if (expected.Of(context.Parsed) is { } condition)
            {
                ConditionalReceipt receipt = await data.PutIfAsync(keyBytes, condition, bytes, cancellationToken);
                if (!receipt.Applied)
                {
                    throw ExpectOptions.Failure(keyBytes, receipt);
                }

                report.Fact("revision", "revision", Cell.Revision(receipt.Revision));
            }
            else if (context.Parsed.GetValue(ttl) is { } timeToLive)
            {
                await data.PutExpiringAsync(keyBytes, bytes, timeToLive, cancellationToken);
            }
            else
            {
                await data.PutAsync(keyBytes, bytes, cancellationToken);
            }

            context.Print(report);
            return ExitCode.Success;
        });
        return command;
    }
}
