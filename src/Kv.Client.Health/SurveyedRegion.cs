using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Client.Health;

/// <summary>A region in its newest known form, with the replicas that stores reported of it.</summary>
/// <param name="Descriptor">The newest that any replica has.</param>
/// <param name="Reports">Those that run; stopped ones are left out.</param>
internal sealed record SurveyedRegion(RegionDescriptor Descriptor, IReadOnlyList<UnsafePeer> Reports)
{
    public IEnumerable<PeerDescriptor> Voters => Descriptor.Peers.Where(static peer => peer.Role != PeerRole.Learner);

    /// <summary>The newest term in which a leader has written to any of its logs.</summary>
    public ulong LastTerm => Reports.Select(static report => report.LastTerm).DefaultIfEmpty().Max();

    /// <summary>Whether it was re-created, and its keys wait for a restore.</summary>
    public bool IsLost => Reports.MaxBy(static report => report.Applied) is { IsLost: true };

    /// <summary>The regions by key, without those that a merge has ended.</summary>
    public static IReadOnlyList<SurveyedRegion> Merge(IEnumerable<UnsafeSurveyResponse> answers)
    {
        IEnumerable<SurveyedRegion> all = answers
            .SelectMany(static answer => answer.Peers.Select(static peer => (Peer: peer, Runs: true))
                .Concat(answer.Stopped.Select(static peer => (Peer: peer, Runs: false))))
            .GroupBy(static one => one.Peer.Region.Id)
            .Select(static group => new SurveyedRegion(
                RegionDescriptor.FromMessage(group.Select(static one => one.Peer.Region)
                    .MaxBy(static region => (region.Epoch.Version, region.Epoch.ConfVersion))!),
                [.. group.Where(static one => one.Runs).Select(static one => one.Peer)]));
        var regions = new List<SurveyedRegion>();
        foreach (SurveyedRegion region in all.OrderBy(static one => one.Descriptor.Start, KeyOrder.Instance))
        {
            // Of two regions that overlap, the one with the higher version is the later (Epoch law).
            RegionDescriptor? before = regions.Count > 0 ? regions[^1].Descriptor : null;
            if (before is null || !before.Contains(region.Descriptor.Start))
            {
                regions.Add(region);
            }
            else if (before.Epoch.Version < region.Descriptor.Epoch.Version)
            {
                regions[^1] = region;
            }
        }

        return regions;
    }

    public UnsafePeer? ReportOf(PeerDescriptor peer) => Reports.FirstOrDefault(one => one.PeerId == peer.Id.Value);

    /// <summary>Whether the peer is behind, and its log ends before what the leader has applied.</summary>
    public bool LacksEntries(PeerDescriptor peer) => ReportOf(peer) is { Behind: true } report
        && Reports.Any(other => other.Led && other.Applied > report.LastIndex);

    /// <summary>Whether no voter can restore the data of the others.</summary>
    public bool IsAllCorrupt => Voters.All(peer => ReportOf(peer) is { Corrupt: true });

    public bool IsCorruptOn(ulong store) =>
        Descriptor.Peers.Any(peer => peer.Store.Value == store && ReportOf(peer) is { Corrupt: true });

    /// <summary>The store that says it leads, else one that could not be asked and that a follower names.</summary>
    public ulong LeaderStore(ClusterSurvey survey) =>
        Descriptor.Peers.Where(peer => ReportOf(peer) is { Led: true }).Select(static peer => peer.Store.Value)
            .Concat(Reports.Select(static report => report.LeaderStoreId)
                .Where(store => survey.AnswerOf(store) is null && survey.Runs(store)))
            .FirstOrDefault();
}
