using System.CommandLine;
using Kv.Ctl.Output;
using Kv.Ctl.Transfer;
using Kv.Recovery.Data;
using Kv.Recovery.Text;
using Kv.Recovery.Transfer;

namespace Kv.Ctl.Commands;

internal static class ImportCommand
{
    private const string FromInput = "-";

    public static Command Build(CommandRunner runner)
    {
        var path = new Argument<string>("file")
        {
            Description = """JSON lines {"key":"…","value":"…"}, an array of them, CSV, or the output of """
                + "'etcdctl get -w json' or 'consul kv export'; - is standard input.",
        };
        Option<int> concurrency = CommandArguments.Concurrency(preset: 64, max: 4096, "Writes in flight at a time");
        var resume = new Option<string?>("--resume")
        {
            Description = "Records the progress in this checkpoint file, and resumes from it if it exists.",
            HelpName = "checkpoint",
        };
        var notation = new Option<Notation>("--notation")
        {
            Description = "How to read strings that begin with 0x, b64: or text:. text: literally; kvctl: as on the "
                + "command line (default: stop at such a string in a JSON row that names no encoding).",
            HelpName = "text|kvctl",
            CustomParser = result => CommandArguments.Parse(result, static text => Choices.Plain(text) switch
            {
                "text" => Notation.Text,
                "kvctl" => Notation.Kvctl,
                _ => throw new FormatException($"'{text}' is not a notation: use text or kvctl"),
            }),
        };
        Option<CsvQuotes> quotes = Quotes();
        var dropTtl = new Option<bool>("--drop-ttl")
        {
            Description = "Imports keys as permanent whose rows have another program's TTL or lease.",
        };
        Option<string?> keyField = Field("key");
        Option<string?> valueField = Field("value");
        Option<bool> dryRun = CommandArguments.DryRun(
            "Checks the input and counts good and bad lines, and writes nothing.");
        var command = new Command(
            "import", "Imports the rows of a file. Bad lines are skipped, and fail the command at the end.")
        {
            path, concurrency, resume, notation, quotes, keyField, valueField, dropTtl, dryRun,
        };
        runner.Attach(command, (context, cancellationToken) => RunAsync(
            context,
            context.Parsed.GetRequiredValue(path),
            new ImportOptions
            {
                InputName = context.Parsed.GetRequiredValue(path) is var name and not FromInput
                    ? name
                    : "standard input",
                Concurrency = context.Parsed.GetValue(concurrency),
                CheckpointPath = context.Parsed.GetValue(resume),
                Notation = context.Parsed.GetValue(notation),
                Quotes = context.Parsed.GetValue(quotes),
                DropsTtl = context.Parsed.GetValue(dropTtl),
                Fields = FieldsOf(context.Parsed.GetValue(keyField), context.Parsed.GetValue(valueField)),
                IsDryRun = context.Parsed.GetValue(dryRun),
            },
            cancellationToken));
        return command;
    }

    private static Option<CsvQuotes> Quotes() => new("--quotes")
    {
        Description = "How to read double quotes in CSV. csv: they enclose fields; none: they are data (default: csv, "
            + "but stop where quotes in a file with tabs or | may be data).",
        HelpName = "csv|none",
        CustomParser = result => CommandArguments.Parse(result, static text => Choices.Plain(text) switch
        {
            "csv" => CsvQuotes.Csv,
            "none" => CsvQuotes.None,
            _ => throw new FormatException($"'{text}' is not a kind of quoting: use csv or none"),
        }),
    };

    private static Option<string?> Field(string part) => new($"--{part}-field")
    {
        Description = $"The CSV column or JSON property that has the {part} (default: {part}). With this option, "
            + "all further ones are left out; one with a TTL needs --drop-ttl.",
        HelpName = "name",
        CustomParser = result => CommandArguments.Parse(result, static name =>
            name.Trim() is { Length: > 0 } trimmed ? trimmed : throw new FormatException("the name is empty")),
    };

    private static RowFields? FieldsOf(string? key, string? value) => key is null && value is null
        ? null
        : new RowFields(key ?? RowFields.Usual.Key, value ?? RowFields.Usual.Value);

    private static async Task<int> RunAsync(
        CommandContext context, string path, ImportOptions options, CancellationToken cancellationToken)
    {
        CtlEnvironment environment = context.Environment;
        await using Stream input = path == FromInput ? environment.Input : Open(path);
        var counters = new TransferCounters();
        if (input.CanSeek)
        {
            counters.SetEnd(input.Length);
        }

        await using IKvData data = await context.OpenDataAsync(cancellationToken);
        TimeProvider clock = TimeProvider.System;
        long start = clock.GetTimestamp();
        using var runner = new ImportRunner(data, options, counters, environment.Error, clock);
        ImportSummary summary = await TransferDisplay.RunAsync(
            options.IsDryRun ? "checking" : "importing",
            counters, environment.Error, environment.IsErrorTerminal, clock,
            () => runner.RunAsync(input, cancellationToken));
        TimeSpan time = clock.GetElapsedTime(start);
        Report report = options.IsDryRun
            ? new Report().Fact("imported", "done", Cell.Of(false))
                .Fact("good lines", "good", Cell.Of((ulong)summary.ImportedCount))
            : new Report().Fact("imported", "imported", Cell.Of((ulong)summary.ImportedCount));
        if (summary.ExpiredCount > 0)
        {
            report.Fact("expired, skipped", "expired", Cell.Of((ulong)summary.ExpiredCount));
            string rows = QuantityText.Of(summary.ExpiredCount, "row", "rows");
            await environment.Error.WriteLineAsync($"{options.InputName}: skipped {rows} that had expired");
        }

        context.Print(report
            .Fact("done before, up to line", "resumed_line", Cell.Of((ulong)summary.ResumedLine))
            .Fact("bad lines", "bad", Cell.Of((ulong)summary.BadCount))
            .Fact("key and value bytes", "bytes", Cell.Bytes((ulong)counters.Bytes))
            .Fact("time", "ms", Cell.Ms((ulong)time.TotalMilliseconds)));
        if (summary.BadCount == 0)
        {
            return ExitCode.Success;
        }

        bool isOne = summary.BadCount == 1;
        string bad = $"{QuantityText.Of(summary.BadCount, "line", "lines")} of {options.InputName}";
        throw CtlException.Failure(options.IsDryRun
            ? $"{bad} {(isOne ? "is" : "are")} bad: an import would leave {(isOne ? "it" : "them")} out"
            : $"{bad} {(isOne ? "was" : "were")} bad and not imported; correct and import those alone");
    }

    private static FileStream Open(string path)
    {
        try
        {
            return new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.Read, bufferSize: 0, useAsync: true);
        }
        catch (Exception cause) when (cause is IOException or UnauthorizedAccessException)
        {
            throw CtlException.Failure($"{path} cannot be read: {cause.Message}", cause);
        }
    }
}
