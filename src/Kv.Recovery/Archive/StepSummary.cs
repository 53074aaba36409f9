using Kv.Client;
using Kv.Protocol.Watching;

namespace Kv.Recovery.Archive;

/// <summary>One step of a timeline.</summary>
/// <param name="Number">Counted from 1 in its timeline.</param>
/// <param name="Time">By the service's clock, in whole milliseconds. The step has no write that was made later.</param>
/// <param name="RegionTime">The latest time of the view's regions.</param>
/// <param name="Uptime">How long the service had archived in this directory, by a clock that never jumps.</param>
internal sealed record ArchivedStep(long Number, DateTimeOffset Time, DateTimeOffset RegionTime, TimeSpan Uptime)
{
    /// <summary>The service has not watched the cluster all the time since the step before.</summary>
    public bool FollowsDowntime { get; init; }

    /// <summary>Keys that expire until then are gone. One region's time may be far ahead of the others'.</summary>
    public DateTimeOffset ExpiryTime => Time < RegionTime ? Time : RegionTime;
}

/// <summary>A range whose keys are absent after a step, unless that step has their rows.</summary>
internal readonly record struct ClearedRange(long Step, KeyInterval Keys);

/// <summary>What a key held at a step. A row without a value and a sequence says that it was absent.</summary>
internal readonly record struct StepRow(long Step, KvViewRow Row);

/// <summary>What a file says of its steps, without their rows.</summary>
/// <param name="Name">Which steps it has.</param>
/// <param name="ClusterId">The cluster that they are of.</param>
/// <param name="PreviousStamp">Of the view before its first step; 0 = that begins its timeline.</param>
/// <param name="Stamp">Of its last step's view.</param>
/// <param name="Steps">In their order.</param>
/// <param name="Clears">In the order of their steps.</param>
internal sealed record StepSummary(
    StepName Name, ulong ClusterId, ulong PreviousStamp, ulong Stamp, IReadOnlyList<ArchivedStep> Steps,
    IReadOnlyList<ClearedRange> Clears);
