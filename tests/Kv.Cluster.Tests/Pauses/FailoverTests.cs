using Kv.Base;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Ctl.Playground;
using Kv.Protocol.V1;

namespace Kv.Cluster.Tests.Pauses;

/// <summary>What happens to leaders and writers when one of three stores is killed, stopped or frozen.</summary>
[Long]
public sealed class FailoverTests : IAsyncDisposable
{
    private const int Regions = 9;

    private readonly CancellationTokenSource _stop = new();
    private TestCluster _cluster = null!;
    private KvClient _client = null!;
    private KvAdmin _admin = null!;
    private PauseLoad _load = null!;
    private Task _writing = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private LocalStoreProcess Victim => _cluster.Stores[0];

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _client.DisposeAsync();
        await _writing;
        await _admin.DisposeAsync();
        await _cluster.DisposeAsync();
        _stop.Dispose();
    }

    [Fact]
    public async Task StoreIsKilled_EveryRegionTakesWritesAgain()
    {
        await StartAsync();
        await LeadThreeRegionsAsync();

        await _cluster.KillAsync(0);

        await WritesContinueAsync();
    }

    /// <summary>An election would come after the writes have timed out, so only a transfer lets them succeed.</summary>
    [Fact]
    public async Task StoreStops_TransfersEveryLeadershipBeforeItExits()
    {
        await StartAsync(electionSeconds: 100);
        await LeadThreeRegionsAsync();

        Victim.Terminate();
        await Victim.WaitForExitAsync(Token);

        Assert.Equal(0, Victim.ExitCode);
        await WritesContinueAsync();
    }

    [Fact]
    public async Task StoreFreezes_OthersTakeOver_AndItDeposesNoLeaderWhenItWakes()
    {
        await StartAsync();
        await LeadThreeRegionsAsync();
        _cluster.Pause(0);
        await WritesContinueAsync();
        Dictionary<ulong, ulong> terms = await TermsAsync();

        _cluster.Resume(0);
        await Wait.UntilAsync(async () =>
            await StoreStatusPage.ReadAsync(Victim.Addresses) is var page and not { LedCount: 0, LeaderlessCount: 0 }
                ? $"the store has not found the new leaders: {page}"
                : null);

        await WritesContinueAsync();
        Assert.Equal(terms, await TermsAsync());
    }

    [Fact]
    public async Task LeadershipIsOrderedToAFrozenStore_ItsRegionTakesWritesAllTheSame()
    {
        await StartAsync();
        ulong frozen = (await StoreStatusPage.ReadAsync(Victim.Addresses)).StoreId;
        ulong other = (await StoreStatusPage.ReadAsync(_cluster.Stores[1].Addresses)).StoreId;
        ulong region = (await TermsAsync()).Keys.First();
        await TransferAsync(RegionId.System.Value, other);
        await TransferAsync(region, other);
        _cluster.Pause(0);

        await Assert.ThrowsAnyAsync<KvException>(() => _admin.TransferLeaderAsync(region, frozen, Token).AsTask());

        await WritesContinueAsync();
    }

    /// <summary>
    /// Placement moves no leader, and a store may stall for <paramref name="electionSeconds"/> without an election:
    /// every change of term is caused by the test.
    /// </summary>
    private async Task StartAsync(int electionSeconds = 5)
    {
        _cluster = await TestCluster.StartAsync(
            3, Regions, "--set", "placement.hotRequestsMin=0", "--set", "placement.leaderTransfersMax=0",
            "--set", $"raft.electionTicks={10 * electionSeconds}",
            "--set", $"store.silenceMs={1_000 * electionSeconds}", "--set", "stop.drainMs=60000");
        _client = await _cluster.ConnectAsync(TimeSpan.FromSeconds(90));
        _admin = new KvAdmin([.. _cluster.Seeds.Skip(1)], TimeSpan.FromSeconds(5));
        _load = new PauseLoad(_client, Regions, writersPerRegion: 2);
        _writing = _load.RunAsync(_stop.Token);
        await _load.WaitForAllWritersAsync();
    }

    private async Task WritesContinueAsync()
    {
        await _load.WaitForAllWritersAsync();
        Assert.Equal(0, _load.Failed);
    }

    /// <summary>Makes the victim the leader of three user regions.</summary>
    private async Task LeadThreeRegionsAsync()
    {
        ulong victim = (await StoreStatusPage.ReadAsync(Victim.Addresses)).StoreId;
        foreach (ulong region in (await TermsAsync()).Keys.Take(3))
        {
            await TransferAsync(region, victim);
        }
    }

    private Task TransferAsync(ulong region, ulong store) => Wait.UntilAsync(async () =>
    {
        if ((await _admin.RegionShowAsync(region, Token)).Status.LeaderStoreId == store)
        {
            return null;
        }

        await _admin.TransferLeaderAsync(region, store, Token);
        return $"store {store} does not lead region {region}";
    });

    /// <summary>The term of each user region, as its leader reports it.</summary>
    private async Task<Dictionary<ulong, ulong>> TermsAsync()
    {
        var terms = new Dictionary<ulong, ulong>();
        await Wait.UntilAsync(async () =>
        {
            foreach (RegionStatus region in (await _admin.RegionsAsync(Token)).Where(static one => !one.System))
            {
                terms[region.Region.Id] = (await _admin.RegionShowAsync(region.Region.Id, Token)).Status.Term;
            }

            return terms.Count == Regions ? null : $"placement knows {terms.Count} regions";
        });
        return terms;
    }
}
