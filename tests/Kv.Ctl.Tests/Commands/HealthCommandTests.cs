using System.Text;
using System.Text.Json;
using Google.Protobuf;
using Kv.Base;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Ctl.Tests.Fakes;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Ctl.Tests.Commands;

/// <summary>Three stores with two regions, both led by store 1, and no placement to ask.</summary>
public sealed class HealthCommandTests
{
    private readonly CtlRun _ctl = new();
    private readonly Dictionary<ulong, UnsafeSurveyResponse> _stores = new[] { 1UL, 2UL, 3UL }.ToDictionary(
        static id => id, Survey);

    public HealthCommandTests()
    {
        _ctl.Variables["KVCTL_SEEDS"] = "store1:7400";
        _ctl.Administration.Answer(
            AdminMethods.UnsafeSurvey,
            _ => _stores.Values.FirstOrDefault(store => store.Store.ClientAddress == _ctl.Connection!.Seeds[0])
                ?? throw new KvUnavailableException("cannot connect"));
    }

    [Fact]
    public async Task HealthyCluster_Passes_AndAnyStoreCanStop()
    {
        Assert.Equal((ExitCode.Success, "healthy", ""), await CheckAsync());
        Assert.Equal(ExitCode.Success, (await _ctl.RunAsync("store", "can-stop", "3")).ExitCode);
        (await _ctl.RunAsync("store", "can-stop", "9")).FailedWith(ExitCode.Failure, "there is no store 9");
    }

    [Fact]
    public async Task StoreThatWouldBootstrapAlone_IsReported_AndAnyStoreCanStop()
    {
        _stores[1].BootstrapsAloneBy = "cluster.founding=auto";

        Assert.Equal((ExitCode.Unhealthy, "degraded", "may-bootstrap"), await CheckAsync());
        Assert.Equal(ExitCode.Success, (await _ctl.RunAsync("store", "can-stop", "3")).ExitCode);
    }

    [Fact]
    public async Task StoreIsDown_TheVerdictNamesWhatOneMoreFailureCosts()
    {
        Down(3);

        CtlResult check = await _ctl.RunAsync("cluster", "check", "-o", "plain");

        Assert.Equal(ExitCode.Unhealthy, check.ExitCode);
        Assert.Contains(
            "degraded: store 3 is unreachable for 40 s; 2 regions (1, 2) have 2 of 3 replicas; losing store 1 now "
                + "would stop 2 regions (1, 2)",
            check.Output,
            StringComparison.Ordinal);
        Assert.Equal(ExitCode.Unhealthy, (await _ctl.RunAsync("store", "can-stop", "--store", "1")).ExitCode);
        Assert.Equal(ExitCode.Success, (await _ctl.RunAsync("store", "can-stop", "3")).ExitCode);
    }

    [Fact]
    public async Task CorruptPeers_AreNamed_AndDoNotCountForAStop()
    {
        _stores[2].Peers[1].Corrupt = true;

        Assert.Equal(
            (ExitCode.Unhealthy, "degraded", "replica-corrupt replicas-missing at-risk at-risk"), await CheckAsync());
        Assert.Equal(ExitCode.Unhealthy, (await _ctl.RunAsync("store", "can-stop", "3")).ExitCode);

        _stores[1].Peers[1].Corrupt = true;
        _stores[3].Peers[1].Corrupt = true;
        CtlResult check = await _ctl.RunAsync("cluster", "check", "-o", "table");

        Assert.Contains("region 2 has corrupt data on every replica", check.Output, StringComparison.Ordinal);
        Assert.Contains("kvctl unsafe recover --dry-run", check.Output, StringComparison.Ordinal);
        Assert.Equal("unavailable", (await CheckAsync()).State);
    }

    [Theory]
    [InlineData("k1", "k1\0", "at the key \"k1\"")]
    [InlineData("k1", "k7\0", "between \"k1\" and \"k7\"")]
    [InlineData("", "", "between its start and its end")]
    public async Task CorruptKeysWithoutACopy_AreNamed(string start, string end, string named)
    {
        _stores[1].Peers[1].CorruptKeys = new CorruptKeys
        {
            StartKey = ByteString.CopyFrom(KeySpace.ToInternal(Encoding.UTF8.GetBytes(start))),
            EndKey = ByteString.CopyFrom(KeySpace.EndToInternal(Encoding.UTF8.GetBytes(end))),
        };

        CtlResult check = await _ctl.RunAsync("cluster", "check", "-o", "table");

        Assert.Contains($"region 2, on store 1, is corrupt {named}", check.Output, StringComparison.Ordinal);
        Assert.Equal((ExitCode.Unhealthy, "unavailable", "data-corrupt"), await CheckAsync());
    }

    [Fact]
    public async Task LinkIsCut_OnlyItsEndsCanStop()
    {
        _stores[2].SilentStores.Add(3);

        Assert.Equal((ExitCode.Unhealthy, "degraded", "link-cut at-risk"), await CheckAsync());
        Assert.Equal(ExitCode.Unhealthy, (await _ctl.RunAsync("store", "can-stop", "1")).ExitCode);
        Assert.Equal(ExitCode.Success, (await _ctl.RunAsync("store", "can-stop", "2")).ExitCode);
    }

    [Theory]
    [InlineData(SlownessCause.Disk, 80, "degraded", "disk-slow")]
    [InlineData(SlownessCause.Distance, 80, "healthy", "store-far")]
    [InlineData(SlownessCause.Distance, 400, "degraded", "store-far")]
    public async Task SlowStore_IsNamed_AndARemoteSiteIsNoFault(SlownessCause cause, uint ms, string state, string kind)
    {
        _stores[3].Slowness = new Slowness { Cause = cause, DelayMs = ms, UsualMs = 2 };

        (_, string shown, string kinds) = await CheckAsync();

        Assert.Equal((state, kind), (shown, kinds));
    }

    [Theory]
    [InlineData(1, false, "degraded")]
    [InlineData(2, false, "unavailable")]
    [InlineData(1, true, "unavailable")]
    public async Task FullDisks_MakeTheClusterUnavailable_OnceARegionRejectsWrites(int full, bool isDown, string state)
    {
        for (ulong store = 1; store <= (ulong)full; store++)
        {
            _stores[store].DiskFull = _stores[store].DiskCrowded = true;
        }

        if (isDown)
        {
            Down(3);
        }

        (_, string shown, string kinds) = await CheckAsync();

        Assert.Equal(state, shown);
        Assert.Equal(state == "unavailable", kinds.Contains("quorum-full", StringComparison.Ordinal));
    }

    [Fact]
    public async Task SlowLinkAndBlockedLink_AreNamed()
    {
        (ulong, ulong, ulong)[] links = [(1, 2, 900), (1, 3, 900), (2, 3, 90_000)];
        foreach ((ulong a, ulong b, ulong time) in links)
        {
            _stores[a].RoundTripUs[b] = _stores[b].RoundTripUs[a] = time;
        }

        _stores[1].BlockedStores.Add(2);

        Assert.Equal("link-blocked link-slow", (await CheckAsync()).Kinds);
    }

    [Fact]
    public async Task FaultsThatLookAlike_AreToldApart()
    {
        _stores[3].UnstableStores.Add([1, 2]);
        Assert.Equal("bad-network", (await CheckAsync()).Kinds);

        _stores[3].SilentStores.Add([1, 2]);
        Assert.StartsWith("store-isolated replicas-missing", (await CheckAsync()).Kinds, StringComparison.Ordinal);

        _stores[3].NotReady = "its disk does not complete writes";
        Assert.StartsWith("store-not-ready replicas-missing", (await CheckAsync()).Kinds, StringComparison.Ordinal);

        _stores.Remove(3);
        Assert.Equal("client-cut", (await CheckAsync()).Kinds);
        Assert.Equal(ExitCode.Unhealthy, (await _ctl.RunAsync("store", "can-stop", "1")).ExitCode);
    }

    [Theory]
    [InlineData(true, 40, "unavailable", "quorum-behind")]
    [InlineData(true, 900, "degraded", "store-unreachable")]
    [InlineData(false, 899, "degraded", "store-unreachable")]
    public async Task StoreIsDown_AndTheOtherFollowerLacksEntries_TheRegionIsUnavailable(
        bool isBehind, ulong lastIndex, string state, string firstKind)
    {
        Down(2);
        _stores[1].Peers[1].Applied = 900;
        _stores[3].Peers[1].Behind = isBehind;
        _stores[3].Peers[1].LastIndex = lastIndex;

        (_, string shown, string kinds) = await CheckAsync();

        Assert.Equal((state, firstKind), (shown, kinds.Split(' ')[0]));
    }

    [Fact]
    public async Task FollowersLag_WhileAllStoresRun_TheRegionIsAvailable()
    {
        _stores[1].Peers[1].Applied = 900;
        _stores[3].Peers[1].Behind = true;
        Assert.Equal("degraded", (await CheckAsync()).State);

        _stores[2].Peers[1].Behind = true;
        Assert.Equal("degraded", (await CheckAsync()).State);
    }

    [Fact]
    public async Task PeerIsBehind_CanStopWaitsForIt()
    {
        _stores[3].Peers[1].Behind = true;
        CtlResult early = await _ctl.RunAsync("store", "can-stop", "1");
        Assert.Contains("without store 1, region 2 would have no quorum", early.Output, StringComparison.Ordinal);

        int asked = 0;
        _ctl.Administration.Answer(AdminMethods.UnsafeSurvey, _ =>
        {
            _stores[3].Peers[1].Behind = ++asked <= 3;
            return _stores.Values.Single(store => store.Store.ClientAddress == _ctl.Connection!.Seeds[0]).Clone();
        });

        Assert.Equal(ExitCode.Success, (await _ctl.RunAsync("store", "can-stop", "1", "--wait")).ExitCode);
        Assert.Equal(6, asked);
    }

    [Theory]
    [InlineData("unavailable: 2 regions (1, 2) have no quorum", "cluster", "status")]
    [InlineData("silent", "store", "list")]
    [InlineData("no leader", "region", "list")]
    [InlineData("store 3 is unreachable", "explain", "region", "2")]
    public async Task WithoutAQuorum_CommandsShowWhatTheStoresKnow_AndFail(string shown, params string[] command)
    {
        Down(2);
        Down(3);
        _stores[1].Peers.ToList().ForEach(static peer => peer.Led = false);

        CtlResult result = await _ctl.RunAsync([.. command, "-o", "table"]);

        result.FailedWith(ExitCode.Failure, "what each store reports itself", "--failed-stores 2,3", "--join");
        Assert.Contains(shown, result.Output, StringComparison.Ordinal);
    }

    private static StoreInfo Info(ulong id) => new() { Id = id, ClientAddress = $"store{id}:7400" };

    private static UnsafeSurveyResponse Survey(ulong id) => new()
    {
        Store = Info(id),
        KnownStores = { new[] { 1UL, 2UL, 3UL }.Where(other => other != id).Select(Info) },
        Peers =
        {
            PeerOf(1, id, KeySpace.SystemStart, KeySpace.SystemEnd),
            PeerOf(2, id, KeySpace.UserStart, KeySpace.UserEnd),
        },
    };

    private static UnsafePeer PeerOf(ulong region, ulong store, byte[] start, byte[] end) => new()
    {
        Region = new RegionDescriptor(
            new RegionId(region),
            start,
            end,
            Epoch.First,
            [
                .. new[] { 1UL, 2UL, 3UL }.Select(
                    on => new PeerDescriptor(new PeerId((region * 10) + on), new StoreId(on), PeerRole.Voter)),
            ]).ToMessage(),
        PeerId = (region * 10) + store,
        Led = store == 1,
        LeaderStoreId = 1,
    };

    private void Down(ulong store)
    {
        _stores.Remove(store);
        foreach (UnsafeSurveyResponse other in _stores.Values)
        {
            other.SilentStores.Add(store);
            other.SilentMs[store] = 40_500;
        }
    }

    private async Task<(int ExitCode, string State, string Kinds)> CheckAsync()
    {
        CtlResult result = await _ctl.RunAsync("cluster", "check", "-o", "json");
        using var json = JsonDocument.Parse(result.Output);
        IEnumerable<string?> kinds = json.RootElement.GetProperty("findings").EnumerateArray()
            .Select(static finding => finding.GetProperty("kind").GetString());
        return (result.ExitCode, json.RootElement.GetProperty("state").GetString()!, string.Join(' ', kinds));
    }
}
