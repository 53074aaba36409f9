using System.Diagnostics;
using System.Globalization;

namespace Kv.Ctl.Output;

/// <summary>What <c>kvctl trace</c> prints.</summary>
internal static class TraceReport
{
    private const int BarWidth = 24;

    public static Report Of(ActivityTraceId trace, IReadOnlyList<WaterfallRow> rows)
    {
        long start = rows[0].Start;
        long width = Math.Max(1, rows.Max(static row => row.End) - start);
        var list = new ReportList(
            "spans",
            [
                new("span", "name", IsWhole: true), new("depth", "depth", IsDetail: true),
                new("store", "store_id", IsNumber: true), new("region", "region_id", IsNumber: true),
                new("start", "start_us", IsDetail: true), new("time", "duration_us", IsNumber: true),
                new("critical", "critical", IsDetail: true), new("error", "error", IsDetail: true),
                new("█ critical path", "bar", IsWhole: true, IsPlain: false),
            ]);
        foreach (WaterfallRow row in rows)
        {
            int from = (int)Math.Clamp((row.Start - start) * BarWidth / width, 0, BarWidth - 1);
            int to = (int)Math.Clamp((row.End - start) * BarWidth / width, from + 1, BarWidth);
            string bar = new string('·', from) + new string(row.IsCritical ? '█' : '─', to - from);
            string name = new string(' ', 2 * row.Depth) + row.Name + (row.Error.Length > 0 ? $": {row.Error}" : "");
            list.Rows.Add(
            [
                Cell.Of(row.Name) with { Table = name }, Cell.Id((ulong)row.Depth), Cell.IdOrNone(row.Store),
                Cell.IdOrNone(row.Region), Time(row.Start - start), Time(row.End - row.Start),
                Cell.Of(row.IsCritical), Cell.OfOrNone(row.Error), Cell.Of(bar.PadRight(BarWidth, '·')),
            ]);
        }

        string longest = rows.Where(static row => row.IsCritical).GroupBy(static row => row.Name)
            .MaxBy(static stage => stage.Sum(static row => row.End - row.Start))?.Key ?? "";
        return new Report()
            .Fact("trace", "trace_id", Cell.Of(trace.ToHexString()))
            .Fact("total", "total_us", Time(rows.Where(static row => row.Depth == 0).Max(row => row.End - start)))
            .Fact("longest stage", "longest_stage", Cell.OfOrNone(longest))
            .List(list);
    }

    private static Cell Time(long ticks) => Cell.Id((ulong)Math.Max(0, ticks / TimeSpan.TicksPerMicrosecond)) with
    {
        Table = string.Create(CultureInfo.InvariantCulture, $"{new TimeSpan(ticks).TotalMilliseconds:0.00} ms"),
    };
}
