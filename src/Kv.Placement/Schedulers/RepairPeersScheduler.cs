using Kv.Base;
using Kv.Placement.Balance;
using Kv.Placement.Cluster;
using Kv.Placement.Driver;
using Kv.Placement.Operators;
using Kv.Protocol.V1;

namespace Kv.Placement.Schedulers;

/// <summary>Re-creates missing peers, removes surplus ones, and moves those that are where none should be.</summary>
internal sealed class RepairPeersScheduler(Leadership lead) : Scheduler(lead)
{
    /// <summary>Most regions that get room from other moves in one round: each is compared with each move.</summary>
    private const int WaitingMax = 100;

    /// <summary>Regions whose peers are to be checked, each once.</summary>
    private readonly Queue<RegionId> _toCheck = new();

    private readonly HashSet<RegionId> _isToCheck = [];

    /// <summary>Regions whose peers have no place to go. They are checked again when the stores change.</summary>
    private readonly HashSet<RegionId> _blocked = [];

    public override string Name => "repair-peers";

    public override string Does =>
        "re-creates missing peers, removes surplus ones, and moves misplaced ones";

    public override IReadOnlyList<string> Settings =>
        ["placement.votersPerRegion", "placement.storeDownMs", "placement.peerMovesMax"];

    public override Priority Priority => Priority.Normal;

    public int BlockedCount => _blocked.Count;

    protected override string? OffSetting => Lead.Options.PeerMovesOpenMax == 0 ? "placement.peerMovesMax" : null;

    public bool IsBlocked(RegionId region) => _blocked.Contains(region);

    public void CheckSoon(RegionId region)
    {
        if (_isToCheck.Add(region))
        {
            _toCheck.Enqueue(region);
        }
    }

    /// <summary>The stores have changed.</summary>
    public void CheckBlockedSoon()
    {
        foreach (RegionId region in _blocked)
        {
            CheckSoon(region);
        }

        _blocked.Clear();
    }

    /// <summary>
    /// Adds its moves to the round's decisions, for regions with the fewest living voters first. Urgent ones go before
    /// all others, or the room that was made for them would be taken again.
    /// </summary>
    public void Decide(PeerPlan plan)
    {
        if (WhyOff is not null)
        {
            return;
        }

        var repair = new PeerRepair(plan, Lead.Options.VotersPerRegion);
        var waiting = new List<(RegionView, PeerFinding)>();
        foreach (RegionView region in TakeDue().OrderByDescending(repair.IsUrgent))
        {
            _blocked.Remove(region.Id);
            PeerFinding finding = repair.Check(region);
            if (finding.Blocked is not { } blocked)
            {
                continue;
            }

            if (blocked.Reason == Reason.MovesFull)
            {
                CheckSoon(region.Id);
                if (Operator.IsUrgent(finding.Why) && waiting.Count < WaitingMax)
                {
                    waiting.Add((region, finding));
                }
            }
            else
            {
                _blocked.Add(region.Id);
            }
        }

        MakeRoom(repair, waiting);
    }

    /// <summary>Why the region's peers are moved, or are not.</summary>
    public IEnumerable<CurrentReason> Explain(RegionEntry region)
    {
        var repair = new PeerRepair(new PeerPlan(Lead.Views.DrawNow()), Lead.Options.VotersPerRegion);
        RegionView view = Lead.Views.Of(region);
        PeerFinding finding = repair.Check(view);
        yield return new CurrentReason(finding.Why);
        if (finding.Why.Reason != Reason.QuorumFull && repair.WhyUnwritable(view) is { } unwritable)
        {
            yield return new CurrentReason(unwritable);
        }

        if ((finding.Move is not null || finding.Blocked is { Reason: Reason.MovesFull }) && WhyOff is { } off)
        {
            yield return new CurrentReason(off, Blocks: true);
        }
        else if (finding.Blocked is { } blocked)
        {
            yield return new CurrentReason(
                blocked, Blocks: true, Cause: blocked.Reason == Reason.MovesFull ? MoreMoves(blocked) : null);
        }
    }

    protected override CurrentReason? ExplainIdle() => _blocked.Count == 0 ? null
        : new CurrentReason(
            new Why(Reason.RegionsBlocked) { Count = _blocked.Count, Region = _blocked.Min() }, Blocks: true);

    private List<RegionView> TakeDue()
    {
        var due = new List<(int Living, RegionView Region)>();
        for (int i = Math.Min(_toCheck.Count, Lead.Options.ChecksPerRoundMax); i > 0; i--)
        {
            RegionId id = _toCheck.Dequeue();
            _isToCheck.Remove(id);
            MaybeEndMove(id);
            if (Lead.Regions.Find(id) is not { LeaderStore.IsNone: false } region)
            {
                continue;
            }

            RemoveAbandonedLearner(region);
            if (Lead.Views.Of(region) is { Movable: true } view)
            {
                due.Add((
                    view.Peers.Count(peer => peer.Stopped is null && Lead.Stores.Refuse(peer.Store) is null), view));
            }
        }

        due.Sort(static (a, b) =>
            a.Living != b.Living ? a.Living.CompareTo(b.Living) : a.Region.Id.CompareTo(b.Region.Id));
        return InTurnsOfLeaders(due);
    }

    /// <summary>
    /// A region's leader sends the snapshot, at the rate of its store. So among equally urgent regions, the one whose
    /// leader has the fewest to send goes first.
    /// </summary>
    private List<RegionView> InTurnsOfLeaders(List<(int Living, RegionView Region)> due)
    {
        var sends = new Dictionary<StoreId, int>();
        int NextTurn(RegionId region)
        {
            StoreId leader = Lead.Regions.Find(region)?.LeaderStore ?? default;
            return sends[leader] = sends.GetValueOrDefault(leader) + 1;
        }

        foreach (PeersOperator open in Lead.Operators.All.OfType<PeersOperator>())
        {
            NextTurn(open.Region);
        }

        (int Living, int Turn, RegionView Region)[] turns =
            [.. due.Select(one => (one.Living, NextTurn(one.Region.Id), one.Region))];
        return [.. turns.OrderBy(static one => (one.Living, one.Turn)).Select(static one => one.Region)];
    }

    /// <summary>
    /// A move for evenness may take long. If the region loses another peer meanwhile, the move ends, so that the loss
    /// can be repaired.
    /// </summary>
    private void MaybeEndMove(RegionId id)
    {
        if (Lead.Operators.Find(id) is PeersOperator { LearnersOnly: false, MakesWay: true } open
            && Lead.Regions.Find(id) is { } region
            && Lead.Views.Of(region).Peers.Any(peer =>
                (peer.Stopped is not null || Lead.Liveness.IsLost(peer.Store)) && !open.Touches(peer.Store)))
        {
            Lead.Operators.End(open, "a peer of the region is lost, and that comes first");
        }
    }

    /// <summary>
    /// Ends moves that can wait, those of the lowest priority and the youngest first: one for each region that has lost
    /// a peer and waits for room on the same store, or on one that is as good.
    /// </summary>
    private void MakeRoom(PeerRepair repair, List<(RegionView Region, PeerFinding Finding)> waiting)
    {
        PeersOperator[] others = waiting.Count == 0 ? [] :
        [
            .. Lead.Operators.All.OfType<PeersOperator>().Where(static open => open.MakesWay && !open.LearnersOnly)
                .OrderBy(static open => open.Priority).ThenByDescending(static open => open.Id),
        ];
        foreach (PeersOperator open in others)
        {
            int helped = waiting.FindIndex(one => open.Changes.Any(change => change.Kind != PeerChangeKind.Remove
                && repair.WouldTake(new StoreId(change.StoreId), one.Region, one.Finding)));
            if (helped >= 0)
            {
                (RegionView region, PeerFinding finding) = waiting[helped];
                string trouble = finding.Why.Reason == Reason.QuorumFull ? "rejects writes" : "has lost a peer";
                Lead.Operators.End(open, $"region {region.Id} {trouble}, and its repair takes priority");
                waiting.RemoveAt(helped);
            }
        }
    }

    /// <summary>The next step that allows more moves at a time: a store may have a limit of its own.</summary>
    private Why MoreMoves(Why full)
    {
        uint own = Lead.Stores.Find(full.Store)?.Record.PeerMovesMax ?? 0;
        return full with
        {
            Store = own > 0 ? full.Store : default,
            Of = Math.Min(2L * (own > 0 ? own : Lead.Options.PeerMovesOpenMax), StoreTable.PeerMovesCeiling),
        };
    }
}
