// Owns what administrators have asked of regions that cannot take it at this moment. Invariants: nothing of a waiting
// wish has taken effect; wishes are asked again in the order in which they came, when an operator has ended, in each
// round, and when the leadership ends.
using Kv.Base;
using Kv.Placement.Balance;
using Kv.Placement.Cluster;
using Kv.Placement.Driver;

namespace Kv.Placement.Administration;

/// <summary>Lets a wish wait out what passes by itself, which who asks can neither see nor avoid.</summary>
internal sealed class WaitingWishes(Leadership lead)
{
    /// <summary>With so many waiting, the next is answered at once.</summary>
    private const int WaitingMax = 1_024;

    private List<(WishLimit Limit, Action Again)> _waiting = [];

    /// <summary>When the wishes are asked again, if no round comes first.</summary>
    public Instant Due { get; private set; } = Instant.Never;

    /// <summary>
    /// For a wish that comes now. Its time ends early enough that the caller is told what is in its way, rather than
    /// left in doubt.
    /// </summary>
    public WishLimit LimitOf(CallerWait wait)
    {
        long timeoutMs = (long?)wait.Timeout?.TotalMilliseconds ?? lead.Options.WishTimeoutMs;
        long marginMs = Math.Min(2L * lead.Options.ScheduleIntervalMs, timeoutMs / 2);
        return new WishLimit(lead.Now.PlusMs(timeoutMs - marginMs), wait.Gone);
    }

    /// <summary>True = <paramref name="again"/> is called later; false = the time to wait is over.</summary>
    public bool TryWait(WishLimit limit, Action again)
    {
        if (lead.IsOver || lead.Now >= limit.Until || _waiting.Count >= WaitingMax)
        {
            return false;
        }

        _waiting.Add((limit, again));
        Due = limit.Until < Due ? limit.Until : Due;
        return true;
    }

    /// <summary>
    /// Whether the region will be otherwise by itself: it elects, leaves a joint configuration, has an operator that
    /// does not make way, or (null) has yet to be reported to a placement that has just taken over.
    /// </summary>
    public bool IsUnsettled(RegionEntry? region) => region is null
        ? !lead.Liveness.CheckComplete()
        : lead.Liveness.WhyStuck(region) is not { Reason: Reason.MajorityLost }
            && (region.Descriptor.IsJoint || lead.Operators.Refuse(region, asked: true) is not null);

    public void NoteOperatorEnded() => Due = _waiting.Count > 0 ? lead.Now : Due;

    public void AskAgain()
    {
        List<(WishLimit Limit, Action Again)> waiting = _waiting;
        (_waiting, Due) = ([], Instant.Never);
        foreach ((WishLimit limit, Action again) in waiting)
        {
            if (!limit.Gone.IsCancellationRequested)
            {
                again();
            }
        }
    }
}
