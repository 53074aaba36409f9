using System.CommandLine;
using Kv.Base;
using Kv.Client;
using Kv.Ctl.Output;
using Kv.Ctl.Transfer;
using Kv.Protocol;
using Kv.Recovery.Backup;
using Kv.Recovery.Data;
using Kv.Recovery.Text;
using Kv.Recovery.Transfer;

namespace Kv.Ctl.Commands;

internal sealed class ExportCommand
{
    private readonly Argument<string> _path = new("file")
    {
        Description = """The output file, for JSON lines {"key":"…","value":"…"} in key order; - is standard output.""",
    };

    private readonly RangeOptions _range = new() { RejectsEmpty = true };

    private readonly Option<int> _concurrency =
        CommandArguments.Concurrency(preset: 4, max: 64, "Regions read at a time");

    private readonly Option<bool> _overwrite = new("--overwrite") { Description = "Replaces the file when it exists." };

    private readonly Option<bool> _noSnapshot = new("--no-snapshot")
    {
        Description = "Reads each page at its own moment, without sequences. It needs only the right read.",
    };

    private readonly Option<bool> _resume = new("--resume")
    {
        Description = "With --no-snapshot, resumes after the last key in the file.",
    };

    private readonly Option<bool> _sequences = new("--sequences")
    {
        Description = "With --no-snapshot, exports sequences too, which needs the right view.",
    };

    public static Command Build(CommandRunner runner) => new ExportCommand().Attach(runner);

    /// <summary>Opened as a file, standard output would be truncated, and would get the summary too.</summary>
    private static bool IsOutput(string? path) => path is "-" or "/dev/stdout" or "/dev/fd/1" or "/proc/self/fd/1";

    private static ScanRange ContinueAfter(byte[] lastKey, ScanRange range, string path)
    {
        bool isInside = KeyOrder.Instance.Compare(lastKey, range.Start) >= 0
            && (range.End is null || KeyOrder.Instance.Compare(lastKey, range.End) < 0);
        return isInside
            ? range with { Start = ScanRange.Successor(lastKey) }
            : throw CtlException.Failure(
                $"the last key of {path}, {ByteText.Format(lastKey)}, is outside the range asked for; give the same "
                    + "range as before, or another file");
    }

    private Command Attach(CommandRunner runner)
    {
        var command = new Command("export", "Writes keys, values, TTLs and sequences to a file, as of one moment.")
        {
            _path, _concurrency, _overwrite, _noSnapshot, _resume, _sequences,
        };
        _range.AddTo(command);
        command.Validators.Add(result =>
        {
            if (result.GetValue(_resume) && result.GetValue(_overwrite))
            {
                result.AddError("--resume and --overwrite exclude each other");
            }
            else if (result.GetValue(_resume) && IsOutput(result.GetValue(_path)))
            {
                result.AddError("--resume needs a file: standard output cannot be read back");
            }
        });
        runner.Attach(command, RunAsync);
        return command;
    }

    private async Task<int> RunAsync(CommandContext context, CancellationToken cancellationToken)
    {
        ParseResult parsed = context.Parsed;
        string path = parsed.GetRequiredValue(_path);
        ScanRange range = _range.Range(parsed);
        await context.Environment.Output.FlushAsync(cancellationToken);
        await using IKvData data = await context.OpenDataAsync(cancellationToken);
        byte[]? lastKey = null;
        await using FileStream? resumed = parsed.GetValue(_resume) ? ExportFile.Resume(path, out lastKey) : null;
        if (lastKey is not null && !parsed.GetValue(_noSnapshot))
        {
            throw CtlException.Usage(
                $"{path} has rows of an earlier moment; give --overwrite instead of --resume to export one moment, or "
                    + "add --no-snapshot to continue after them");
        }

        range = lastKey is null ? range : ContinueAfter(lastKey, range, path);
        var counters = new TransferCounters();
        long start = TimeProvider.System.GetTimestamp();

        // The file is replaced only once the rows can be read.
        await using IRowSource rows = await OpenRowsAsync(parsed, data, range, counters, cancellationToken);
        bool isResumable = parsed.GetValue(_noSnapshot);
        await using ExportTarget? created = resumed is null && !IsOutput(path)
            ? ExportTarget.Create(path, parsed.GetValue(_overwrite), isResumable)
            : null;
        Stream output = resumed ?? created?.File ?? context.Environment.OutputBytes;
        var runner = new ExportRunner(rows, parsed.GetValue(_concurrency), counters);
        long count = await WriteAsync(
            context.Environment, counters, () => runner.RunAsync(range, output, cancellationToken));
        await (created?.CompleteAsync() ?? Task.CompletedTask);
        if (runner.ReservedCount > 0)
        {
            await context.Environment.Error.WriteLineAsync(
                $"left out {QuantityText.Of(runner.ReservedCount, "key", "keys")} that kvctl reserves: "
                    + $"{ReservedKeys.Restore}, and those below {ReservedKeys.StandbyPrefix}");
        }

        Report report = new Report()
            .Fact("exported", "exported", Cell.Of((ulong)count))
            .Fact("resumed after", "resumed_behind", lastKey is null ? Cell.None : Cell.Key(lastKey))
            .Fact("key and value bytes", "bytes", Cell.Bytes((ulong)counters.Bytes))
            .Fact("time", "ms", Cell.Ms((ulong)TimeProvider.System.GetElapsedTime(start).TotalMilliseconds));

        // Standard output is the export itself.
        TextWriter messages = IsOutput(path) ? context.Environment.Error : context.Environment.Output;
        ReportPrinter.Print(report, context.Format, messages, isTerminal: false);
        return ExitCode.Success;
    }

    private async Task<IRowSource> OpenRowsAsync(
        ParseResult parsed, IKvData data, ScanRange range, TransferCounters counters,
        CancellationToken cancellationToken)
    {
        bool isSnapshot = !parsed.GetValue(_noSnapshot);
        if (range.IsEmpty || (!isSnapshot && !parsed.GetValue(_sequences)))
        {
            return new ScannedRows(data, await data.RegionStartsAsync(range, cancellationToken));
        }

        try
        {
            return await data.OpenViewAsync(range, isPerRegion: !isSnapshot, counters, cancellationToken);
        }
        catch (KvException cause) when (isSnapshot && cause is not KvReadOnlyException)
        {
            CtlException known = CtlFailures.Explain(cause);
            throw new CtlException(
                known.ExitCode,
                $"the export cannot open a snapshot: {known.Message}; --no-snapshot exports without one",
                cause);
        }
    }

    private static async Task<long> WriteAsync(
        CtlEnvironment environment, TransferCounters counters, Func<Task<long>> write)
    {
        try
        {
            return await TransferDisplay.RunAsync(
                "exporting", counters, environment.Error, environment.IsErrorTerminal, TimeProvider.System, write);
        }
        catch (ObjectDisposedException cause) when (cause.ObjectName == typeof(KvView).FullName)
        {
            throw ProgressingView.Stalled(cause);
        }
    }
}
