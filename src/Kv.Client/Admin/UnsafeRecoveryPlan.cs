// Owns the choice of the copies that go on when most are lost: pure, so that tables test it.
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Client.Admin;

/// <summary>The plan of an unsafe recovery.</summary>
/// <param name="Steps">The regions to recover, the system region first.</param>
/// <param name="Holes">The ranges of internal keys that have no replica left.</param>
internal sealed record UnsafeRecoveryPlan(
    IReadOnlyList<UnsafeRecoveryStep> Steps,
    IReadOnlyList<(ReadOnlyMemory<byte> Start, ReadOnlyMemory<byte> End)> Holes)
{
    /// <summary>Gets the surveys of the remaining stores.</summary>
    public IReadOnlyList<UnsafeSurveyResponse> Surveys { get; init; } = [];

    /// <summary>Computes a plan from the surveys of all remaining stores.</summary>
    /// <param name="surveys">One survey per store.</param>
    /// <param name="lost">The permanently lost stores.</param>
    /// <returns>The plan.</returns>
    public static UnsafeRecoveryPlan Make(IReadOnlyList<UnsafeSurveyResponse> surveys, IReadOnlySet<ulong> lost)
    {
        Func<Peer, bool> isLost = FindLost(surveys, lost);
        HashSet<ulong> corrupt =
        [
            .. surveys.SelectMany(static survey => survey.Peers)
                .Where(static peer => peer.Corrupt).Select(static peer => peer.PeerId),
        ];
        bool HasNoData(Peer peer) => isLost(peer) || corrupt.Contains(peer.Id);

        var taken = new List<(byte[] Start, byte[] End)>();
        var steps = new List<UnsafeRecoveryStep>();

        // A key belongs to the region that has it in the highest version: splits and merges raise it.
        // Stopped copies count where no living one is left, and corrupt ones where no intact one is.
        var regions = surveys.SelectMany(static survey =>
                survey.Peers.Select(peer => (survey.Store, Peer: peer, Lives: true)).Concat(
                    survey.Stopped.Select(peer => (survey.Store, Peer: peer, Lives: false))))
            .GroupBy(static copy => copy.Peer.Region.Id)
            .Select(static copies => (
                Newest: copies.Where(copy => copy.Lives || !copies.Any(static other => other.Lives))
                    .Select(static copy => copy.Peer.Region)
                    .MaxBy(static region => (region.Epoch.Version, region.Epoch.ConfVersion))!,
                Best: copies.MaxBy(static copy => (
                    copy.Lives, !copy.Peer.Corrupt, copy.Peer.LastTerm, copy.Peer.LastIndex, copy.Peer.Applied)),
                IsLed: copies.Any(static copy => copy.Peer.Led)))
            .OrderByDescending(static region => region.Newest.Epoch.Version)
            .ThenBy(static region => region.Newest.Id);
        foreach ((Region newest, (StoreInfo store, UnsafePeer peer, bool lives), bool isLed) in regions)
        {
            foreach ((byte[] start, byte[] end) in Free(
                newest.StartKey.ToByteArray(), newest.EndKey.ToByteArray(), taken).Take(1).ToArray())
            {
                taken.Add((start, end));
                Peer[] voters = [.. newest.Peers.Where(static other => other.Role != PeerRole.Learner)];
                bool hasLostQuorum = !isLed && !HasQuorum(newest, isLost);

                // Replicas with corrupt data still elect a leader, which can serve nothing.
                bool hasLostData = voters.All(HasNoData) && voters.Any(voter => corrupt.Contains(voter.Id));
                if (hasLostQuorum || hasLostData)
                {
                    steps.Add(new UnsafeRecoveryStep(
                        newest.Id, store.Id, store.ClientAddress, start, end, peer.LastIndex,
                        voters.Count(HasNoData), voters.Length)
                    {
                        IsStoppedCopy = !lives || peer.Corrupt,
                    });
                }
            }
        }

        return new UnsafeRecoveryPlan(
            [.. steps.OrderBy(static step => step.RegionId)],
            [
                .. Free(KeySpace.SystemStart, KeySpace.UserEnd, taken).Select(
                    static hole => ((ReadOnlyMemory<byte>)hole.Start, (ReadOnlyMemory<byte>)hole.End)),
            ])
        {
            Surveys = surveys,
        };
    }

    /// <summary>Tells which peers are lost: with their store, or found damaged by one that is left.</summary>
    internal static Func<Peer, bool> FindLost(
        IReadOnlyList<UnsafeSurveyResponse> surveys, IReadOnlySet<ulong> lostStores)
    {
        HashSet<ulong> stopped = [.. surveys.SelectMany(static survey => survey.StoppedPeers)];
        return peer => lostStores.Contains(peer.StoreId) || stopped.Contains(peer.Id);
    }

    /// <summary>Whether the region can elect and commit without the lost peers.</summary>
    internal static bool HasQuorum(Region region, Func<Peer, bool> isLost) =>
        Protocol.Quorum.IsMet(region, peer => !isLost(peer));

    /// <summary>What of a range nobody has taken, by rising start.</summary>
    internal static IEnumerable<(byte[] Start, byte[] End)> Free(
        byte[] start, byte[] end, IEnumerable<(byte[] Start, byte[] End)> taken)
    {
        byte[] at = start;
        foreach ((byte[] otherStart, byte[] otherEnd) in taken.OrderBy(static one => one.Start, KeyOrder.Instance))
        {
            if (at.AsSpan().SequenceCompareTo(end) >= 0 || otherStart.AsSpan().SequenceCompareTo(end) >= 0)
            {
                break;
            }

            if (otherStart.AsSpan().SequenceCompareTo(at) > 0)
            {
                yield return (at, otherStart);
            }

            at = otherEnd.AsSpan().SequenceCompareTo(at) > 0 ? otherEnd : at;
        }

        if (at.AsSpan().SequenceCompareTo(end) < 0)
        {
            yield return (at, end);
        }
    }
}
