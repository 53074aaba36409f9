using Kv.Client.Admin;
using Kv.Protocol.V1;

namespace Kv.Cluster.Tests.Regions;

/// <summary>Two stores of three are each recovered without the others, and then run at the same time.</summary>
public sealed class OpposingRecoveriesTests : IAsyncLifetime
{
    private static readonly int[] Sides = [0, 1];

    private readonly TemporaryFolder _folder = new();
    private TestCluster _cluster = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => _cluster = await TestCluster.StartAsync(regions: 2);

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _folder.Dispose();
    }

    [Fact]
    public async Task Sides_RejectWritesAndKeepTheirData_UntilTheyAreChosen()
    {
        (await RunAsync(0, "unsafe", "choose", "--yes")).FailedWith(1, "nothing to choose");
        await SplitAsync();

        foreach (int side in Sides)
        {
            await UntilCheckFindsAsync(side, "opposing-recoveries");
            await UntilItSucceedsAsync(side, "get", "side");
            (await RunAsync(side, "delete", "side")).FailedWith(1, "two unsafe recoveries", "kvctl unsafe choose");
            await UntilItSucceedsAsync(side, "export", _folder[$"export{side}"]);
            Assert.Contains($"written on {side}", await File.ReadAllTextAsync(_folder[$"export{side}"], Token));
            await UntilItSucceedsAsync(side, "backup", _folder[$"backup{side}"]);
            Assert.Contains("\nkv_side_opposed 1", await MetricsAsync(side));
        }

        string[] both = [_cluster.Seeds[0], _cluster.Seeds[1]];
        Assert.Contains("opposing-recoveries", (await Kvctl.RunAsync(both, "cluster", "check")).Output);
        (await Kvctl.RunAsync(both, "unsafe", "choose", "--yes")).FailedWith(2, "the seeds lead to both sides");
        (await RunAsync(0, "unsafe", "choose")).FailedWith(2, "add --yes");

        await _cluster.KillAsync(1);
        await _cluster.KillAsync(0);
        _cluster.Start(0);
        await UntilItSucceedsAsync(0, "get", "side");
        (await RunAsync(0, "put", "side", "too early")).FailedWith(1, "two unsafe recoveries");
        (await RunAsync(0, "unsafe", "choose", "--yes")).Succeeded();
        _cluster.Start(1);
        await UntilCheckFindsAsync(1, "which an administrator has chosen");
        (await RunAsync(0, "put", "side", "chosen")).Succeeded();
        await AssertOutdatedAsync(1);

        Assert.Contains("was chosen too", (await RunAsync(1, "unsafe", "choose", "--yes")).Succeeded().Error);
        foreach (int side in Sides)
        {
            await UntilCheckFindsAsync(side, "both-sides-chosen");
            await UntilItSucceedsAsync(side, "put", "side", "both");
            Assert.Contains("\nkv_side_both_chosen 1", await MetricsAsync(side));
        }
    }

    private async Task AssertOutdatedAsync(int side)
    {
        await UntilItSucceedsAsync(side, "export", _folder["outdated"], "--any-site");
        Assert.Contains($"written on {side}", await File.ReadAllTextAsync(_folder["outdated"], Token));
        await UntilItSucceedsAsync(side, "backup", _folder["outdated backup"], "--any-site");
        string[][] reads =
        [
            ["get", "side"], ["sequence", "get", "side"], ["export", _folder["no"]], ["backup", _folder["nor"]], ["du"],
        ];
        foreach (string[] read in reads)
        {
            KvctlResult rejected = await RunAsync(side, read);
            Assert.NotEqual(0, rejected.ExitCode);
            Assert.Contains("which an administrator has chosen", rejected.Error);
            Assert.DoesNotContain("unsafe choose", rejected.Error);
        }

        using var http = new HttpClient();
        using HttpResponseMessage probe =
            await http.GetAsync(new Uri($"http://{_cluster.Stores[side].Addresses.Http}/primaryz"), Token);
        Assert.False(probe.IsSuccessStatusCode);
    }

    private async Task SplitAsync()
    {
        await using var admin = new KvAdmin(_cluster.Seeds, TimeSpan.FromMinutes(2));
        StoreListResponse stores = await admin.StoreListAsync(Token);
        await _cluster.KillAsync(2);
        await _cluster.KillAsync(1);
        await RecoverAsync(0, stores);
        await _cluster.KillAsync(0);
        _cluster.Start(1);
        await RecoverAsync(1, stores);
        _cluster.Start(0);
    }

    private async Task RecoverAsync(int side, StoreListResponse stores)
    {
        IEnumerable<ulong> lost = stores.Stores.Select(static status => status.Store)
            .Where(store => store.ClientAddress != _cluster.Seeds[side]).Select(static store => store.Id);
        await UntilItSucceedsAsync(side, "unsafe", "recover", "--failed-stores", string.Join(',', lost), "--yes");
        await UntilItSucceedsAsync(side, "put", "side", $"written on {side}");
    }

    private Task UntilCheckFindsAsync(int side, string words) => Wait.UntilAsync(async () =>
        await RunAsync(side, "cluster", "check") is var check && check.ExitCode == 7 && check.Output.Contains(words)
            ? null
            : check.Output + check.Error);

    private Task UntilItSucceedsAsync(int side, params string[] arguments) => Wait.UntilAsync(
        async () => await RunAsync(side, arguments) is { ExitCode: not 0 } failed ? failed.Error : null);

    private async Task<string> MetricsAsync(int side)
    {
        using var http = new HttpClient();
        return await http.GetStringAsync(new Uri($"http://{_cluster.Stores[side].Addresses.Http}/metrics"), Token);
    }

    private Task<KvctlResult> RunAsync(int side, params string[] arguments) =>
        Kvctl.RunAsync([_cluster.Seeds[side]], arguments);
}
