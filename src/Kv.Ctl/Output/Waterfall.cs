using System.Diagnostics;
using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Ctl.Output;

/// <summary>One line of a waterfall. Times are ticks of 100 ns.</summary>
internal sealed record WaterfallRow(string Name, int Depth, long Start, long End)
{
    /// <summary>Whether it is a stage that the caller waited for. These rows add up to the whole.</summary>
    public bool IsCritical { get; init; }

    public ulong Store { get; init; }

    public ulong Region { get; init; }

    public string Error { get; init; } = "";
}

/// <summary>Lays out the client's spans, and the stages that the stores reported for them.</summary>
internal static class Waterfall
{
    private const int NanosecondsPerTick = 100;

    public static IReadOnlyList<WaterfallRow> Of(ActivitySpanId root, IEnumerable<Activity> spans)
    {
        ILookup<ActivitySpanId, Activity> children = spans.ToLookup(static span => span.ParentSpanId);
        var whole = new WaterfallRow("", -1, children[root].Min(StartOf), children[root].Max(EndOf));
        return [.. Below(whole with { IsCritical = true }, root, children)];
    }

    private static long StartOf(Activity span) => span.StartTimeUtc.Ticks;

    /// <summary>An attempt that is still in flight was waited for until its operation gave up.</summary>
    private static long EndOf(Activity span) => span.IsStopped ? StartOf(span) + span.Duration.Ticks : long.MaxValue;

    private static IEnumerable<WaterfallRow> Below(
        WaterfallRow parent, ActivitySpanId id, ILookup<ActivitySpanId, Activity> children)
    {
        // Backwards from the end: the caller waited for the span that ended last, and so on before its start.
        var groups = new List<WaterfallRow[]>();
        long until = parent.End;
        foreach (Activity span in children[id].OrderByDescending(EndOf))
        {
            string error = span.IsStopped ? span.GetTagItem("error.type") as string ?? "" : "no_response";
            long end = error == "no_response" ? Math.Min(EndOf(span), parent.End) : EndOf(span);
            var timing = span.GetCustomProperty(ClientTraces.TimingProperty) as RequestTiming;
            var row = new WaterfallRow(span.DisplayName, parent.Depth + 1, StartOf(span), Math.Max(end, StartOf(span)))
            {
                IsCritical = parent.IsCritical && Math.Max(end, StartOf(span)) <= until,
                Store = timing?.StoreId ?? 0,
                Region = (ulong)(span.GetTagItem("kv.region.id") as long? ?? 0),
                Error = error,
            };
            if (row.IsCritical)
            {
                AddClientTime(row.End);
                until = row.Start;
            }

            WaterfallRow[] inner = timing is not null ? [.. Stages(row, timing)]
                : children.Contains(span.SpanId) ? [.. Below(row, span.SpanId, children)]
                : [];
            groups.Add([row with { IsCritical = row.IsCritical && inner.Length == 0 }, .. inner]);
        }

        AddClientTime(parent.Start);
        return groups.OrderBy(static group => group[0].Start).SelectMany(static group => group);

        void AddClientTime(long from)
        {
            if (parent.IsCritical && from < until)
            {
                groups.Add([new WaterfallRow("client", parent.Depth + 1, from, until) { IsCritical = true }]);
            }
        }
    }

    /// <summary>Clocks differ, so the time that the store does not account for is shown before its stages.</summary>
    private static IEnumerable<WaterfallRow> Stages(WaterfallRow attempt, RequestTiming timing)
    {
        long inStore = timing.Stages.Sum(static stage => stage.Nanoseconds / NanosecondsPerTick);
        var row = new WaterfallRow(
            "network", attempt.Depth + 1, attempt.Start, Math.Max(attempt.Start, attempt.End - inStore))
        {
            IsCritical = attempt.IsCritical,
        };
        yield return row;
        foreach (StageTiming stage in timing.Stages)
        {
            long start = row.End;
            row = row with { Name = stage.Name, Store = timing.StoreId, Start = start };
            yield return row = row with { End = start + (stage.Nanoseconds / NanosecondsPerTick) };
            foreach (FollowerTiming follower in stage.Name == "log_sync" ? timing.Followers : [])
            {
                long end = start + (follower.Nanoseconds / NanosecondsPerTick);
                yield return new WaterfallRow("follower", row.Depth, start, end) { Store = follower.StoreId };
            }
        }
    }
}
