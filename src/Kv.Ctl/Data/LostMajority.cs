using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Ctl.Data;

/// <summary>
/// Whether the system region has lost its majority, by what stores say of each other. Recovering without a majority
/// loses data, so it is advised only then, and not when an election or a short timeout is all there is.
/// </summary>
/// <param name="UnheardStores">All stores that answer nobody, which a recovery has to name; may be none.</param>
internal sealed record LostMajority(IReadOnlyList<ulong> UnheardStores)
{
    private const ulong SystemRegion = 1;

    /// <summary>Judges by what stores have answered. Pure.</summary>
    public static LostMajority? Judge(IReadOnlyList<UnsafeSurveyResponse> surveys)
    {
        Region? region = surveys.SelectMany(static survey => survey.Peers).Select(static peer => peer.Region)
            .Where(static region => region.Id == SystemRegion).MaxBy(static region => region.Epoch.ConfVersion);
        if (region is null || surveys.Any(static survey => survey.Peers.Any(
            static peer => peer.Led && peer.Region.Id == SystemRegion)))
        {
            return null;
        }

        HashSet<ulong> stopped = [.. surveys.SelectMany(static survey => survey.StoppedPeers)];
        Peer[] voters = [.. region.Peers.Where(static peer => peer.Role != PeerRole.Learner)];
        ulong[] unheard = [.. voters.Select(static peer => peer.StoreId).Where(IsUnheard).Distinct().Order()];
        bool hasQuorum = Quorum.IsMet(region, peer => !stopped.Contains(peer.Id) && !unheard.Contains(peer.StoreId));
        IEnumerable<ulong> known = surveys.SelectMany(static survey => survey.KnownStores).Select(static one => one.Id);
        return hasQuorum ? null : new LostMajority([.. unheard.Union(known.Where(IsUnheard)).Order()]);

        bool IsUnheard(ulong store) => surveys.All(
            survey => survey.Store.Id != store
                && (survey.SilentStores.Contains(store) || survey.GoneStores.Contains(store)));
    }
}
