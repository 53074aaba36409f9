using Google.Protobuf;
using Kv.Client.Admin;
using Kv.Protocol.V1;
using Kv.Rpc;

namespace Kv.Client.Tests.Admin;

/// <summary>Administration calls over loopback: which store is asked, and how failures are told.</summary>
public sealed class KvAdminTests
{
    /// <summary>Nothing listens there: port 1 is never given out.</summary>
    private const string Nobody = "127.0.0.1:1";

    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    /// <summary>For calls that are tried until the time is over.</summary>
    private readonly SkippingClock _clock = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Call_FirstSeedDown_AsksTheNext()
    {
        await using AdminStore store = await AdminStore.AnsweringAsync();
        await using var admin = new KvAdmin([Nobody, store.Address], Patience);

        Assert.Equal(store.Address, (await admin.ClusterStatusAsync(Token)).AnsweredBy);
    }

    [Fact]
    public async Task Call_StoreThatNamesAnother_IsFollowed()
    {
        await using AdminStore leader = await AdminStore.AnsweringAsync();
        await using AdminStore other = await AdminStore.RedirectingAsync(() => leader.Address);
        await using var admin = new KvAdmin([other.Address], Patience);

        Assert.Equal(leader.Address, (await admin.ClusterStatusAsync(Token)).AnsweredBy);
    }

    [Fact]
    public async Task Call_NamedStoreDown_SaysThatThatOneCannotBeReached()
    {
        await using AdminStore other = await AdminStore.RedirectingAsync(() => Nobody);
        await using var admin = new KvAdmin([other.Address], Patience, _clock);

        KvUnavailableException failure = await Assert.ThrowsAsync<KvUnavailableException>(
            () => admin.ClusterStatusAsync(Token).AsTask());
        Assert.True(failure.IsPlacementMissing);
        Assert.Contains($"{Nobody}: cannot connect", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Call_WhilePlacementMoves_IsTriedUntilItIsThere()
    {
        int calls = 0;
        await using AdminStore store = await AdminStore.StartAsync((_, _) => ++calls switch
        {
            1 => throw new RpcException(
                StatusCode.FailedPrecondition, $"ask {Nobody}", new Metadata().Add("kv-leader-address", Nobody)),
            2 => throw AdminStore.Unknown(),
            _ => new ValueTask<object>(new StoreListResponse()),
        });
        await using var admin = new KvAdmin([Nobody, store.Address], Patience);

        await admin.StoreListAsync(Token);

        Assert.Equal(3, calls);
    }

    [Fact]
    public async Task Call_WhileASeedHasNotJoined_WaitsForTheOthersElection_ButNotForThatSeedAlone()
    {
        int calls = 0;
        await using AdminStore empty =
            await AdminStore.FailingAsync(StatusCode.FailedPrecondition, Protocol.StoreSuccession.NoCluster);
        await using AdminStore joined = await AdminStore.StartAsync(
            (_, _) => ++calls == 1 ? throw AdminStore.Unknown() : new ValueTask<object>(new StoreListResponse()));
        await using var alone = new KvAdmin([Nobody, empty.Address], Patience, _clock);
        await using var admin = new KvAdmin([joined.Address, empty.Address], Patience);

        await admin.StoreListAsync(Token);

        Assert.Equal(2, calls);
        KvException failure = await Assert.ThrowsAsync<KvException>(() => alone.StoreListAsync(Token).AsTask());
        Assert.Contains("no cluster yet", failure.Message, StringComparison.Ordinal);
        Assert.Equal(0, _clock.GetTimestamp());
    }

    [Fact]
    public async Task Call_NoStoreKnowsPlacement_SaysSoWithWhatEachSaidLast()
    {
        int calls = 0;
        await using AdminStore store = await AdminStore.StartAsync((_, _) => throw (++calls == 1
            ? new RpcException(
                StatusCode.FailedPrecondition, $"ask {Nobody}", new Metadata().Add("kv-leader-address", Nobody))
            : AdminStore.Unknown()));
        await using var admin = new KvAdmin([store.Address], Patience, _clock);

        KvUnavailableException failure = await Assert.ThrowsAsync<KvUnavailableException>(
            () => admin.StoreListAsync(Token).AsTask());

        Assert.True(failure.IsPlacementMissing);
        Assert.Contains("region 1", failure.Message, StringComparison.Ordinal);
        Assert.Contains($"{store.Address}: placement is not known", failure.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("ask ", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Call_OfARegionWithoutLeader_DoesNotBlamePlacement()
    {
        await using AdminStore store = await AdminStore.StartAsync(static (_, _) => throw AdminStore.Unknown());
        await using var admin = new KvAdmin([store.Address], Patience, _clock);

        KvException failure = await Assert.ThrowsAsync<KvException>(() => admin.RegionShowAsync(7, Token).AsTask());
        Assert.Contains("no store that leads the region", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Survey_OfAStoreThatIsGone_IsNotTriedAgain()
    {
        await using var admin = new KvAdmin([Nobody], Patience, _clock);

        await Assert.ThrowsAsync<KvUnavailableException>(() => admin.UnsafeSurveyAsync(Token).AsTask());

        // The clock advances only when the caller backs off before a retry.
        Assert.Equal(0, _clock.GetTimestamp());
    }

    [Fact]
    public async Task Call_StoresThatNameEachOther_EndsWithAnError()
    {
        AdminStore? second = null;
        await using AdminStore first = await AdminStore.RedirectingAsync(() => second!.Address);
        await using (second = await AdminStore.RedirectingAsync(() => first.Address))
        {
            await using var admin = new KvAdmin([first.Address], Patience, _clock);

            KvException failure = await Assert.ThrowsAsync<KvUnavailableException>(
                () => admin.ClusterStatusAsync(Token).AsTask());
            Assert.Contains("another store", failure.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Call_SilentSeed_LeavesTimeForTheNext()
    {
        await using AdminStore silent = await AdminStore.SilentAsync();
        await using AdminStore store = await AdminStore.AnsweringAsync();
        await using var admin = new KvAdmin([silent.Address, store.Address], TimeSpan.FromSeconds(10));

        Assert.Equal(store.Address, (await admin.ClusterStatusAsync(Token)).AnsweredBy);
    }

    [Fact]
    public async Task Call_EverySeedSilent_TimesOutNamingThem()
    {
        await using AdminStore silent = await AdminStore.SilentAsync();
        await using var admin = new KvAdmin([silent.Address], TimeSpan.FromMilliseconds(300));

        KvTimeoutException failure = await Assert.ThrowsAsync<KvTimeoutException>(
            () => admin.ClusterStatusAsync(Token).AsTask());
        Assert.Contains(silent.Address, failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Call_EverySeedDown_SaysWhatEachMet()
    {
        await using var admin = new KvAdmin([Nobody, "127.0.0.1:2"], Patience, _clock);

        KvUnavailableException failure = await Assert.ThrowsAsync<KvUnavailableException>(
            () => admin.StoreListAsync(Token).AsTask());
        Assert.Contains(Nobody, failure.Message, StringComparison.Ordinal);
        Assert.Contains("127.0.0.1:2", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Call_WrongRequest_IsNotTriedElsewhere()
    {
        await using AdminStore strict =
            await AdminStore.FailingAsync(StatusCode.InvalidArgument, "founders: two are even");
        await using AdminStore store = await AdminStore.AnsweringAsync();
        await using var admin = new KvAdmin([strict.Address, store.Address], Patience);

        KvInvalidRequestException failure = await Assert.ThrowsAsync<KvInvalidRequestException>(
            () => admin.InitAsync(new InitRequest(), Token).AsTask());
        Assert.Equal("founders: two are even", failure.Message);
    }

    [Theory]
    [InlineData(StatusCode.NotFound, "no region 9")]
    [InlineData(StatusCode.FailedPrecondition, "store 9 is not known")]
    [InlineData(StatusCode.Unimplemented, "does not implement TransferLeader")]
    public async Task Call_RefusedByAStore_SaysWhatItSaid(StatusCode code, string part)
    {
        await using AdminStore store = await AdminStore.FailingAsync(code, part);
        await using var admin = new KvAdmin([store.Address], Patience);

        KvException failure =
            await Assert.ThrowsAsync<KvException>(() => admin.TransferLeaderAsync(9, 9, Token).AsTask());
        Assert.Contains(part, failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Call_CancelledByTheCaller_IsCancelled()
    {
        await using AdminStore silent = await AdminStore.SilentAsync();
        await using var admin = new KvAdmin([silent.Address], Patience);
        using var source = new CancellationTokenSource(TimeSpan.FromMilliseconds(50));

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => admin.ClusterStatusAsync(source.Token).AsTask());
    }

    [Fact]
    public async Task Change_GoesToTheStoreThatRunsPlacement_Once()
    {
        int changes = 0;
        AdminStore? leader = null;
        await using (leader = await AdminStore.StartAsync((request, _) =>
        {
            if (request is ClusterStatusRequest)
            {
                return new ValueTask<object>(new ClusterStatusResponse { AnsweredBy = leader!.Address });
            }

            changes++;
            return request is SplitRegionRequest
                ? new ValueTask<object>(new SplitRegionResponse { Regions = { new RegionStatus() } })
                : throw new RpcException(StatusCode.Unavailable, "the store stops");
        }))
        {
            await using AdminStore other = await AdminStore.RedirectingAsync(() => leader.Address);
            await using var admin = new KvAdmin([other.Address, leader.Address], Patience);

            Assert.Single((await admin.SplitRegionAsync(new SplitRegionRequest { RegionId = 10 }, Token)).Regions);
            Assert.Equal(1, changes);
            await Assert.ThrowsAsync<KvUndeterminedException>(
                () => admin.ChangePeersAsync(new ChangePeersRequest { RegionId = 10 }, Token).AsTask());
            Assert.Equal(2, changes);
        }
    }

    [Fact]
    public async Task Change_WhoseStoreCannotBeReached_HasNotBegun()
    {
        string gone;
        await using (AdminStore ended = await AdminStore.SilentAsync())
        {
            gone = ended.Address;
        }

        await using AdminStore store = await AdminStore.StartAsync(
            (_, _) => new ValueTask<object>(new ClusterStatusResponse { AnsweredBy = gone }));
        await using var admin = new KvAdmin([store.Address], Patience, _clock);
        KvUnavailableException failure = await Assert.ThrowsAsync<KvUnavailableException>(
            () => admin.SplitRegionAsync(new SplitRegionRequest { RegionId = 10 }, Token).AsTask());
        Assert.Contains(gone, failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Change_IsSentAgain_OnlyWhileItWasSurelyNotBegun()
    {
        int changes = 0;
        AdminStore? store = null;
        await using (store = await AdminStore.StartAsync((request, _) => request is ClusterStatusRequest
            ? new ValueTask<object>(new ClusterStatusResponse { AnsweredBy = changes == 0 ? Nobody : store!.Address })
            : throw (++changes == 3 ? new RpcException(StatusCode.Unavailable, "it stops") : AdminStore.Unknown())))
        {
            await using var direct = new KvAdmin([store.Address], Patience, _clock);
            KvUnavailableException unsent = await Assert.ThrowsAsync<KvUnavailableException>(
                () => direct.SplitRegionAsync(new SplitRegionRequest { RegionId = 10 }, Token).AsTask());
            Assert.Contains(Nobody, unsent.Message, StringComparison.Ordinal);
            changes = 1;
            await using var admin = new KvAdmin([store.Address], Patience);

            await Assert.ThrowsAsync<KvUndeterminedException>(
                () => admin.SplitRegionAsync(new SplitRegionRequest { RegionId = 10 }, Token).AsTask());

            Assert.Equal(3, changes);
        }
    }

    [Fact]
    public async Task Change_ThatHasWaitedLongWhenPlacementMoves_IsSentAgain()
    {
        var clock = new AheadClock();
        AdminStore? store = null;
        object Respond(object request)
        {
            if (request is ClusterStatusRequest)
            {
                return new ClusterStatusResponse { AnsweredBy = store!.Address };
            }

            bool isFirst = clock.Ahead == TimeSpan.Zero;
            clock.Ahead = TimeSpan.FromSeconds(20);
            return isFirst ? throw AdminStore.Unknown() : new SplitRegionResponse { Regions = { new RegionStatus() } };
        }

        await using (store = await AdminStore.StartAsync((request, _) => new ValueTask<object>(Respond(request))))
        {
            var options = new KvClientOptions { Seeds = [store.Address], Clock = clock };
            await using var admin = new KvAdmin(
                options with { OperationTimeout = TimeSpan.FromMinutes(2) }, searchTimeout: TimeSpan.FromSeconds(10));

            Assert.Single((await admin.SplitRegionAsync(new SplitRegionRequest { RegionId = 10 }, Token)).Regions);
        }
    }

    [Theory]
    [InlineData(null, 30)]
    [InlineData(10, 10)]
    public async Task Change_LooksForPlacementUntilItsTimeout_UnlessTheSearchHasItsOwn(int? searchSeconds, int seconds)
    {
        await using AdminStore store = await AdminStore.StartAsync(static (_, _) => throw AdminStore.Unknown());
        var options = new KvClientOptions { Seeds = [store.Address], OperationTimeout = Patience, Clock = _clock };
        await using var admin = new KvAdmin(options, searchSeconds is { } own ? TimeSpan.FromSeconds(own) : null);

        await Assert.ThrowsAsync<KvUnavailableException>(
            () => admin.SplitRegionAsync(new SplitRegionRequest { RegionId = 10 }, Token).AsTask());

        Assert.InRange(_clock.GetElapsedTime(0).TotalSeconds, seconds - 1, seconds);
    }

    [Fact]
    public async Task Regions_OverPages_AreAll()
    {
        await using AdminStore store = await AdminStore.StartAsync((request, _) =>
        {
            ByteString start = ((RegionListRequest)request).StartKey;
            byte first = start.IsEmpty ? (byte)0 : start[0];
            return new ValueTask<object>(new RegionListResponse
            {
                Regions = { new RegionStatus { Region = new Region { Id = first + 1u } } },
                More = first < 4,
                NextKey = ByteString.CopyFrom((byte)(first + 1)),
            });
        });
        await using var admin = new KvAdmin([store.Address], Patience);

        IReadOnlyList<RegionStatus> regions = await admin.RegionsAsync(Token);

        Assert.Equal([1ul, 2, 3, 4, 5], regions.Select(region => region.Region.Id));
    }

    [Fact]
    public async Task Regions_PageThatDoesNotGoOn_EndsWithAnError()
    {
        await using AdminStore store = await AdminStore.StartAsync(
            (_, _) => new ValueTask<object>(new RegionListResponse { More = true }));
        await using var admin = new KvAdmin([store.Address], Patience);

        await Assert.ThrowsAsync<KvException>(() => admin.RegionsAsync(Token).AsTask());
    }

    [Theory]
    [InlineData("localhost:7400", true)]
    [InlineData("127.0.0.1:1", true)]
    [InlineData("[::1]:7400", true)]
    [InlineData("", false)]
    [InlineData("localhost", false)]
    [InlineData("localhost:", false)]
    [InlineData("localhost:0", false)]
    [InlineData("localhost:70000", false)]
    [InlineData("localhost:7400/path", false)]
    [InlineData("localhost:7400/", false)]
    [InlineData("user@localhost:7400", false)]
    [InlineData("http://localhost:7400", false)]
    [InlineData("[::1]", false)]
    public async Task Seeds_OfAnotherForm_AreRefusedByName(string seed, bool isGood)
    {
        if (isGood)
        {
            await new KvAdmin([seed], Patience).DisposeAsync();
            return;
        }

        KvInvalidRequestException failure =
            Assert.Throws<KvInvalidRequestException>(() => new KvAdmin([seed], Patience));
        Assert.Contains($"'{seed}'", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Seeds_None_AreRefused() =>
        Assert.Throws<KvInvalidRequestException>(() => new KvAdmin([], Patience));

    private sealed class AheadClock : TimeProvider
    {
        public TimeSpan Ahead { get; set; }

        public override long GetTimestamp() => base.GetTimestamp() + (long)(Ahead.TotalSeconds * TimestampFrequency);
    }
}
