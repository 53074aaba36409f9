using System.Buffers;
using System.CommandLine;
using System.Text;
using Kv.Ctl.Output;
using Kv.Ctl.Text;
using Kv.Ctl.Transfer;
using Kv.Recovery.Data;
using Kv.Recovery.Text;

namespace Kv.Ctl.Commands;

internal static class ScanCommand
{
    /// <summary>A table is made of all rows before it is printed, for people who read it.</summary>
    private const long TableRowsMax = 100_000;

    private const long TableRowsDefault = 100;

    /// <summary>The capacity of a pipe.</summary>
    private const int BufferBytes = 64 * 1024;

    private static readonly byte[] LineEnd = Encoding.UTF8.GetBytes(Environment.NewLine);

    public static Command Build(CommandRunner runner)
    {
        var range = new RangeOptions();
        Option<long?> limit = Limit();
        var reverse = new Option<bool>("--reverse", "-r") { Description = "Scans in descending key order." };
        var keysOnly = new Option<bool>("--keys-only", "-k") { Description = "Prints only the keys." };
        var command = new Command("scan", "Prints keys and values in the order of keys.");
        range.AddTo(command);
        command.Options.Add(limit);
        command.Options.Add(reverse);
        command.Options.Add(keysOnly);
        runner.Attach(command, async (context, cancellationToken) =>
        {
            ScanRange keys = range.Range(context.Parsed) with
            {
                Reverse = context.Parsed.GetValue(reverse),
                KeysOnly = context.Parsed.GetValue(keysOnly),
            };
            await using IKvData data = await context.OpenDataAsync(cancellationToken);
            await PrintAsync(
                context, keys, context.Parsed.GetValue(limit), wanted => data.ScanAsync(wanted, cancellationToken));
            return ExitCode.Success;
        });
        return command;
    }

    public static Option<long?> Limit() => new("--limit", "-n")
    {
        Description =
            $"The maximum number of rows; 0 = no limit (default: {TableRowsDefault} in a table, else no limit).",
        HelpName = "n",
        CustomParser = static result =>
            CommandArguments.Parse<long?>(result, static text => CommandArguments.Number(text, 0L, long.MaxValue)),
    };

    /// <summary>
    /// Prints the rows that <paramref name="scan"/> reads of the range, up to the limit that it gets.
    /// </summary>
    public static Task PrintAsync(
        CommandContext context, ScanRange range, long? limit, Func<ScanRange, IAsyncEnumerable<KeyValueRow>> scan)
    {
        if (context.Format != OutputFormat.Table)
        {
            return PrintLinesAsync(context, range, scan(range with { Limit = limit ?? 0 }));
        }

        long rows = limit is 0 or > TableRowsMax ? TableRowsMax : limit ?? TableRowsDefault;
        return PrintTableAsync(context, range with { Limit = rows }, scan(range with { Limit = rows + 1 }));
    }

    // One row more than is shown tells whether there are more.
    private static async Task PrintTableAsync(
        CommandContext context, ScanRange range, IAsyncEnumerable<KeyValueRow> rows)
    {
        var list = new ReportList(
            "rows", range.KeysOnly ? [new("key", "key")] : [new("key", "key"), new("value", "value")]);
        await foreach (KeyValueRow row in rows)
        {
            if (list.Rows.Count == range.Limit)
            {
                context.Print(new Report().List(list));
                await context.Environment.Error.WriteLineAsync(
                    $"there are more rows; raise --limit, or continue with {RestOf(range, row.Key.Span)} as the range");
                return;
            }

            list.Rows.Add(range.KeysOnly ? [Cell.Key(row.Key)] : [Cell.Key(row.Key), Cell.Key(row.Value)]);
        }

        context.Print(new Report().List(list));
    }

    /// <summary>The options for the rows from this key on. A prefix becomes its two bounds.</summary>
    private static string RestOf(ScanRange range, ReadOnlySpan<byte> next)
    {
        ScanRange rest = range.Reverse
            ? range with { End = ScanRange.Successor(next.ToArray()) }
            : range with { Start = next.ToArray() };
        string start = rest.Start.Length == 0 ? "" : $"--start {ShellWords.Quote(ByteText.Format(rest.Start))}";
        string end = rest.End is null ? "" : $"--end {ShellWords.Quote(ByteText.Format(rest.End))}";
        return $"{start} {end}".Trim();
    }

    /// <summary>The lines before a failure are printed too.</summary>
    private static async Task PrintLinesAsync(
        CommandContext context, ScanRange range, IAsyncEnumerable<KeyValueRow> rows)
    {
        var lines = new ArrayBufferWriter<byte>(2 * BufferBytes);
        int flushBytes = context.Environment.IsOutputTerminal ? 0 : BufferBytes;
        await context.Environment.Output.FlushAsync();
        try
        {
            await foreach (KeyValueRow row in rows)
            {
                WriteLine(lines, row, range.KeysOnly, context.Format);
                if (lines.WrittenCount >= flushBytes)
                {
                    Flush();
                }
            }
        }
        finally
        {
            Flush();
        }

        void Flush()
        {
            ReadOnlyMemory<byte> written = lines.WrittenMemory;
            lines.ResetWrittenCount();
            context.Environment.OutputBytes.Write(written.Span);
        }
    }

    private static void WriteLine(IBufferWriter<byte> lines, in KeyValueRow row, bool keysOnly, OutputFormat format)
    {
        if (format == OutputFormat.Json)
        {
            RowJson.Write(lines, new KeyValueRow(row.Key, row.Value) { IsAbsent = keysOnly });
            return;
        }

        ByteText.Write(lines, row.Key.Span, TextCarrier.Line);
        if (!keysOnly)
        {
            lines.Write("\t"u8);
            ByteText.Write(lines, row.Value.Span, TextCarrier.Line);
        }

        lines.Write(LineEnd);
    }
}
