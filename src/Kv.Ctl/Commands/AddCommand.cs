using System.CommandLine;
using System.Globalization;
using Kv.Ctl.Output;
using Kv.Recovery.Data;

namespace Kv.Ctl.Commands;

internal static class AddCommand
{
    public static Command Build(CommandRunner runner)
    {
        Argument<byte[]> key = CommandArguments.Key();
        var by = new Argument<long>("by")
        {
            Description = "The amount to add; may be negative (default: 1).",
            Arity = ArgumentArity.ZeroOrOne,
            DefaultValueFactory = static _ => 1,
            CustomParser = static result => CommandArguments.Parse(result, ParseNumber),
        };
        var command = new Command(
            "add", "Adds to a key's decimal value atomically, and prints the sum. A missing key counts as 0.")
        {
            key, by,
        };
        runner.Attach(command, async (context, cancellationToken) =>
        {
            byte[] keyBytes = context.Parsed.GetRequiredValue(key);
            await using IKvData data = await context.OpenDataAsync(cancellationToken);
            long sum = await data.AddAsync(keyBytes, context.Parsed.GetValue(by), cancellationToken);
            string text = sum.ToString(CultureInfo.InvariantCulture);
            context.Print(new Report().Fact("sum", "sum", new Cell(text, text, json => json.WriteNumberValue(sum))));
            return ExitCode.Success;
        });
        return command;
    }

    private static long ParseNumber(string text) =>
        long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long number)
            ? number
            : throw new FormatException($"'{text}' is not a 64-bit integer");
}
