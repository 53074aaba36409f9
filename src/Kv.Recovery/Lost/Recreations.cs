using Google.Protobuf;
using Kv.Base;
using Kv.Client.Admin;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Recovery.Backup;

namespace Kv.Recovery.Lost;

/// <summary>Plans the regions that take the place of those without any replica. Pure.</summary>
internal static class Recreations
{
    /// <summary>
    /// What can be re-created now, with the client address of the store that does it. Region 1 goes first and alone,
    /// since its placement allocates the ids of the others.
    /// </summary>
    /// <param name="plan">The newest.</param>
    /// <param name="earlier">A range has to lack in this one too, since a survey can miss the new half of a
    /// split.</param>
    /// <param name="now">The operator's time.</param>
    public static IEnumerable<(string Address, UnsafeRecoverRequest Request)> Next(
        UnsafeRecoveryPlan plan, UnsafeRecoveryPlan earlier, DateTimeOffset now)
    {
        UnsafePeer[] peers = [.. plan.Surveys.SelectMany(static survey => survey.Peers.Concat(survey.Stopped))];
        (ReadOnlyMemory<byte> Start, ReadOnlyMemory<byte> End)[] holes =
        [
            .. plan.Holes.Where(hole => earlier.Holes.Any(then =>
                then.Start.Span.SequenceCompareTo(hole.Start.Span) <= 0
                && then.End.Span.SequenceCompareTo(hole.End.Span) >= 0)),
        ];
        if (holes.Any(static hole => hole.Start.Span.SequenceEqual(KeySpace.SystemStart)))
        {
            // A second run chooses the same store, which rejects it if the first one has succeeded after all.
            string first = plan.Surveys.MinBy(static survey => survey.Store.Id)!.Store.ClientAddress;
            return [(first, OfSystemRegion(plan.Surveys, peers))];
        }

        UnsafeSurveyResponse? placement = plan.Surveys.FirstOrDefault(
            static survey => survey.Peers.Any(static peer => peer.Led && peer.Region.Id == RegionId.System.Value));
        return placement is null
            ? []
            : holes.Where(hole => !MayComeBack(hole.Start, hole.End, peers))
                .Select(hole => (placement.Store.ClientAddress, OfRange(hole.Start, hole.End, peers, now)));
    }

    /// <summary>The newest that any of these replicas has; null = none was ever set.</summary>
    public static WriteMode? ModeOf(IEnumerable<UnsafePeer> peers) =>
        peers.Aggregate((WriteMode?)null, static (newest, peer) => WriteModes.Newer(newest, peer.WriteMode));

    /// <summary>A replica that lags may still apply the split that gives it these keys.</summary>
    private static bool MayComeBack(ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> end, UnsafePeer[] peers) => peers
        .GroupBy(static peer => peer.Region.Id, static peer => peer.Region)
        .Select(static copies => copies.MaxBy(static region => region.Epoch.Version)!)
        .Any(region => region.StartKey.Span.SequenceCompareTo(end.Span) < 0
            && region.EndKey.Span.SequenceCompareTo(start.Span) > 0);

    /// <summary>
    /// Ids and terms show how often region 1 was recovered before. The last recovery may have left no trace yet.
    /// </summary>
    private static UnsafeRecoverRequest OfSystemRegion(IReadOnlyList<UnsafeSurveyResponse> surveys, UnsafePeer[] peers)
    {
        ulong highestId = peers
            .SelectMany(static peer => peer.Region.Peers.Select(one => one.Id).Append(peer.Region.Id))
            .Concat(surveys.SelectMany(static survey => survey.GoneStores.Append(survey.Store.Id)))
            .Concat(surveys.Select(static survey => survey.SystemTerm / Epoch.RecoveryStep * Epoch.IdsPerRecovery))
            .Max();
        ulong recoveries = (highestId / Epoch.IdsPerRecovery) + 2;
        return new UnsafeRecoverRequest
        {
            RegionId = RegionId.System.Value,
            StartKey = ByteString.CopyFrom(KeySpace.SystemStart),
            EndKey = ByteString.CopyFrom(KeySpace.SystemEnd),
            Recreation = new Recreation
            {
                Epoch = new RegionEpoch { ConfVersion = recoveries * Epoch.RecoveryStep, Version = 1 },
                PeerId = (recoveries * Epoch.IdsPerRecovery) - 1,
            },
        };
    }

    /// <summary>The lost region may itself have been re-created, so the clock raises its version too.</summary>
    private static UnsafeRecoverRequest OfRange(
        ReadOnlyMemory<byte> start, ReadOnlyMemory<byte> end, UnsafePeer[] peers, DateTimeOffset now)
    {
        ulong version = Math.Max(
            (ulong)now.ToUnixTimeMilliseconds(),
            peers.Max(static peer => peer.Region.Epoch.Version) + Epoch.RecoveryStep);
        return new UnsafeRecoverRequest
        {
            StartKey = ByteString.CopyFrom(start.Span),
            EndKey = ByteString.CopyFrom(end.Span),
            Recreation = new Recreation
            {
                Epoch = new RegionEpoch { ConfVersion = Epoch.RecoveryStep, Version = version },
                Revision = RaisedRevisions.Choose(now, peers.Max(static peer => peer.Revision)),
                WriteMode = ModeOf(peers),
            },
        };
    }
}
