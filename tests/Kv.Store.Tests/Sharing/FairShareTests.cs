using Google.Protobuf;
using Kv.Protocol.V1;
using Kv.Store.Sharing;
using Kv.Store.Views;

namespace Kv.Store.Tests.Sharing;

/// <summary>No tenant takes everything, and one that is alone gets its limit (Share law).</summary>
public sealed class FairShareTests
{
    private const int Limit = 1_000;

    private readonly FairPool _pool = new(Resource.Memory, Limit, "the test's limit", new StoppedClock());
    private readonly Tenant _ann = new("ann", isUser: true);
    private readonly Tenant _bob = new("bob", isUser: true);

    [Fact]
    public void LoneTenant_GetsExactlyTheLimit_AndLeavesRoomForAnother()
    {
        Assert.Equal(Limit, TakeAll(_ann));
        Assert.Equal(Limit / 5, TakeAll(_bob));
        Assert.Equal(
            "user ann has used up its share of the test's limit on this store; retry in 100 ms",
            _pool.Reject(_ann).Message);
        Assert.Equal((1, 0), (_ann.RejectedCount(Resource.Memory), _ann.RejectedCount(Resource.Views)));
    }

    [Fact]
    public void TenantsOwnFlood_LetsItsSmallRequestsPass_AndThoseItsRenewals()
    {
        TakeAll(_ann);

        Assert.Equal(Limit / 8, TakeAll(_ann, Priority.Small));
        Assert.Equal(Limit / 8, TakeAll(_ann, Priority.Urgent));
    }

    [Fact]
    public void BusyTenants_SettleAtEqualShares()
    {
        TakeAll(_ann);
        for (int round = 0; round < 2 * Limit; round++)
        {
            _pool.Return(_ann, 1);
            TakeAll(_ann);
            TakeAll(_bob);
        }

        Assert.InRange(_ann.Used(Resource.Memory) - _bob.Used(Resource.Memory), -10, 10);
    }

    [Fact]
    public void LargeRequestOfALightTenant_FitsWhenTheFloodTurnsOver()
    {
        var shortages = new List<Tenant>();
        _pool.OnShortage = shortages.Add;
        TakeAll(_ann);
        Assert.False(_pool.TryTake(_bob, Limit / 2));

        _pool.Return(_ann, Limit);
        TakeAll(_ann);

        Assert.True(_pool.TryTake(_bob, Limit / 2));
        Assert.Equal([_bob], shortages);
    }

    [Fact]
    public void Claim_GrowsWithTheNeedOfItsTenant()
    {
        TakeAll(_ann);
        Assert.False(_pool.TryTake(_bob, Limit / 3));
        Assert.False(_pool.TryTake(_bob, Limit * 3 / 4));

        _pool.Return(_ann, Limit);
        TakeAll(_ann);

        Assert.True(_pool.TryTake(_bob, Limit * 3 / 4));
    }

    [Fact]
    public void Mailbox_ServesTenantsInTurn_AndKeepsPlacesForTheSecond()
    {
        var mailbox = new FairMailbox<string>(limit: 8, wake: static () => { });
        Assert.Equal(8, Enumerable.Range(0, 20).Count(_ => mailbox.TryPost(_ann, "ann")));
        Assert.True(mailbox.TryPost(_bob, "bob"));
        var served = new List<string>();

        mailbox.Serve(served.Add, countMax: 3);

        Assert.Equal(["ann", "bob", "ann"], served);
    }

    [Fact]
    public void Views_AreShared_AndFailedOpeningsAreForgotten()
    {
        var owners = new ViewOwners(new Shares(StoreOptions.Default, new StoppedClock()));
        int opened = Enumerable.Range(1, 400).Count(view => owners.Open((ulong)view, _ann, Base.Instant.Zero) is null);

        Assert.Equal(ViewLoop.ViewsMax, opened);
        Assert.Null(owners.Open(1_000, _bob, Base.Instant.Zero));
        owners.Keep(1);
        Assert.Null(owners.WhyNoRoom(_ann, Base.Instant.Zero.PlusMs(60_000)));
        Assert.Equal(1, _ann.Used(Resource.Views));
    }

    [Fact]
    public void Response_IsReservedBeforeItIsBuilt_AndNamesItsSizeToARoutedCall()
    {
        var shares = new Shares(StoreOptions.Default with { RequestBytesMax = 1 << 20 }, new StoppedClock());
        var get = new Request { Get = new GetCommand { Key = ByteString.CopyFromUtf8("k") } };
        RequestMemory[] requests = [new(shares), new(shares), new(shares)];
        Assert.All(requests, request => Assert.Null(request.Begin(_ann, get)));

        Assert.Equal([true, true, false], requests.Select(static request => request.TryFit(200_000)));
        Assert.Contains("memory.bytesMax", requests[2].Rejection!.Message, StringComparison.Ordinal);
        Array.ForEach(requests, static request => request.End(new Response()));
        Assert.Equal(0, shares.Memory.Used);

        requests[0].Begin(_ann, new Request(get) { ResponseBytesMax = 1_000 });
        Assert.False(requests[0].TryFit(5_000));
        Assert.Equal(5_000u, requests[0].Rejection!.ServerIsBusy.ResponseBytes);
    }

    /// <summary>A MiB has 3,883 of these rows, and each also takes the memory of an item.</summary>
    [Theory]
    [InlineData(100, 35_000, 40_000)]
    [InlineData(10_000, 3_883 * (270 + MessageCost.ResponseItemBytes), 1_430_000)]
    public void Page_NamesTheSizeThatItsLimitsAllow(int rowsMax, uint least, uint most)
    {
        var memory = new RequestMemory(new Shares(StoreOptions.Default, new StoppedClock()));
        memory.Begin(_ann, new Request { Scan = new(), ResponseBytesMax = 16_000 });

        Assert.False(memory.TryFitPage(bytes: 50 * 270, rowCount: 49, bytesMax: 1 << 20, rowsMax));

        Assert.InRange(memory.Rejection!.ServerIsBusy.ResponseBytes, least, most);
    }

    private int TakeAll(Tenant tenant, Priority priority = Priority.Normal)
    {
        int taken = 0;
        while (_pool.TryTake(tenant, 1, priority))
        {
            taken++;
        }

        return taken;
    }

    private sealed class StoppedClock : TimeProvider
    {
        public override long TimestampFrequency => 1_000_000_000;

        public override long GetTimestamp() => 1;
    }
}
