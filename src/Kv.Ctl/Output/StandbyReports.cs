using Kv.Base;
using Kv.Protocol.V1;
using Kv.Recovery.Standby;

namespace Kv.Ctl.Output;

/// <summary>What kvctl prints of a standby.</summary>
internal static class StandbyReports
{
    public static Report Status(StandbyState state, DateTimeOffset now, string? problem) => new Report()
        .Fact("state", "state", Cell.Of(NameOf(state)))
        .Fact("problem", "problem", Cell.OfOrNone(problem ?? ""))
        .Fact("primary", "primary_cluster_id", Cell.Of(new ClusterId(state.Role.Primary).ToString()))
        .Fact("lag", "lag_ms", Span(now - state.ReceivedAt))
        .Fact("received up to", "received_unix_ms", Time(state.ReceivedAt))
        .Fact("applied up to", "applied_unix_ms", Time(state.AppliedAt))
        .Fact("earliest --at", "earliest_unix_ms", Time(state.EarliestAt, isRoundedUp: true))
        .Fact("delay", "delay_ms", Span(state.Applied.Delay))
        .Fact("steps sent", "steps_sent", Cell.Of((ulong)state.Sent.Number))
        .Fact("steps applied", "steps_applied", Cell.Of((ulong)state.Applied.Number))
        .Fact("pause of writers", "pause_ms", Cell.Ms((ulong)Math.Ceiling(state.Sent.PauseMs)))
        .Fact("interval", "interval_ms", Cell.Ms((ulong)state.Sent.IntervalMs))
        .Fact("mismatches", "mismatches", Cell.Of((ulong)state.Applied.MismatchCount));

    public static Report Promoted(DateTimeOffset moment) => new Report()
        .Fact("promoted", "done", Cell.Of(true))
        .Fact("holds the state of", "unix_ms", Time(moment));

    /// <summary>For the cluster's status, from what the service apply has recorded.</summary>
    public static Cell LagOf(StandbyProgress? progress) => LagSince(progress?.ReceivedUnixMs ?? 0);

    /// <param name="unixMs">0 = there is no lag to show.</param>
    public static Cell LagSince(ulong unixMs) => unixMs > 0
        ? Span(TimeProvider.System.GetUtcNow() - DateTimeOffset.FromUnixTimeMilliseconds((long)unixMs))
        : Cell.None;

    private static string NameOf(StandbyState state) => state.Role.Phase == StandbyPhase.Cancelled ? "cancelling"
        : state.Role.Phase != StandbyPhase.Following ? "promoting"
        : state.WhyHalted() is not null ? "halted"
        : state.Sent.WholeAt is null ? "copying"
        : "following";

    private static Cell Span(TimeSpan? time) =>
        time is { } known ? Cell.Ms((ulong)Math.Max(0, known.TotalMilliseconds)) : Cell.None;

    private static Cell Time(DateTimeOffset? time, bool isRoundedUp = false)
    {
        ulong unixMs = (ulong)(time?.ToUnixTimeMilliseconds() ?? 0);
        return time is null ? Cell.None : isRoundedUp ? BackupReports.PointOf(unixMs + 1) : Cell.Time(unixMs);
    }
}
