// Decides which peers to move for the even spread: pure, so that tables test it. It evens the counts, and where that
// leaves nothing to do, the bytes. A move for the count goes from the fullest store to the emptiest one that can take
// it, which has two fewer at least, so it always lowers the sum of the squares of the counts; one by bytes leaves that
// sum and lowers that of the bytes. Neither makes work for SpaceBalance. So no sequence of decisions can come back to
// where it started.
using Kv.Base;

namespace Kv.Placement.Balance;

/// <param name="plan">Gets the decisions.</param>
public sealed partial class PeerBalance(PeerPlan plan)
{
    /// <summary>Stores that differ by fewer bytes count as even: sizes are estimates, and grow.</summary>
    private const long BytesApartMin = 512L << 20;

    /// <summary>Regions examined for the even spread in one round. The rest waits for the next round.</summary>
    private const int LooksMax = 400_000;

    /// <summary>Regions compared for one move; the best of them is good enough.</summary>
    private const int CandidatesMax = 256;

    private readonly List<PlannedStore> _byCount = [.. plan.Eligible];
    private int _looks;
    private bool _waits;

    /// <summary>The stores have no room for more moves now: the even spread continues later.</summary>
    public bool Waits => _waits;

    /// <summary>At most so many moves for the even spread.</summary>
    public void Even(int movesMax)
    {
        int most = plan.Decided.Count + Math.Min(movesMax, int.MaxValue - plan.Decided.Count);
        _looks = 0;
        while (plan.Decided.Count < most
            && (MoveIntoGroup() ?? (MoveForCount() || (plan.Decided.Count + 1 < most && MoveForBytes()))))
        {
        }
    }

    private static PeerMove CountMove(RegionView region, PlannedStore from, PlannedStore to) => new(
        region.Id,
        to.Id,
        from.Id,
        new Why(Reason.PeersUneven) { Store = from.Id, Other = to.Id, Count = from.Peers, Of = to.Peers });

    private bool MoveForCount()
    {
        _byCount.Sort(PlannedStore.ByCount);
        for (int i = _byCount.Count - 1; i > 0 && _byCount[i].Peers - _byCount[0].Peers >= 2; i--)
        {
            PlannedStore from = _byCount[i];
            _waits |= from.Room <= 0;
            for (int j = 0; j < i && from.Room > 0 && from.Peers - _byCount[j].Peers >= 2; j++)
            {
                PlannedStore to = _byCount[j];
                if (!to.Welcomes(from.MeanPeerBytes, from))
                {
                    continue;
                }

                if (to.Room <= 0)
                {
                    // A peer that moved to a fuller store now would have to move again later.
                    _waits = true;
                    break;
                }

                if (FindRegion(from, to, (from.Bytes - to.Bytes) / 2, CandidatesMax) is { } region)
                {
                    plan.Add(CountMove(region, from, to), region);
                    return true;
                }
            }
        }

        return false;
    }

    /// <summary>
    /// Once the counts are even, moves a large region from the store with the most bytes to the one with the fewest. A
    /// small region goes back where the counts would differ otherwise.
    /// </summary>
    private bool MoveForBytes()
    {
        if (_byCount.Count < 2 || _waits)
        {
            return false;
        }

        PlannedStore from = _byCount.MaxBy(static place => place.Bytes)!;
        PlannedStore to = _byCount.Where(place => place.Welcomes(from.MeanPeerBytes, from))
            .MinBy(static place => place.Bytes) ?? from;
        long apart = from.Bytes - to.Bytes;
        if (apart < Math.Max(BytesApartMin, _byCount.Sum(static place => place.Bytes) / _byCount.Count / 5))
        {
            return false;
        }

        if (from.Room <= 0 || to.Room <= 0)
        {
            _waits = true;
            return false;
        }

        bool isSwap = from.Peers <= to.Peers;
        RegionView? back = isSwap ? FindRegion(to, from, 0) : null;
        long backBytes = back?.Bytes ?? 0;
        RegionView? there = isSwap && back is null ? null : FindRegion(from, to, (apart / 2) + backBytes);
        long gain = (there?.Bytes ?? 0) - backBytes;
        if (there is null || gain <= 0 || gain >= apart)
        {
            return false;
        }

        var why = new Why(Reason.BytesUneven)
        {
            Store = from.Id,
            Other = to.Id,
            Count = from.Bytes,
            Of = to.Bytes,
        };
        plan.Add(new PeerMove(there.Id, to.Id, from.Id, why), there);
        if (back is not null)
        {
            plan.Add(new PeerMove(back.Id, from.Id, to.Id, why), back);
        }

        return true;
    }

    /// <summary>
    /// A region that can be moved without bringing its peers closer together: preferably one that gets nearer to a
    /// single store group, then one whose leader need not be moved first, then one of about this size.
    /// </summary>
    private RegionView? FindRegion(
        PlannedStore from,
        PlannedStore to,
        long bytesWanted,
        int candidatesMax = int.MaxValue,
        Func<RegionView, bool>? suits = null)
    {
        RegionView? best = null;
        (int Parted, bool IsLed, long Off) least = default;
        int candidates = 0;
        foreach (RegionView region in plan.View.HeldBy(from.Id))
        {
            if (++_looks > LooksMax)
            {
                return null;
            }

            if (candidates == candidatesMax)
            {
                break;
            }

            if (!MayMove(region, from, to) || suits?.Invoke(region) == false)
            {
                continue;
            }

            candidates += best is null ? 0 : 1;
            StoreId leaves = from.Id;

            // A move for bytes looks at all regions, and needs one of the right size.
            int parted = candidatesMax == int.MaxValue
                ? 0
                : plan.Groups.VotersNear(region, leaves, leaves) - plan.Groups.VotersNear(region, to.Id, leaves);
            (int Parted, bool IsLed, long Off) score = (
                parted, region.LeaderStore == from.Id, Math.Abs(region.Bytes - Math.Max(bytesWanted, 0)));
            if ((best is null || score.CompareTo(least) < 0) && StaysApart(region, from, to))
            {
                best = region;
                least = score;
            }
        }

        return best;
    }

    private bool MayMove(RegionView region, PlannedStore from, PlannedStore to) =>
        to.Fits(region) && to.Welcomes(region.Bytes, from) && !region.Avoided.Contains(to.Id)
        && plan.MayBalance(region);

    private bool StaysApart(RegionView region, PlannedStore from, PlannedStore to) =>
        plan.Locations.StaysApart(region, from.View, to.View);
}
