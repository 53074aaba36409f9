using Kv.Base;
using Kv.Placement.Balance;
using Kv.Placement.Cluster;
using Kv.Placement.Driver;
using Kv.Placement.Operators;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Placement.Schedulers;

/// <summary>
/// Spreads the regions of a range evenly among themselves, because somebody asked for it. The stores may be even as a
/// whole while one table is on a few of them, as after a split into many regions.
/// </summary>
internal sealed class Scattering(Leadership lead)
{
    private const int RegionsMax = 100_000;

    /// <summary>Regions that are being spread; the schedulers for evenness leave them alone.</summary>
    private readonly HashSet<RegionId> _regions = [];

    /// <summary>
    /// When the spread ends though it is not even: each move that is done defers this, a failed one does not.
    /// </summary>
    private Instant _until;

    public bool Contains(RegionId region) => _regions.Contains(region);

    public void NoteEnded(Operator ended, string? failure)
    {
        if (failure is null && _regions.Contains(ended.Region))
        {
            _until = lead.Now.PlusMs(lead.Options.PeersTimeoutMs);
        }
    }

    /// <summary>Answers how many moves it takes, which then begin.</summary>
    public void Ask(ScatterRegionsRequest request, Action<Answer<ScatterRegionsResponse>> done)
    {
        byte[] end = KeySpace.EndToInternal(request.EndKey.Span);
        RegionEntry[] regions =
        [
            .. lead.Regions.From(KeySpace.ToInternal(request.StartKey.Span))
                .TakeWhile(region => region.Descriptor.Start.AsSpan().SequenceCompareTo(end) < 0)
                .Take(RegionsMax + 1),
        ];
        if (Refuse(regions.Length, request.DryRun) is { } refusal)
        {
            done(Answer<ScatterRegionsResponse>.No(refusal));
            return;
        }

        ClusterView view = lead.Views.Draw(regions);
        ClusterView unlimited = view with
        {
            Stores = [.. view.Stores.Select(static store => store with { Room = int.MaxValue })],
        };
        var plan = new PeerPlan(unlimited);
        new PeerBalance(plan).Even(int.MaxValue);
        int transfers = LeaderBalance.Decide(view, int.MaxValue).Count;
        string? off = plan.Decided.Count > 0 && lead.Options.PeerMovesOpenMax == 0 ? "placement.peerMovesMax"
            : transfers > 0 && lead.Options.TransfersPerRoundMax == 0 ? "placement.leaderTransfersMax"
            : null;
        if (off is not null)
        {
            done(Answer<ScatterRegionsResponse>.No($"the setting {off} is 0, so that nothing would be moved"));
            return;
        }

        if (!request.DryRun)
        {
            _until = lead.Now.PlusMs(lead.Options.PeersTimeoutMs);
            _regions.UnionWith(regions.Select(static region => region.Descriptor.Id));
        }

        done(new Answer<ScatterRegionsResponse>(new ScatterRegionsResponse
        {
            RegionCount = (uint)regions.Length,
            MovesLeft = (uint)(plan.Decided.Count + transfers),
        }));
    }

    /// <summary>Begins the next moves: of peers first, then of the leaders among them.</summary>
    public void Continue()
    {
        if (_regions.Count == 0)
        {
            return;
        }

        RegionEntry[] regions =
        [
            .. _regions.Where(_ => lead.Now < _until).Select(lead.Regions.Find).OfType<RegionEntry>()
                .OrderBy(static region => region.Descriptor.Id),
        ];
        ClusterView view = lead.Views.Draw(regions);
        var plan = new PeerPlan(view) { Groups = lead.Views.Groups() };
        var balance = new PeerBalance(plan);
        balance.Even(lead.Options.PeerMovesOpenMax * lead.Stores.All.Count);
        var why = new Why(Reason.Scattered);
        foreach (PeerMove move in plan.Decided)
        {
            lead.Schedulers.BalancePeers.Begin(move with { Why = why });
        }

        if (balance.Waits || regions.Any(region => lead.Operators.Find(region.Descriptor.Id) is not null))
        {
            return;
        }

        IReadOnlyList<LeaderTransfer> transfers = LeaderBalance.Decide(view, lead.Options.TransfersPerRoundMax);
        foreach (LeaderTransfer transfer in transfers)
        {
            lead.Schedulers.BalanceLeaders.Begin(transfer with { Why = why });
        }

        if (transfers.Count == 0)
        {
            _regions.Clear();
            lead.Rounds.NoteNews();
        }
    }

    private string? Refuse(int regionCount, bool dryRun) =>
        regionCount > RegionsMax ? $"the range has more than {RegionsMax} regions: scatter a part of it"
        : regionCount == 0 ? "no region of the range is known to placement"
        : !lead.Liveness.CheckComplete() ? "not all stores have reported their regions yet, try again"
        : _regions.Count > 0 && !dryRun
            ? $"{_regions.Count} regions are being spread already, wait for them: kvctl operator list"
        : null;
}
