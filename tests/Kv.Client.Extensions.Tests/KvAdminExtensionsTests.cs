using Google.Protobuf;
using Grpc.Core;
using Kv.Client.Admin;
using Kv.Client.Testing;
using Kv.Protocol.V1;
using Kv.Rpc;
using Microsoft.Extensions.DependencyInjection;

namespace Kv.Client.Extensions.Tests;

[Collection(nameof(AloneCollection))]
public sealed class KvAdminExtensionsTests
{
    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    [Fact]
    [Sweep]
    public async Task ConcurrentSplits_AllHaveTheirTurn_AlsoAtTheSameKey()
    {
        await using KvTestCluster cluster = await KvTestCluster.StartAsync(3, cancellationToken: Ct);
        await using var admin = new KvAdmin(cluster.Addresses, TimeSpan.FromMinutes(2));
        string[] keys = [.. Enumerable.Range(0, 32).Select(static i => $"tenant/{i % 16:D2}")];

        RegionStatus[] made = await Task.WhenAll(keys.Select(key => admin.SplitAsync(key, Ct)));

        Assert.Equal(keys, made.Select(static one => one.Region.StartKey.ToStringUtf8()));
    }

    [Fact]
    [Sweep]
    public async Task Cluster_IsWaitedFor_Split_AndEmptiedOfAStore()
    {
        await using KvTestCluster cluster = await KvTestCluster.StartAsync(5, cancellationToken: Ct);
        await using ServiceProvider services = new ServiceCollection()
            .AddKvClient(options => options.Seeds = cluster.Addresses).AddKvAdmin().BuildServiceProvider();
        KvAdmin admin = services.GetRequiredService<KvAdmin>();

        ClusterStatusResponse status = await admin.WaitUntilHealthyAsync(Ct);
        Assert.Equal(5, status.Stores.Count);

        RegionStatus made = await admin.SplitAsync("orders/", Ct);
        Assert.Equal("orders/", made.Region.StartKey.ToStringUtf8());
        Assert.Equal(made.Region.Id, (await admin.SplitAsync("orders/", Ct)).Region.Id);

        // Without surplus peers, one that has data must be made on another store.
        RegionStatus? system;
        while ((system = await FirstRegionAsync(admin)) is not { Region.Peers.Count: 3, Bytes: > 0 })
        {
            await Task.Delay(50, Ct);
        }

        ulong leaving = system.Region.Peers[0].StoreId;
        var left = new List<uint>();
        await admin.EmptyStoreAsync(leaving, new Note(store => left.Add(store.PeerCount)), Ct);
        Assert.Equal(0u, left[^1]);
        status = await admin.WaitUntilHealthyAsync(Ct);
        Assert.Equal(0u, status.Stores.Single(store => store.Store.Id == leaving).PeerCount);
    }

    [Fact]
    public async Task EmptyStore_PlacementDoesNotKnowItsPeersYet_GoesOnWaiting()
    {
        var calls = new ScriptedDrain(
            Holds(2), new StoreStatus { Drain = new StoreDrain { Blocked = "placement has just taken over" } },
            Holds(1), Holds(0));
        await using var admin = new KvAdmin(calls);

        await admin.EmptyStoreAsync(5, cancellationToken: Ct);

        Assert.Equal(4, calls.Count);
    }

    [Fact]
    public async Task EmptyStore_PlacementIsAwayNowAndThen_GoesOn()
    {
        var away = new KvUnavailableException("no placement");
        var calls = new ScriptedDrain(
            Refusal("it is not known whether the wish was recorded, try again"), away, Holds(1),
            new KvTimeoutException("no answer"), away, Holds(0));
        await using var admin = new KvAdmin(calls);

        await admin.EmptyStoreAsync(5, cancellationToken: Ct);

        Assert.Equal(6, calls.Count);
    }

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 3)]
    public async Task EmptyStore_IsRefusedOrPlacementStaysAway_Throws(bool isRefused, int expectedCalls)
    {
        KvException failure = isRefused ? Refusal("store 5 is not known") : new KvUnavailableException("no placement");
        var calls = new ScriptedDrain(failure, failure, failure, Holds(0));
        await using var admin = new KvAdmin(calls);

        Assert.Same(failure, await Assert.ThrowsAnyAsync<KvException>(() => admin.EmptyStoreAsync(5, null, Ct)));
        Assert.Equal(expectedCalls, calls.Count);
    }

    [Theory]
    [InlineData(false, 2)]
    [InlineData(true, 1)]
    public async Task Split_PlacementMovesMeanwhile_IsFoundDoneOrAskedOfTheNextOne(bool wasDone, int expectedSplits)
    {
        var calls = new FailingSplits(failures: 1, moves: true, wasDone);
        await using var admin = new KvAdmin(calls);

        RegionStatus made = await admin.SplitAsync("orders/", Ct);

        Assert.Equal(("orders/", expectedSplits), (made.Region.StartKey.ToStringUtf8(), calls.Splits));
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 6)]
    public async Task Split_IsRefusedOrPlacementKeepsMoving_Throws(bool moves, int expectedSplits)
    {
        var calls = new FailingSplits(failures: int.MaxValue, moves, wasDone: false);
        await using var admin = new KvAdmin(calls);

        KvException failure = await Assert.ThrowsAsync<KvException>(() => admin.SplitAsync("orders/", Ct));

        Assert.Equal(("not split", expectedSplits), (failure.Message, calls.Splits));
    }

    private static async Task<RegionStatus?> FirstRegionAsync(KvAdmin admin) =>
        (await admin.RegionListAsync(new RegionListRequest(), Ct)).Regions.FirstOrDefault();

    private static StoreStatus Holds(uint peers) =>
        new() { PeerCount = peers, Drain = new StoreDrain { PeersLeft = peers } };

    private static KvException Refusal(string text) =>
        new(text, new RpcException(new Status(StatusCode.FailedPrecondition, text)));

    /// <summary>Answers each call with the next store, or throws the next exception.</summary>
    private sealed class ScriptedDrain(params object[] script) : IAdminCalls
    {
        public int Count { get; private set; }

        public ValueTask<TResponse> CallAsync<TRequest, TResponse>(
            GrpcMethod<TRequest, TResponse> method, TRequest request, AdminRoute route,
            CancellationToken cancellationToken)
            where TRequest : class, IMessage<TRequest>
            where TResponse : class, IMessage<TResponse> => script[Count++] is StoreStatus store
            ? new((TResponse)(object)new DrainStoreResponse { Store = store })
            : throw (Exception)script[Count - 1];

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }

    /// <summary>A placement that moves takes no orders until it has been asked twice how it is.</summary>
    private sealed class FailingSplits(int failures, bool moves, bool wasDone) : IAdminCalls
    {
        private RegionStatus _region = new() { Region = new Region() };
        private ulong _term = 1;
        private int _looks = 2;

        public int Splits { get; private set; }

        public ValueTask<TResponse> CallAsync<TRequest, TResponse>(
            GrpcMethod<TRequest, TResponse> method, TRequest request, AdminRoute route,
            CancellationToken cancellationToken)
            where TRequest : class, IMessage<TRequest>
            where TResponse : class, IMessage<TResponse> => new((TResponse)(object)(request switch
            {
                SplitRegionRequest split => (IMessage)Split(split),
                RegionListRequest => new RegionListResponse { Regions = { _region } },
                _ => new ClusterStatusResponse { PlacementTerm = _term, Complete = ++_looks >= 2 },
            }));

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;

        private SplitRegionResponse Split(SplitRegionRequest request)
        {
            Assert.True(_looks >= 2, "placement was asked before it knew the regions");
            var made = new RegionStatus { Region = new Region { StartKey = request.SplitKeys[0] } };
            if (++Splits > failures)
            {
                return new SplitRegionResponse { Regions = { made } };
            }

            _region = wasDone ? made : _region;
            (_term, _looks) = moves ? (_term + 1, 0) : (_term, _looks);
            throw new KvException("not split");
        }
    }

    /// <summary>Unlike <see cref="Progress{T}"/> it tells at once.</summary>
    private sealed class Note(Action<StoreStatus> take) : IProgress<StoreStatus>
    {
        public void Report(StoreStatus value) => take(value);
    }
}
