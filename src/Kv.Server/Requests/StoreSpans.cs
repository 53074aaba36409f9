using System.Diagnostics;
using Kv.Protocol;
using Kv.Protocol.Raft.V1;

namespace Kv.Server.Requests;

/// <summary>
/// The spans of a store. It only continues traces that a caller has sampled. Threads serve many requests at once, so
/// no span stays the current activity.
/// </summary>
internal static class StoreSpans
{
    public const string Name = "Kv.Server";

    private const int TraceParentLength = 55;
    private const int TraceStateLengthMax = 512;
    private const int NanosecondsPerTick = 100;

    private static readonly ActivitySource Source = new(Name);

    public static bool IsSampled(string? traceParent, out ActivityContext parent, string? traceState = null)
    {
        parent = default;
        traceState = traceState is { Length: > 0 and <= TraceStateLengthMax } ? traceState : null;
        return traceParent is { Length: TraceParentLength }
            && ActivityContext.TryParse(traceParent, traceState, isRemote: true, out parent)
            && parent.TraceFlags.HasFlag(ActivityTraceFlags.Recorded);
    }

    /// <summary>Null = the store exports no traces, or its sampler drops this one.</summary>
    public static Activity? Start(string name, ActivityContext parent, ulong store, ulong region)
    {
        Activity? current = Activity.Current;
        Activity? span = Source.StartActivity(name, ActivityKind.Server, parent);
        Activity.Current = current;
        return span?.SetTag("kv.store.id", store == 0 ? null : (long)store)
            .SetTag("kv.region.id", region == 0 ? null : (long)region);
    }

    /// <summary>Ends the span. If it had several stages, each becomes a child.</summary>
    public static void End(Activity? span, ReadOnlySpan<StageTime> stages, string? error)
    {
        if (span is null)
        {
            return;
        }

        Activity? current = Activity.Current;
        DateTime at = span.StartTimeUtc;
        foreach ((Stage stage, long nanoseconds) in stages is [{ Stage: Stage.Read }] ? [] : stages)
        {
            using Activity? child = Source.StartActivity(
                RequestNames.Of(stage), ActivityKind.Internal, span.Context, startTime: new DateTimeOffset(at));
            at = at.AddTicks(nanoseconds / NanosecondsPerTick);
            child?.SetEndTime(at);
        }

        if (error is not null)
        {
            span.SetStatus(ActivityStatusCode.Error).SetTag("error.type", error);
        }

        span.Dispose();
        Activity.Current = current;
    }

    /// <summary>A follower's part of a write, which ends now: from receiving the entry until its sync.</summary>
    public static void OnAppend(EntryTrace trace, ulong store, long nanoseconds)
    {
        if (IsSampled(trace.Traceparent, out ActivityContext parent)
            && Start("follower", parent, store, trace.RegionId) is { } span)
        {
            End(span.SetStartTime(span.StartTimeUtc.AddTicks(-nanoseconds / NanosecondsPerTick)), [], error: null);
        }
    }
}
