using Kv.Placement.Balance;
using Kv.Placement.Driver;

namespace Kv.Placement.Schedulers;

/// <summary>Spreads peers evenly over the stores.</summary>
internal sealed class BalancePeersScheduler(Leadership lead) : Scheduler(lead)
{
    public override string Name => "balance-peers";

    public override string Does => "spreads peers evenly over the stores, by count and by bytes";

    public override IReadOnlyList<string> Settings => ["placement.peerMovesMax", "placement.storeGroups"];

    protected override string? OffSetting => Lead.Options.PeerMovesOpenMax == 0 ? "placement.peerMovesMax" : null;

    /// <summary>Adds its moves to the round's decisions, after the repairs.</summary>
    public void Decide(PeerBalance balance)
    {
        if (Lead.Rounds.HasNews && WhyOff is null)
        {
            balance.Even(Lead.Options.PeerMovesOpenMax * Lead.Stores.All.Count);
        }
    }
}
