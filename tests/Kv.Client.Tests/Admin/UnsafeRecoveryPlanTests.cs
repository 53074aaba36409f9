using System.Text;
using Google.Protobuf;
using Kv.Client.Admin;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Client.Tests.Admin;

/// <summary>Which copy goes on when most are lost.</summary>
public sealed class UnsafeRecoveryPlanTests
{
    [Fact]
    public void Plan_TakesTheLongestLogOfEachRegionWithoutAQuorum_TheSystemRegionFirst()
    {
        UnsafeRecoveryPlan plan = Plan(
            lost: [3, 4, 5],
            Store(1, Copy(7, "a", "z", last: 50, term: 4), Copy(1, "", "", last: 9), Copy(8, "z", "", last: 1)),
            Store(2, Copy(7, "a", "z", last: 40, term: 5), Copy(1, "", "", last: 8), Copy(6, "", "a", last: 1)));

        Assert.Equal(
            ["1 on 1", "6 on 2", "7 on 2", "8 on 1"],
            plan.Steps.Select(step => $"{step.RegionId} on {step.StoreId}"));
        Assert.Equal((3, 5, 40UL), (plan.Steps[2].LostVoters, plan.Steps[2].Voters, plan.Steps[2].LastIndex));
        Assert.Empty(plan.Holes);
    }

    [Fact]
    public void Plan_LeavesAloneWhatHasAQuorumOrALeader()
    {
        UnsafePeer led = Copy(7, "", "m", last: 1);
        led.Led = true;
        UnsafePeer healthy = Copy(8, "m", "", last: 1);
        healthy.Region.Peers.Clear();
        healthy.Region.Peers.AddRange(Voters(1, 2, 3));

        Assert.Empty(Plan(lost: [3, 4, 5], Store(1, Copy(1, "", "", last: 1, stores: [1]), led, healthy)).Steps);
    }

    /// <summary>Its store lives, but it has no vote: only one of three is left.</summary>
    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 2)]
    public void Plan_CountsADamagedPeerAsLost(bool isDamaged, int lostVoters)
    {
        UnsafeSurveyResponse damaged = Store(2);
        damaged.StoppedPeers.AddRange(isDamaged ? [20] : []);
        UnsafeRecoveryPlan plan = Plan(lost: [3], Store(1, Copy(7, "", "", last: 5, stores: [1, 2, 3])), damaged);

        Assert.Equal(lostVoters, plan.Steps.SingleOrDefault()?.LostVoters ?? 0);
    }

    /// <summary>However long its log: a part of it is damaged, missing or of the past.</summary>
    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 2)]
    public void Plan_TakesAStoppedCopyOnlyWhereNoLivingOneIsLeft(bool isOneLeft, ulong chosen)
    {
        UnsafeSurveyResponse stopped = Store(2);
        stopped.StoppedPeers.Add(20);
        stopped.Stopped.Add(Copy(7, "", "", last: 90));
        UnsafeRecoveryPlan plan = Plan(
            lost: [3, 4, 5], isOneLeft ? Store(1, Copy(7, "", "", last: 5)) : Store(1), stopped);

        UnsafeRecoveryStep step = Assert.Single(plan.Steps);
        Assert.Equal((chosen, !isOneLeft), (step.StoreId, step.IsStoppedCopy));
    }

    [Theory]
    [InlineData(2, false, 0)]
    [InlineData(2, true, 3)]
    [InlineData(3, false, 1)]
    public void Plan_TakesACorruptCopyOnlyWhereNoIntactOneIsLeft(int corruptCount, bool hasLostStores, ulong chosen)
    {
        ulong[] voters = hasLostStores ? [1, 2, 3, 4, 5, 6] : [1, 2, 3];
        UnsafeSurveyResponse[] surveys = [.. new ulong[] { 1, 2, 3 }.Select(store =>
        {
            UnsafePeer copy = Copy(7, "", "", last: 9 - store, stores: voters);
            copy.PeerId = store * 10;
            copy.Corrupt = store <= (ulong)corruptCount;
            copy.Led = store == 1 && !hasLostStores;
            return Store(store, copy);
        })];

        UnsafeRecoveryStep? step = Plan(lost: hasLostStores ? [4, 5, 6] : [], surveys).Steps.SingleOrDefault();

        Assert.Equal((chosen, chosen == 1), (step?.StoreId ?? 0, step?.IsStoppedCopy ?? false));
    }

    [Fact]
    public void Plan_OfACopyThatMissedASplit_KeepsWhatNobodyElseHas()
    {
        UnsafeRecoveryPlan plan = Plan(
            lost: [3, 4, 5],
            Store(1, Copy(1, "", "", last: 1, stores: [1]), Copy(7, "", "", last: 90, version: 1)),
            Store(2, Copy(9, "m", "", last: 5, version: 2)));

        UnsafeRecoveryStep old = plan.Steps.Single(step => step.RegionId == 7);
        Assert.Equal(KeySpace.UserStart, old.StartKey.ToArray());
        Assert.Equal(KeySpace.ToInternal("m"u8), old.EndKey.ToArray());
        Assert.Empty(plan.Holes);
    }

    [Fact]
    public void Plan_NamesRangesOfWhichNothingIsLeft()
    {
        UnsafeRecoveryPlan plan = Plan(
            lost: [3, 4, 5], Store(1, Copy(1, "", "", last: 1, stores: [1]), Copy(7, "c", "m", last: 1)));

        Assert.Equal(["02-0263", "026D-03"], plan.Holes.Select(
            hole => $"{Convert.ToHexString(hole.Start.Span)}-{Convert.ToHexString(hole.End.Span)}"));
    }

    private static UnsafeRecoveryPlan Plan(ulong[] lost, params UnsafeSurveyResponse[] surveys) =>
        UnsafeRecoveryPlan.Make(surveys, lost.ToHashSet());

    private static UnsafeSurveyResponse Store(ulong id, params UnsafePeer[] peers)
    {
        var survey = new UnsafeSurveyResponse { Store = new StoreInfo { Id = id } };
        survey.Peers.AddRange(peers);
        return survey;
    }

    private static UnsafePeer Copy(
        ulong region, string start, string end, ulong last, ulong term = 1, ulong version = 1, ulong[]? stores = null)
    {
        byte[] from = region == 1 ? KeySpace.SystemStart : KeySpace.ToInternal(Encoding.UTF8.GetBytes(start));
        byte[] to = region == 1 ? KeySpace.SystemEnd : KeySpace.EndToInternal(Encoding.UTF8.GetBytes(end));
        var copy = new UnsafePeer
        {
            Region = new Region
            {
                Id = region,
                StartKey = ByteString.CopyFrom(from),
                EndKey = ByteString.CopyFrom(to),
                Epoch = new Kv.Protocol.V1.RegionEpoch { ConfVersion = 1, Version = version },
            },
            LastIndex = last,
            LastTerm = term,
        };
        copy.Region.Peers.AddRange(Voters(stores ?? [1, 2, 3, 4, 5]));
        return copy;
    }

    private static IEnumerable<Peer> Voters(params ulong[] stores) =>
        stores.Select(store => new Peer { Id = store * 10, StoreId = store, Role = PeerRole.Voter });
}
