using System.Globalization;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Protocol.V1;

namespace Kv.Cluster.Tests.Regions;

/// <summary>
/// Most stores of a cluster are lost for good, and kvctl makes it work again from the one that is left.
/// </summary>
[Long]
public sealed class UnsafeRecoveryTests
{
    private const int Keys = 500;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task TwoOfThreeStoresLost_LastOneWorksAgainWithAllItsData_AndTheLostAreRefused()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(regions: 4);
        await using (KvClient client = await cluster.ConnectAsync())
        {
            for (int i = 0; i < Keys; i++)
            {
                await client.PutAsync(KeyOf(i), ValueOf(i), Token);
            }
        }

        ulong[] ids = await IdsAsync(cluster);
        string lost = $"{ids[1]},{ids[2]}";

        await WaitReachedAllAsync(cluster);
        string[] left = [cluster.Seeds[0]];
        await cluster.KillAsync(2);
        (await Kvctl.RunAsync(left, "unsafe", "recover", "--failed-stores", $"{lost},99999", "--yes"))
            .FailedWith(1, $"store {ids[1]} was named as lost, but", "store 99999 was named as lost, but no store");
        cluster.Pause(1);
        await Wait.UntilAsync(async () =>
        {
            // Nobody hears it any more, and still it is there.
            KvctlResult refused = await Kvctl.RunAsync(
                left, "unsafe", "recover", "--failed-stores", lost, "--yes", "--timeout", "2s");
            Assert.Equal(1, refused.ExitCode);
            return refused.Error.Contains(
                $"{ids[1]} was named as lost, but it may still be running", StringComparison.Ordinal)
                ? null
                : refused.Error;
        });
        cluster.Resume(1);
        await cluster.KillAsync(1);

        // A leader takes some seconds to see that it has lost its majority.
        await Wait.UntilAsync(async () =>
        {
            KvctlResult plan = await Kvctl.RunAsync(
                left, "unsafe", "recover", "--failed-stores", lost, "--dry-run");
            return plan.ExitCode == 0 && plan.Output.Split('\n').Count(static line => line.Contains(
                "2 of 3", StringComparison.Ordinal)) == 5
                ? null
                : plan.Output + plan.Error;
        });
        (await Kvctl.RunAsync(left, "unsafe", "recover", "--failed-stores", $"{ids[1]}", "--yes"))
            .FailedWith(1, $"store {ids[2]} is unreachable");
        (await Kvctl.RunAsync(left, "unsafe", "recover", "--failed-stores", $"{ids[0]},{lost}", "--yes"))
            .FailedWith(1, $"store {ids[0]} was named as lost, but it responds");
        (await Kvctl.RunAsync(left, "unsafe", "recover", "--failed-stores", lost, "--yes")).Succeeded();

        await using (KvClient client = await KvClient.ConnectAsync(new KvClientOptions { Seeds = left }, Token))
        {
            for (int i = 0; i < Keys; i++)
            {
                Assert.Equal(ValueOf(i), await client.GetAsync(KeyOf(i), null, Token));
            }

            await client.PutAsync(KeyOf(1), ValueOf(2), Token);
        }

        // Who was declared lost must not serve what it remembers: it hears so and ends.
        cluster.Start(1);
        await cluster.Stores[1].WaitForExitAsync(Token);
        Assert.Equal(6, cluster.Stores[1].ExitCode);
        Assert.Contains("declared lost", cluster.Stores[1].LastLogLine(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0, "--end z")]
    [InlineData(1, "--start m")]
    [InlineData(2, "--end m")]
    [InlineData(2, "--start n")]
    public async Task RegionWithoutAnyPeer_IsReported_AndTheOtherRangesCanBeExported(int position, string range)
    {
        bool isSystem = position == 0;
        await using TestCluster cluster = await TestCluster.StartAsync(5, 1);
        ulong[] ids = await IdsAsync(cluster);
        string[] left = [cluster.Seeds[0], cluster.Seeds[1]];
        await RunAsync("config set placement.peerMovesMax 0");
        await RunAsync("config set placement.regionBytesMin 0");
        await RunAsync("put a/1 kept");
        await RunAsync("put z/1 kept");
        await RunAsync("region split --key m");
        await RunAsync("region split --key n");
        await using (var admin = new KvAdmin(cluster.Seeds, TimeSpan.FromSeconds(10)))
        {
            Region lost = (await admin.RegionsAsync(Token))[position].Region;
            await MoveAsync(admin, left, lost.Id, ids[2..]);
            foreach (string seed in left)
            {
                await using var one = new KvAdmin([seed], TimeSpan.FromSeconds(10));
                await Wait.UntilAsync(async () =>
                    (await one.UnsafeSurveyAsync(Token)).Peers.Any(peer => peer.Region.Id == lost.Id) ? seed : null);
            }
        }

        await Task.WhenAll(Enumerable.Range(2, 3).Select(store => cluster.KillAsync(store)));
        string[] recover = ["unsafe", "recover", "--failed-stores", string.Join(',', ids[2..]), "--yes"];
        await Wait.UntilAsync(async () =>
        {
            KvctlResult result = await Kvctl.RunAsync(left, recover);
            return result.ExitCode == 1 && result.Error.Contains("a new cluster") ? null : result.Error;
        });

        Assert.Contains("\"kept\"", await RunAsync($"export - {range}"));
        KvctlResult export = await Kvctl.RunAsync(left, $"export - {range} --sequences --timeout 60s".Split(' '));
        Assert.Contains("\"kept\"", export.Succeeded().Output);
        string check = (await Kvctl.RunAsync(left, "cluster", "check")).Output;
        Assert.Contains("no-replica", check);
        Assert.Equal(isSystem, check.Contains("region 1 has no replica"));
        string warnings = (await Kvctl.RunAsync(left, recover)).Error;
        Assert.Equal(isSystem, warnings.Contains("region 1 has no replica"));
        Assert.DoesNotContain("placement re-creates", warnings);
        if (!isSystem)
        {
            (await Kvctl.RunAsync(left, "scan", "--timeout", "2s")).FailedWith(1, "some keys have no replica");
        }

        // Elections, and the time until a leader sees that it has no quorum, make a command fail for a while.
        async Task<string> RunAsync(string command)
        {
            string output = "";
            await Wait.UntilAsync(async () =>
            {
                KvctlResult result = await Kvctl.RunAsync(left, command.Split(' '));
                output = result.Output;
                return result.ExitCode == 0 ? null : $"{command}: {result.Error}";
            });
            return output;
        }
    }

    /// <summary>Goes by the region's state, since a change may take effect although its command fails.</summary>
    private static Task MoveAsync(KvAdmin admin, string[] seeds, ulong regionId, ulong[] wanted) =>
        Wait.UntilAsync(async () =>
        {
            Region region = (await admin.RegionsAsync(Token)).Single(one => one.Region.Id == regionId).Region;
            ulong[] stores = [.. region.Peers.Select(peer => peer.StoreId)];
            string? change = wanted.Except(stores).Select(id => $"add-peer --store {id}")
                .Concat(stores.Except(wanted).Select(id => $"remove-peer --store {id}")).FirstOrDefault();
            return change is null
                ? null
                : change + (await Kvctl.RunAsync(seeds, $"region {change} --region {regionId}".Split(' '))).Error;
        });

    /// <summary>Waits until every store has all that was written.</summary>
    private static async Task WaitReachedAllAsync(TestCluster cluster)
    {
        await using var admin = new KvAdmin(cluster.Seeds, TimeSpan.FromSeconds(10));
        foreach (RegionStatus region in await admin.RegionsAsync(Token))
        {
            await Wait.UntilAsync(async () =>
            {
                RegionShowResponse shown = await admin.RegionShowAsync(region.Region.Id, Token);
                return shown.Peers.All(peer => peer.Match == shown.LogLast) ? null : $"{shown}";
            });
        }
    }

    private static async Task<ulong[]> IdsAsync(TestCluster cluster)
    {
        await using var admin = new KvAdmin(cluster.Seeds, TimeSpan.FromSeconds(10));
        StoreListResponse stores = await admin.StoreListAsync(Token);
        return [.. cluster.Seeds.Select(seed => stores.Stores.Single(s => s.Store.ClientAddress == seed).Store.Id)];
    }

    private static byte[] KeyOf(int number) => [(byte)(number * 7), .. BitConverter.GetBytes(number)];

    private static byte[] ValueOf(int number) =>
        System.Text.Encoding.ASCII.GetBytes(string.Create(CultureInfo.InvariantCulture, $"value {number}"));
}
