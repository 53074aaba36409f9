using Kv.Base;
using Kv.Client;
using Kv.Recovery.Archive;
using Kv.Recovery.Backup;
using Kv.Recovery.Text;

namespace Kv.Ctl.Output;

/// <summary>Reports on archived steps.</summary>
internal static class ArchiveReports
{
    public static ReportList Spans(StepArchive archive)
    {
        Column[] columns =
        [
            new("restorable from", "from_unix_ms", IsWhole: true), new("until", "until_unix_ms", IsWhole: true),
            new("timeline", "timeline", IsNumber: true), new("steps", "steps", IsNumber: true),
            new("on disk", "file_bytes", IsNumber: true), new("cluster", "cluster_id"),
        ];
        var list = new ReportList("spans", columns) { IsHiddenWhenEmpty = true };
        list.Rows.AddRange(archive.Spans.Select(static span => (Cell[])
        [
            Moment(span.Bases[0].Manifest.Date), Moment(span.CurrentAt), Cell.Id(span.Timeline.Number),
            Cell.Of((ulong)(span.Last.Number - span.Bases[0].First + 1)),
            Cell.Bytes((ulong)span.Files.Sum(static file => file.Bytes)),
            Cell.Of(new ClusterId(span.ClusterId).ToString()),
        ]));
        return list;
    }

    public static ReportList History(StepChain[] spans) => new(
        "changes",
        [
            new("time", "unix_ms", IsWhole: true), new("change", "change"), new("value", "value"),
            new("expires", "expires_unix_ms"), new("sequence", "sequence", IsNumber: true),
            new("to undo it, --at", "before_unix_ms", IsWhole: true),
            new("timeline", "timeline", IsNumber: true, IsDetail: spans.Length == 1),
            new("cluster", "cluster_id", IsDetail: spans.DistinctBy(static span => span.ClusterId).Count() == 1),
        ]);

    public static Cell[] RowOf(StepChain span, KeyState state) =>
    [
        Moment(state.Time), Cell.Of(state.Old is { } old ? ChangeOf(old, state.Row) : "start"), ValueOf(state.Row),
        Moment(state.Row.Expires), SequenceOf(state.Row), Moment(state.Before), Cell.Id(span.Timeline.Number),
        Cell.Of(new ClusterId(span.ClusterId).ToString()),
    ];

    public static ReportList Differences() =>
        new("differences", [new("change", "change"), new("key", "key"), new("old", "old"), new("new", "new")]);

    public static Cell[] RowOf(RowPair pair)
    {
        string change = ChangeOf(pair.Old, pair.New);
        Func<KvViewRow, Cell> cellOf = change switch
        {
            "sequence" => SequenceOf,
            "ttl" => static row => Moment(row.Expires),
            _ => ValueOf,
        };
        return [Cell.Of(change), Cell.Data(pair.Key), cellOf(pair.Old), cellOf(pair.New)];
    }

    private static Cell SequenceOf(KvViewRow row) => row.Sequence is { } next ? Cell.Id((ulong)next) : Cell.None;

    private static string ChangeOf(KvViewRow old, KvViewRow row) => (old.Value, row.Value) switch
    {
        (null, not null) => "added",
        (not null, null) => "deleted",
        _ when !RowDiff.HaveSameValue(old, row) => "changed",
        _ => old.Sequence != row.Sequence ? "sequence" : "ttl",
    };

    private static Cell ValueOf(KvViewRow row) => row.Value is { } value ? Cell.Data(value) : Cell.None;

    /// <summary>It is rounded up, so that it selects its moment when it is given to --at.</summary>
    private static Cell Moment(DateTimeOffset? time)
    {
        if (time is null)
        {
            return Cell.None;
        }

        long unixMs = time.Value.AddTicks(TimeSpan.TicksPerMillisecond - 1).ToUnixTimeMilliseconds();
        string text = TimeText.FormatExact(DateTimeOffset.FromUnixTimeMilliseconds(unixMs));
        return Cell.Time((ulong)unixMs) with { Table = text, Plain = text };
    }
}
