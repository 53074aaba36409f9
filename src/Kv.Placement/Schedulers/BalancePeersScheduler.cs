using Kv.Placement.Balance;
using Kv.Placement.Driver;

namespace Kv.Placement.Schedulers;

/// <summary>Moves peers off stores that run out of space, and spreads them evenly over the others.</summary>
internal sealed class BalancePeersScheduler(Leadership lead) : Scheduler(lead)
{
    public override string Name => "balance-peers";

    public override string Does =>
        "moves peers off stores that run out of space, and spreads them evenly by count and by bytes";

    public override IReadOnlyList<string> Settings => ["placement.peerMovesMax", "placement.storeGroups"];

    protected override string? OffSetting => Lead.Options.PeerMovesOpenMax == 0 ? "placement.peerMovesMax" : null;

    /// <summary>Adds its moves to the round's decisions, after the repairs.</summary>
    public void Decide(PeerPlan plan)
    {
        if (Lead.Rounds.HasNews && WhyOff is null)
        {
            new SpaceBalance(plan).Relieve();
            new PeerBalance(plan).Even(Lead.Options.PeerMovesOpenMax * Lead.Stores.All.Count);
        }
    }

    /// <summary>Why a store that runs out of space keeps its peers; null = it has enough, or gives some away.</summary>
    public CurrentReason? Explain(StoreView store)
    {
        if (store.Space.Fill <= StoreSpace.HighFill || Lead.Operators.CountMoves(store.Id) > 0)
        {
            return null;
        }

        Why? why = new SpaceBalance(new PeerPlan(Lead.Views.DrawNow())).WhyStuck(store) ?? WhyOff;
        return why is { } stuck ? new CurrentReason(stuck, Blocks: store.Health.IsLowOnSpace) : null;
    }
}
