using Kv.Base;
using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;
using Kv.Store.Access;
using Kv.Store.Tests.Loops;

namespace Kv.Store.Tests.Access;

public sealed class PolicySpreadTests
{
    private static readonly AccessPolicy Closed = new() { Version = 2, Mode = AccessMode.On };

    [Fact]
    public void Policy_ReachesOthersWithinASecond_AndAStoreThatWasDownBeforeItServes()
    {
        using var group = new StoreGroup(3);
        group.AwaitLeader();
        group[3].Kill();
        group[1].Store!.Policy.Offer(Closed);
        Assert.True(group.PassUntil(() => group[2].Store!.Policy.Confirmed == 2, 1_000));

        group[3].Start();
        Assert.True(group.PassUntil(() => group[3].Store!.Policy.WhyUnsure is null, 2_000));
        Assert.Equal(Closed, group[3].Store!.Policy.Current.Message);

        group[2].Crash(new DeterministicRandom(1));
        group[2].Start();
        Assert.Equal(Closed, group[2].Store!.Policy.Current.Message);
    }

    [Fact]
    public void Store_ThatHasLostItsPolicy_IsBehind_OrIsStale_ServesNoData()
    {
        using var group = new StoreGroup(1);
        var local = new LocalPolicy();
        var gossip = new PolicyGossip(local, staleMsMax: 5_000);
        var shares = new Store.Sharing.Shares(StoreOptions.Default, TimeProvider.System);
        var caller = new Caller(new(local, TimeProvider.System, _ => { }, _ => { }, shares), "", "kvs_1", []);
        string? After(int ms, PolicyNews? news)
        {
            gossip.OnNews(new StoreId(2), news, runsPlacement: false, Instant.Zero.PlusMs(ms));
            return caller.Admit(new Request { Get = new() })?.Message;
        }

        local.Load(group[1].Engine, storeToken: "kvs_1");
        Assert.Contains("has lost", After(0, null));
        Assert.Null(After(100, new() { Version = 2, Policy = new(Closed) { StoreToken = "kvs_1" } }));
        Assert.Null(After(200, new() { Version = 3 }));
        Assert.Contains("out of date", After(1_200, new() { Version = 3 }));
        Assert.Null(After(4_500, null));
        Assert.Contains("staleMaxMs", After(5_100, null));
    }
}
