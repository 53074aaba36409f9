using System.CommandLine;
using Kv.Client;
using Kv.Ctl.Output;
using Kv.Recovery.Data;

namespace Kv.Ctl.Commands;

internal static class SequenceCommands
{
    public static Command Build(CommandRunner runner) =>
        new("sequence", "Allocates unique numbers from sequences, which are named by keys and start at 0.")
        {
            Next(runner),
            Get(runner),
            Reset(runner),
        };

    private static Command Next(CommandRunner runner)
    {
        Argument<byte[]> key = CommandArguments.Key();
        Option<long> count = Number("--count", 1, "The count of numbers");
        var command = new Command("next",
            "Allocates the next numbers of a sequence, from start (inclusive) to end (exclusive).") { key, count };
        runner.Attach(command, async (context, cancellationToken) =>
        {
            byte[] keyBytes = context.Parsed.GetRequiredValue(key);
            await using IKvData data = await context.OpenDataAsync(cancellationToken);
            SequenceBlock block = await data.NextSequenceAsync(
                keyBytes, context.Parsed.GetValue(count), cancellationToken);
            context.Print(new Report()
                .Fact("start", "start", Cell.Id((ulong)block.Start))
                .Fact("end", "end", Cell.Id((ulong)block.End)));
            return ExitCode.Success;
        });
        return command;
    }

    private static Command Get(CommandRunner runner)
    {
        Argument<byte[]> key = CommandArguments.Key();
        var command = new Command("get", "Prints the next number of a sequence without allocating it.") { key };
        runner.Attach(command, async (context, cancellationToken) =>
        {
            byte[] keyBytes = context.Parsed.GetRequiredValue(key);
            await using IKvData data = await context.OpenDataAsync(cancellationToken);
            long next = await data.GetSequenceAsync(keyBytes, cancellationToken);
            context.Print(new Report().Fact("next", "next", Cell.Id((ulong)next)));
            return ExitCode.Success;
        });
        return command;
    }

    private static Command Reset(CommandRunner runner)
    {
        Argument<byte[]> key = CommandArguments.Key();
        Option<long> to = Number("--to", 0, "The next number");
        var command = new Command("reset", "Sets the next number of a sequence. Numbers may repeat.") { key, to };
        runner.Attach(command, async (context, cancellationToken) =>
        {
            byte[] keyBytes = context.Parsed.GetRequiredValue(key);
            long next = context.Parsed.GetValue(to);
            await using IKvData data = await context.OpenDataAsync(cancellationToken);
            long before = await data.ResetSequenceAsync(keyBytes, next, cancellationToken);
            context.Print(new Report()
                .Fact("next", "next", Cell.Id((ulong)next))
                .Fact("before", "before", Cell.Id((ulong)before)));
            return ExitCode.Success;
        });
        return command;
    }

    private static Option<long> Number(string name, long least, string description) => new(name)
    {
        Description = $"{description} (default: {least}).",
        HelpName = "n",
        DefaultValueFactory = _ => least,
        CustomParser = result =>
            CommandArguments.Parse(result, text => CommandArguments.Number(text, least, long.MaxValue)),
    };
}
