// Owns what administrators have asked of regions that cannot take it at this moment. Invariants: nothing of a waiting
// wish has taken effect; it is asked again in the next round, or when the leadership ends.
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

    private List<Action> _waiting = [];

    /// <summary>Until when a wish that comes now may wait.</summary>
    public Instant Until => lead.Now.PlusMs(lead.Options.WishWaitMs);

    /// <summary>True = <paramref name="again"/> is called later; false = the time to wait is over.</summary>
    public bool TryWait(Instant until, Action again)
    {
        if (lead.IsOver || lead.Now >= until || _waiting.Count >= WaitingMax)
        {
            return false;
        }

        _waiting.Add(again);
        return true;
    }

    /// <summary>
    /// Whether the region will be otherwise in a moment: it elects, leaves a joint configuration, is split or merged by
    /// placement itself, or (null) has yet to be reported to a placement that has just taken over.
    /// </summary>
    public bool IsUnsettled(RegionEntry? region) => region is null
        ? !lead.Liveness.CheckComplete()
        : lead.Liveness.WhyStuck(region) is not { Reason: Reason.MajorityLost }
            && (region.Descriptor.IsJoint || !lead.Liveness.HasLeader(region)
                || lead.Operators.Find(region.Descriptor.Id) is { IsAsked: false, Urgent: false, MakesWay: false }
                || lead.Operators.FindMergeInto(region.Descriptor.Id) is { IsAsked: false });

    public void AskAgain()
    {
        List<Action> waiting = _waiting;
        _waiting = [];
        waiting.ForEach(static again => again());
    }
}
