using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Client.Health;

/// <summary>Finds the faults of a region in one survey.</summary>
/// <param name="survey">What the stores have said.</param>
/// <param name="trustsStores">
/// Whether each store that runs is taken to have its replicas in order, and each region to have a leader. The faults
/// that remain then cannot be due to the different moments at which the stores have responded.
/// </param>
internal sealed class RegionJudge(ClusterSurvey survey, bool trustsStores)
{
    private readonly HashSet<ulong> _isolated = [.. new StoreFindings(survey).Isolated];
    private readonly int _votersMin = survey.Answers.Select(static one => (int)one.VotersMin).DefaultIfEmpty().Max();

    public RegionFault FaultsOf(SurveyedRegion region)
    {
        RegionFault leader =
            !trustsStores && region.LeaderStore(survey) == 0 ? RegionFault.NoLeader : RegionFault.None;
        if (!survey.HasQuorum(region, peer => Runs(region, peer)))
        {
            // It may get its quorum back before its leader and its replicas.
            return RegionFault.NoQuorum | RegionFault.PeersMissing | leader;
        }

        (int up, int all) = PeersOf(region);
        return region.IsAllCorrupt
            ? RegionFault.None
            : leader
                | (!trustsStores && WaitsForCatchUp(region) ? RegionFault.QuorumBehind : RegionFault.None)
                | (LacksSpace(region) ? RegionFault.QuorumFull : RegionFault.None)
                | (up < all ? RegionFault.PeersMissing : RegionFault.None);
    }

    /// <summary>The voters that are up to date, and those that the region has or should have.</summary>
    public (int Up, int All) PeersOf(SurveyedRegion region) =>
        (region.Voters.Count(peer => Counts(region, peer)), Math.Max(region.Voters.Count(), _votersMin));

    /// <summary>A replica on a store that only other stores can vouch for is taken to be up to date.</summary>
    public bool Counts(SurveyedRegion region, PeerDescriptor peer) =>
        survey.Runs(peer.Store.Value) && !_isolated.Contains(peer.Store.Value)
        && (IsTrusted(peer) || ReportOf(region, peer) is { Behind: false, Corrupt: false });

    private bool Runs(SurveyedRegion region, PeerDescriptor peer) =>
        survey.Runs(peer.Store.Value) && (IsTrusted(peer) || ReportOf(region, peer) is not null);

    private bool IsTrusted(PeerDescriptor peer) => trustsStores || survey.AnswerOf(peer.Store.Value) is null;

    /// <summary>A store that has yet to apply a split has the replica inside that of the older region.</summary>
    private UnsafePeer? ReportOf(SurveyedRegion region, PeerDescriptor peer) => region.ReportOf(peer)
        ?? survey.AnswerOf(peer.Store.Value)!.Peers.FirstOrDefault(
            older => older.Region.Epoch.Version < region.Descriptor.Epoch.Version
                && older.Region.Id != region.Descriptor.Id.Value
                && older.Region.StartKey.Span.SequenceCompareTo(region.Descriptor.Start) < 0
                && older.Region.EndKey.Span.SequenceCompareTo(region.Descriptor.Start) > 0);

    private bool WaitsForCatchUp(SurveyedRegion region)
    {
        // Some quorum holds every applied entry. If none seems to, the followers have responded before the leader.
        bool isConsistent = region.Descriptor.HasQuorum(peer => !region.LacksEntries(peer));
        return isConsistent && !survey.HasQuorum(region, peer => Runs(region, peer) && !region.LacksEntries(peer));
    }

    /// <summary>The system region takes writes on a full disk too.</summary>
    private bool LacksSpace(SurveyedRegion region) => !region.Descriptor.IsSystem
        && !survey.HasQuorum(region, peer => Runs(region, peer) && !survey.HealthOf(peer.Store.Value).IsFull);
}
