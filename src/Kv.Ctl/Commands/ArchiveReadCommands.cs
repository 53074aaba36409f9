using System.CommandLine;
using Kv.Client;
using Kv.Ctl.Output;
using Kv.Recovery.Archive;
using Kv.Recovery.Backup;
using Kv.Recovery.Data;
using Kv.Recovery.Text;

namespace Kv.Ctl.Commands;

/// <summary>The commands that look into a directory of restore points and steps. None needs a cluster.</summary>
internal static class ArchiveReadCommands
{
    private const string AtHelp = "Reads the newest moment up to this time, such as 2027-01-05T14:07:03Z";

    /// <summary>A report is made of all its rows before it is printed.</summary>
    private const int RowsMax = 1_000_000;

    private const int RowsPreset = 100;

    public static Command Get(CommandRunner runner)
    {
        (Argument<string> folder, Argument<byte[]> key) = (ArchiveCommands.Folder(), CommandArguments.Key());
        (Option<DateTimeOffset?> at, Option<ulong?> cluster) = (At("--at", AtHelp), Cluster());
        var command = new Command("get", "Prints the value that a key had at a time. Exit code 3: it did not exist.")
        {
            folder, key, at, cluster,
        };
        runner.Attach(command, async (context, cancellationToken) =>
        {
            using var directory = new MomentDirectory(context, context.Parsed.GetRequiredValue(folder));
            FinishedBackup moment = await ChooseAsync(context, directory, at, cluster);
            byte[] bytes = context.Parsed.GetRequiredValue(key);
            KvViewRow? row = await ReadAsync(moment, KvRange.Key(bytes)).FirstOrDefaultAsync(cancellationToken);
            if (row?.Value is not { } value)
            {
                throw new CtlException(ExitCode.NotFound, $"there was no key {ByteText.Format(bytes)} at that moment");
            }

            await GetCommand.PrintAsync(context, bytes, value, isRaw: false, cancellationToken);
            return ExitCode.Success;
        });
        return command;
    }

    public static Command Scan(CommandRunner runner)
    {
        (Argument<string> folder, var range) = (ArchiveCommands.Folder(), new RangeOptions());
        (Option<DateTimeOffset?> at, Option<ulong?> cluster) = (At("--at", AtHelp), Cluster());
        Option<long?> limit = ScanCommand.Limit();
        var command = new Command("scan", "Prints the keys and values that a range had at a time.")
        {
            folder, at, limit, cluster,
        };
        range.AddTo(command);
        runner.Attach(command, async (context, cancellationToken) =>
        {
            using var directory = new MomentDirectory(context, context.Parsed.GetRequiredValue(folder));
            FinishedBackup moment = await ChooseAsync(context, directory, at, cluster);
            await ScanCommand.PrintAsync(
                context,
                range.Range(context.Parsed),
                context.Parsed.GetValue(limit),
                wanted => ReadAsync(moment, KeysOf(wanted)).Where(static row => row.Value is not null)
                    .TakeWhile((_, index) =>
                    {
                        cancellationToken.ThrowIfCancellationRequested();
                        return wanted.Limit == 0 || index < wanted.Limit;
                    })
                    .Select(static row => new KeyValueRow(row.Key, row.Value!.Value)));
            return ExitCode.Success;
        });
        return command;
    }

    public static Command History(CommandRunner runner)
    {
        (Argument<string> folder, Argument<byte[]> key) = (ArchiveCommands.Folder(), CommandArguments.Key());
        (Option<int> limit, Option<ulong?> cluster) = (Limit("Prints only the last changes"), Cluster());
        Option<DateTimeOffset?> until = At("--until", "Leaves out the changes after this time");
        var command = new Command(
            "history", "Prints a key's changes with their times. Changes within one step are folded into the last.")
        {
            folder, key, until, limit, cluster,
        };
        runner.Attach(command, async (context, cancellationToken) =>
        {
            ParseResult parsed = context.Parsed;
            using var directory = new MomentDirectory(context, parsed.GetRequiredValue(folder));
            StepChain[] spans = SpansOf(directory, parsed.GetValue(cluster));
            IAsyncEnumerable<Cell[]> rows = spans.ToAsyncEnumerable().SelectMany(span => KeyHistory
                .ReadAsync(directory.Moments.Files, span, parsed.GetRequiredValue(key))
                .Where(state => !(state.Time > parsed.GetValue(until)))
                .Select(state => ArchiveReports.RowOf(span, state)));
            ReportList list = ArchiveReports.History(spans);
            list.Rows.AddRange(await rows.TakeLast(parsed.GetValue(limit) + 1).ToListAsync(cancellationToken));
            if (list.Rows.Count > parsed.GetValue(limit))
            {
                list.Rows.RemoveAt(0);
                context.Warn("there are earlier changes; raise --limit, or give --until");
            }

            context.Print(new Report().List(list));
            return ExitCode.Success;
        });
        return command;
    }

    public static Command Diff(CommandRunner runner)
    {
        (Argument<string> folder, var range) = (ArchiveCommands.Folder(), new RangeOptions());
        (Option<int> limit, Option<ulong?> cluster) = (Limit("Prints only the first differences"), Cluster());
        Option<DateTimeOffset?> from = PointOptions.At("The time of the old state.", "--from");
        from.Required = true;
        Option<DateTimeOffset?> until = At("--until", "The time of the new state");
        var command = new Command("diff", "Prints the keys of a range that differ between two times.")
        {
            folder, from, until, limit, cluster,
        };
        range.AddTo(command);
        runner.Attach(command, async (context, cancellationToken) =>
        {
            using var directory = new MomentDirectory(context, context.Parsed.GetRequiredValue(folder));
            KvRange keys = KeysOf(range.Range(context.Parsed));
            IAsyncEnumerable<RowPair> pairs = RowDiff.PairAsync(
                ReadAsync(await ChooseAsync(context, directory, from, cluster), keys),
                ReadAsync(await ChooseAsync(context, directory, until, cluster), keys));
            ReportList list = ArchiveReports.Differences();
            int rowsMax = context.Parsed.GetValue(limit);
            list.Rows.AddRange(await pairs.Where(Differs).Take(rowsMax + 1)
                .Select(ArchiveReports.RowOf).ToListAsync(cancellationToken));
            if (list.Rows.Count > rowsMax)
            {
                list.Rows.RemoveAt(rowsMax);
                context.Warn("more keys differ; raise --limit, or narrow the range");
            }

            context.Print(new Report().List(list));
            return ExitCode.Success;
        });
        return command;
    }

    public static KvRange KeysOf(ScanRange range) => new(range.Start, range.End ?? []);

    /// <summary>
    /// A restored key expires some milliseconds after its original, which must not look like a change.
    /// </summary>
    private static bool Differs(RowPair pair) => !RowDiff.HaveSameValue(pair.Old, pair.New)
        || !RowDiff.ExpireTogether(pair.Old, pair.New) || pair.Old.Sequence != pair.New.Sequence;

    private static Option<DateTimeOffset?> At(string name, string description) =>
        PointOptions.At($"{description} (default: latest).", name);

    private static Option<ulong?> Cluster() =>
        PointOptions.Cluster("--cluster", "Reads this cluster, if the directory has several.");

    private static Option<int> Limit(string description) => new("--limit", "-n")
    {
        Description = $"{description}, up to {RowsMax} (default: {RowsPreset}).",
        HelpName = "n",
        DefaultValueFactory = static _ => RowsPreset,
        CustomParser = static result =>
            CommandArguments.Parse(result, static text => CommandArguments.Number(text, 1, RowsMax)),
    };

    private static Task<FinishedBackup> ChooseAsync(
        CommandContext context, MomentDirectory directory, Option<DateTimeOffset?> at, Option<ulong?> cluster) =>
        directory.ChooseAsync(context.Parsed.GetValue(at) ?? DateTimeOffset.MaxValue, context.Parsed.GetValue(cluster));

    private static IAsyncEnumerable<KvViewRow> ReadAsync(FinishedBackup moment, KvRange range)
    {
        DateTimeOffset time = new[] { moment.Manifest.Time, moment.Manifest.RegionTime }.Min();
        return moment.ReadRangeAsync(range).Select(row => Replay.AsOf(row, time));
    }

    private static StepChain[] SpansOf(MomentDirectory directory, ulong? cluster)
    {
        StepChain[] spans =
            [.. directory.Moments.Archive.Spans.Where(span => cluster is null || span.ClusterId == cluster)];
        return spans.Length > 0 ? spans : throw CtlException.Failure(
            $"the directory has no archived steps{(cluster is null ? "" : " of that cluster")} that can be restored; "
                + "'kvctl archive run' writes them");
    }
}
