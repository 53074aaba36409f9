using Google.Protobuf;
using Kv.Client.Admin;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Client.Tests.Admin;

/// <summary>Whoever is declared lost ends: only a store that certainly does not live may be.</summary>
public sealed class UnsafeRecoveryTests
{
    /// <summary>Nothing listens there: port 1 is never given out.</summary>
    private const string Nobody = "127.0.0.1:1";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    /// <summary>For a store that never answers; those that do must do so within it, too.</summary>
    private static readonly TimeSpan ShortPatience = TimeSpan.FromSeconds(5);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Plan_NamedStoreThatAnswers_IsRefusedThoughItIsNoSeed()
    {
        await using AdminStore living = await AnsweringAsync(new UnsafeSurveyResponse { Store = Store(2) });
        await using AdminStore seed = await AnsweringAsync(Survey(1, silent: [2], Store(2, living.Address)));

        string refusal = await RefusedAsync(seed, [2]);
        Assert.Equal(
            $"store 2 was named as lost, but it responds at {living.Address}, and its data would be lost", refusal);
        Assert.Equal(refusal, await RefusedAsync(seed, [2], surelyOff: true));
    }

    [Fact]
    public async Task Plan_NamedStoreThatAnotherOneHears_IsRefused()
    {
        await using AdminStore second = await AnsweringAsync(Survey(2, silent: [], Store(3, Nobody)));
        await using AdminStore seed = await AnsweringAsync(
            Survey(1, silent: [3], Store(2, second.Address), Store(3, Nobody)));

        Assert.Equal(
            "store 3 was named as lost, but store 2 hears it, or did a moment ago",
            await RefusedAsync(seed, [3], surelyOff: true));
    }

    [Fact]
    public async Task Plan_NamedStoreOutOfReach_NeedsSomebodyWhoVouchesForIt()
    {
        await using AdminStore hanging = await AdminStore.SilentAsync();
        await using AdminStore seed = await AnsweringAsync(Survey(1, silent: [2], Store(2, hanging.Address)));

        // Side by side: each waits until the time is over.
        Task<string> refused = RefusedAsync(seed, [2], timeout: ShortPatience);
        Task<UnsafeRecoveryPlan> vouched = PlanAsync(seed, [2], surelyOff: true, ShortPatience);
        Assert.Contains(
            "store 2 was named as lost, but it may still be running", await refused, StringComparison.Ordinal);
        Assert.Empty((await vouched).Steps);
    }

    [Fact]
    public async Task Plan_StoreThatDoesNotRun_MustBeNamed()
    {
        await using AdminStore seed = await AnsweringAsync(Survey(1, silent: [2], Store(2, Nobody)));

        Assert.StartsWith(
            "store 2 is unreachable: restart it, or name it as lost too", await RefusedAsync(seed, []),
            StringComparison.Ordinal);
        Assert.Empty((await PlanAsync(seed, [2])).Steps);
    }

    [Fact]
    public async Task Plan_SeveralUnreachableStores_AreAllNamed()
    {
        await using AdminStore seed = await AnsweringAsync(
            Survey(1, silent: [2, 3], Store(2, Nobody), Store(3, Nobody)));

        Assert.Matches("^store 2 is unreachable[^;]*; store 3 is unreachable", await RefusedAsync(seed, []));
    }

    [Fact]
    public async Task Plan_StoresThatNobodyKnows_AreRefusedByName()
    {
        await using AdminStore seed = await AnsweringAsync(Survey(1, silent: []));

        Assert.Equal(
            "store 98 was named as lost, but no store has ever heard of it; "
            + "store 99 was named as lost, but no store has ever heard of it",
            await RefusedAsync(seed, [99, 98]));
    }

    /// <summary>One store has not heard yet that the third left; its address is another one's by now.</summary>
    [Fact]
    public async Task Plan_StoresThatLeftEarlier_AreNotAskedFor_AndCountAsLost()
    {
        UnsafeSurveyResponse knows = Survey(1, silent: [2], Store(2, Nobody));
        knows.GoneStores.Add(3);
        knows.Peers.Add(OneOfThree());
        await using AdminStore seed = await AnsweringAsync(knows);
        await using AdminStore lagging = await AnsweringAsync(Survey(4, silent: [2, 3], Store(3, seed.Address)));
        knows.KnownStores.Add(Store(4, lagging.Address));

        UnsafeRecoveryStep step = Assert.Single((await PlanAsync(seed, [2])).Steps);

        Assert.Equal((7UL, 1UL, 2, 3), (step.RegionId, step.StoreId, step.LostVoters, step.Voters));
        Assert.Single((await PlanAsync(seed, [2, 3])).Steps);
    }

    /// <summary>It would be taken for healthy, and nothing said about it.</summary>
    [Fact]
    public async Task Plan_RegionWhoseLeaderHasNotNoticedItsLoss_IsNotLeftOut()
    {
        UnsafeSurveyResponse survey = Survey(1, silent: [2, 3], Store(2, Nobody), Store(3, Nobody));
        survey.Peers.Add(OneOfThree());
        survey.Peers[0].Led = true;
        await using AdminStore seed = await AnsweringAsync(survey);

        Assert.StartsWith("region 7 still has a leader", await RefusedAsync(seed, [2, 3]), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Plan_AnotherClusterAtTheAddressOfAStore_IsNotTakenForThatStore()
    {
        await using AdminStore foreign = await AnsweringAsync(
            new UnsafeSurveyResponse { Store = Store(2), ClusterId = 22, SilentStores = { 3 } });
        UnsafeSurveyResponse survey = Survey(1, silent: [2, 3], Store(2, foreign.Address), Store(3, Nobody));
        survey.ClusterId = 11;
        survey.Peers.Add(OneOfThree());
        await using AdminStore seed = await AnsweringAsync(survey);

        Assert.Equal(1UL, Assert.Single((await PlanAsync(seed, [2, 3])).Steps).StoreId);
        Assert.Equal(
            "store 2 is unreachable: restart it, or name it as lost too; "
                + $"{foreign.Address} responds as a store of another cluster than store 1",
            await RefusedAsync(seed, [3]));
        KvException twoClusters = await Assert.ThrowsAsync<KvException>(() => new UnsafeRecovery(Patience).PlanAsync(
            [seed.Address, foreign.Address], new HashSet<ulong> { 2, 3 }, surelyOff: false, Token));
        Assert.Contains("name only stores of the cluster", twoClusters.Message, StringComparison.Ordinal);
    }

    /// <summary>Store 1's peer of region 7, which holds all keys and has voters on stores 1 to 3.</summary>
    private static UnsafePeer OneOfThree() => new()
    {
        Region = new Region
        {
            Id = 7,
            StartKey = ByteString.CopyFrom(KeySpace.SystemStart),
            EndKey = ByteString.CopyFrom(KeySpace.UserEnd),
            Epoch = new Kv.Protocol.V1.RegionEpoch { ConfVersion = 1, Version = 1 },
            Peers =
            {
                new Peer { Id = 71, StoreId = 1, Role = PeerRole.Voter },
                new Peer { Id = 72, StoreId = 2, Role = PeerRole.Voter },
                new Peer { Id = 73, StoreId = 3, Role = PeerRole.Voter },
            },
        },
    };

    private static Task<UnsafeRecoveryPlan> PlanAsync(
        AdminStore seed, ulong[] lost, bool surelyOff = false, TimeSpan? timeout = null) =>
        new UnsafeRecovery(timeout ?? Patience).PlanAsync([seed.Address], lost.ToHashSet(), surelyOff, Token);

    private static async Task<string> RefusedAsync(
        AdminStore seed, ulong[] lost, bool surelyOff = false, TimeSpan? timeout = null) =>
        (await Assert.ThrowsAsync<KvException>(() => PlanAsync(seed, lost, surelyOff, timeout))).Message;

    private static Task<AdminStore> AnsweringAsync(UnsafeSurveyResponse survey) =>
        AdminStore.StartAsync((_, _) => new ValueTask<object>(survey));

    private static UnsafeSurveyResponse Survey(ulong store, ulong[] silent, params StoreInfo[] known) =>
        new() { Store = Store(store), KnownStores = { known }, SilentStores = { silent } };

    private static StoreInfo Store(ulong id, string address = "") => new() { Id = id, ClientAddress = address };
}
