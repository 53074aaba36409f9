using System.CommandLine;
using Kv.Base;
using Kv.Client;
using Kv.Ctl.Output;
using Kv.Ctl.Transfer;
using Kv.Os;
using Kv.Recovery.Data;
using Kv.Recovery.Text;

namespace Kv.Ctl.Commands;

internal static class TxnCommand
{
    /// <summary>The largest write fits, also in hexadecimal.</summary>
    private const int FileBytesMax = 48 * 1024 * 1024;

    public static Command Build(CommandRunner runner)
    {
        var file = new Argument<string>("file")
        {
            Description = "The file, with one step per line: absent KEY, value KEY VALUE, range START END (no keys "
                + "besides those of 'value' lines), put KEY VALUE, delete KEY, add KEY N, append KEY VALUE; - is "
                + "standard input.",
        };
        var command = new Command(
            "txn", "Runs the lines of a file as one transaction, over any regions.") { file };
        runner.Attach(command, async (context, cancellationToken) =>
        {
            List<TransactionLine> lines = Read(context, context.Parsed.GetRequiredValue(file));
            await using IKvData data = await context.OpenDataAsync(cancellationToken);
            await data.TransactAsync(
                async transaction =>
                {
                    await CheckRangesAsync(transaction, lines);
                    foreach (TransactionLine line in lines.Where(static line => !line.IsRange))
                    {
                        if (!await line.DoAsync(transaction))
                        {
                            throw new CtlException(
                                ExitCode.ConditionFailed,
                                $"the key {ByteText.Format(line.Key)} is not as expected; nothing was changed");
                        }
                    }
                },
                cancellationToken);
            int count = lines.Count(static line => !line.IsCondition);
            context.Print(new Report().Fact("changed", "changed", Cell.Id((ulong)count)));
            return ExitCode.Success;
        });
        return command;
    }

    /// <summary>Before any line writes: a range has no keys besides those with a 'value' line.</summary>
    private static async Task CheckRangesAsync(KvTransaction transaction, List<TransactionLine> lines)
    {
        var expected = new SortedSet<byte[]>(
            lines.Where(static line => line.Verb == "value").Select(static line => line.Key), KeyOrder.Instance);
        foreach (TransactionLine range in lines.Where(static line => line.IsRange))
        {
            if (await range.FindUnexpectedAsync(transaction, expected) is { } key)
            {
                string start = range.Key.Length == 0 ? "the first key" : ByteText.Format(range.Key);
                throw new CtlException(
                    ExitCode.ConditionFailed,
                    $"the range from {start} has the key {ByteText.Format(key)}, for which there is no 'value' line; "
                        + "nothing was changed");
            }
        }
    }

    private static List<TransactionLine> Read(CommandContext context, string path)
    {
        var lines = new List<TransactionLine>();
        int number = 0;
        try
        {
            string all = path == "-"
                ? StrictText.Read(context.Environment.Input, FileBytesMax)
                : CommonFiles.ReadStrictText(path, FileBytesMax);
            foreach (string text in StrictText.Lines(all))
            {
                number++;
                if (TransactionLine.Parse(text) is { } line)
                {
                    lines.Add(line);
                }
            }

            return lines;
        }
        catch (FormatException cause)
        {
            throw CtlException.Usage($"line {number}: {cause.Message}");
        }
        catch (Exception cause) when (cause is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            throw CtlException.Failure($"the transaction cannot be read from {path}: {cause.Message}", cause);
        }
    }
}
