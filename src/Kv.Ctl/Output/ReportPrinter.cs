using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Kv.Base;
using Kv.Ctl.Transfer;
using Spectre.Console;
using SpectreText = Spectre.Console.Text;

namespace Kv.Ctl.Output;

/// <summary>Prints a report as a table, as JSON or as plain lines.</summary>
internal static class ReportPrinter
{
    /// <summary>Tables that do not go to a terminal are never folded.</summary>
    private const int WidthWithoutTerminal = 1000;

    /// <summary>Readable in a terminal; the output is not HTML.</summary>
    private static readonly JsonWriterOptions JsonOptions = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        Indented = true,
    };

    public static void Print(Report report, OutputFormat format, TextWriter output, bool isTerminal)
    {
        switch (format)
        {
            case OutputFormat.Table:
                PrintTables(report, output, isTerminal);
                break;
            case OutputFormat.Json:
                PrintJson(report, output);
                break;
            case OutputFormat.Plain:
                PrintPlain(report, output);
                break;
            default:
                throw Invariant.Unreachable(format);
        }
    }

    /// <summary>A console that writes to <paramref name="output"/>, with colours only on a terminal.</summary>
    public static IAnsiConsole ConsoleOn(TextWriter output, bool isTerminal)
    {
        IAnsiConsole console = AnsiConsole.Create(new AnsiConsoleSettings
        {
            Out = new AnsiConsoleOutput(output),
            Ansi = isTerminal ? AnsiSupport.Detect : AnsiSupport.No,
            ColorSystem = isTerminal ? ColorSystemSupport.Detect : ColorSystemSupport.NoColors,
            Interactive = isTerminal ? InteractionSupport.Detect : InteractionSupport.No,
        });
        if (!isTerminal)
        {
            console.Profile.Width = WidthWithoutTerminal;
        }

        return console;
    }

    private static void PrintTables(Report report, TextWriter output, bool isTerminal)
    {
        IAnsiConsole console = ConsoleOn(output, isTerminal);
        PrintLines(report.Facts, output, console.Profile.Width);
        foreach (ReportList list in report.Lists)
        {
            if (list.IsText)
            {
                PrintParagraphs(list, output, console.Profile.Width);
                continue;
            }

            if (list.Rows.Count > 0 || !list.IsHiddenWhenEmpty)
            {
                console.Write(TableOf(list));
            }
        }
    }

    // A column without anything in it only takes room from the others.
    private static Table TableOf(ReportList list)
    {
        Invariant.Require(list.Rows.TrueForAll(row => row.Count == list.Columns.Count));
        int[] glance = [.. Enumerable.Range(0, list.Columns.Count).Where(i => !list.Columns[i].IsDetail)];
        int[] shown = [.. glance.Where(i => list.Rows.Exists(row => row[i].Table != Cell.None.Table))];
        shown = shown.Length == 0 ? glance : shown;
        var table = new Table { Border = TableBorder.Rounded, UseSafeBorder = true };
        foreach (int i in shown)
        {
            Column column = list.Columns[i];
            table.AddColumn(new TableColumn(new SpectreText(column.Title))
            {
                Alignment = column.IsNumber ? Justify.Right : Justify.Left,
                NoWrap = column.IsNumber || column.IsWhole,
            });
        }

        foreach (IReadOnlyList<Cell> row in list.Rows)
        {
            table.AddRow(shown.Select(i => new SpectreText(row[i].Table)));
        }

        return table;
    }

    private static void PrintParagraphs(ReportList list, TextWriter output, int width)
    {
        foreach (IReadOnlyList<Cell> row in list.Rows)
        {
            output.WriteLine();
            PrintLines(
                [.. list.Columns.Zip(row).Where(static pair => pair.Second.Table != Cell.None.Table)], output, width);
        }
    }

    /// <summary>A value a line behind its title; long ones go on below their beginning.</summary>
    public static void PrintLines(IReadOnlyList<(Column Column, Cell Cell)> values, TextWriter output, int width)
    {
        int titleWidth = values.Count == 0 ? 0 : values.Max(static value => value.Column.Title.Length);
        foreach ((Column column, Cell cell) in values)
        {
            string title = column.Title;
            foreach (string line in cell.Table.Split('\n').SelectMany(text => Fold(text, width - titleWidth - 2)))
            {
                output.WriteLine($"{title.PadRight(titleWidth)}  {line}");
                title = "";
            }
        }
    }

    // Words that are longer than a line stay whole: addresses and keys are there to be copied.
    private static IEnumerable<string> Fold(string text, int width)
    {
        int room = Math.Max(width, 1);
        int start = 0;
        while (text.Length - start > room)
        {
            int end = text.LastIndexOf(' ', start + room, room);
            end = end < 0 ? text.IndexOf(' ', start + room) : end;
            if (end < 0)
            {
                break;
            }

            yield return text[start..end];
            start = end + 1;
        }

        yield return text[start..];
    }

    private static void PrintPlain(Report report, TextWriter output)
    {
        foreach ((Column column, Cell cell) in report.Facts.Where(static fact => fact.Column.IsPlain))
        {
            output.WriteLine($"{column.Name}\t{cell.Plain}");
        }

        foreach (ReportList list in report.Lists.Where(static list => list.Columns.Any(column => column.IsPlain)))
        {
            foreach (IReadOnlyList<Cell> row in list.Rows)
            {
                output.WriteLine(string.Join(
                    '\t', row.Where((_, i) => list.Columns[i].IsPlain).Select(static cell => cell.Plain)));
            }
        }
    }

    // Only facts: one object. Facts and lists: one object with arrays. One list alone: an array.
    private static void PrintJson(Report report, TextWriter output)
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(buffer, JsonOptions))
        {
            if (report is { Facts.Count: 0, Lists.Count: 1 })
            {
                WriteRows(json, report.Lists[0]);
            }
            else
            {
                WriteObject(json, report);
            }
        }

        output.WriteLine(Encoding.UTF8.GetString(buffer.WrittenSpan));
    }

    private static void WriteObject(Utf8JsonWriter json, Report report)
    {
        json.WriteStartObject();
        foreach ((Column column, Cell cell) in report.Facts)
        {
            WriteProperty(json, column.Name, cell);
        }

        foreach (ReportList list in report.Lists)
        {
            json.WritePropertyName(list.Name);
            WriteRows(json, list);
        }

        json.WriteEndObject();
    }

    private static void WriteProperty(Utf8JsonWriter json, string name, Cell cell)
    {
        json.WritePropertyName(name);
        cell.WriteJson(json);
        if (cell.HasString)
        {
            json.WriteString(name + "_string", cell.Plain);
        }

        if (cell.Encoding is { } encoding)
        {
            json.WriteString(name + RowJson.EncodingSuffix, encoding);
        }
    }

    private static void WriteRows(Utf8JsonWriter json, ReportList list)
    {
        json.WriteStartArray();
        foreach (IReadOnlyList<Cell> row in list.Rows)
        {
            json.WriteStartObject();
            for (int i = 0; i < list.Columns.Count; i++)
            {
                WriteProperty(json, list.Columns[i].Name, row[i]);
            }

            json.WriteEndObject();
        }

        json.WriteEndArray();
    }
}
