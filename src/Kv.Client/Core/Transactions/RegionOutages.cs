// Owns when one commit suspects that a region has no quorum, so that it waits without holding keys (Outage law).
using Google.Protobuf;
using Kv.Base;

namespace Kv.Client.Core;

internal sealed class RegionOutages(ClientPump pump)
{
    // Regions that have responded are trusted for a while, and longer after each stall. So a slow commit ends too.
    private const int TrustMs = 1_000;
    private const int TrustMsPerStall = 2_000;

    private Instant _trustedUntil;
    private int _stallCount;

    /// <summary>A key of the region at which the last attempt has stalled; null = none.</summary>
    public ByteString? StalledKey { get; private set; }

    /// <summary>A decision that is sent to a silent store stays in doubt, so that store must have been heard.</summary>
    public bool MayBegin(CachedRegion last, IEnumerable<CommitPart> parts, int patienceMs) => StalledKey is null
        && (pump.Now < _trustedUntil
            || (pump.Regions.HasLeader(last, patienceMs) && parts.All(part => pump.Regions.HasLeader(part.Region))));

    /// <summary>Before a request is sent. Nobody else can abort a parallel commit, so it gets no trust.</summary>
    public bool TryNoteStall(CommitAttempt attempt, RegionCall call)
    {
        bool isRetry = call.AttemptCount > 0;
        bool hasLeader = pump.Regions.HasLeader(call.Region!, isRetry ? attempt.PatienceMs : long.MaxValue);
        bool isOverdue = pump.Now.MsSince(attempt.BeganAt) >= attempt.PatienceMs;
        bool isSuspected = !hasLeader && pump.Now >= _trustedUntil;
        bool isStalled = attempt.IsParallel
            ? isOverdue || (isRetry && !hasLeader)
            : isSuspected && attempt is { HoldCount: > 0, MayHaveCommitted: false };
        StalledKey = isStalled ? call.Key : null;
        _stallCount += isStalled ? 1 : 0;
        return isStalled;
    }

    public void OnResponded()
    {
        StalledKey = null;
        _trustedUntil = pump.Now.PlusMs(TrustMs + (TrustMsPerStall * _stallCount));
    }
}
