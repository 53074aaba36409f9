using System.Runtime.CompilerServices;
using Kv.Client;
using Kv.Cluster.Tests.Packages;

namespace Kv.Cluster.Tests.Deployment;

/// <summary>The commands of docs/operate/manage.md and docs/guide/queues.md. Only ids differ.</summary>
[Long]
public sealed class ManagePageTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task RegionsAndRules_ChangeAsThePageSays()
    {
        string[] commands =
        [
            .. File.ReadLines($"{Programs.RepositoryRoot}/docs/operate/manage.md")
                .Where(line => line.StartsWith("    kvctl ", StringComparison.Ordinal)),
        ];
        Assert.Equal(5, commands.Length);
        await using TestCluster cluster = await TestCluster.StartAsync(5, 1, "--set", "labels=disk=ssd,zone=a");
        await using KvClient client = await cluster.ConnectAsync();
        async Task<KvRegionInfo[]> RegionsAsync() =>
            [.. (await client.RegionsAsync(cancellationToken: Token)).Where(region => region.Id != 1)];

        // A region begins on all initial stores.
        await UntilAsync(async () => await RegionsAsync() is [{ StoreIds.Count: 3 }]);
        await RunAsync(cluster, commands[0]);
        await UntilAsync(async () => (await RegionsAsync()).Length == 2);
        await RunAsync(cluster, "kvctl config set placement.peerMovesMax 0");
        await UntilAsync(async () => await RunAsync(cluster, "kvctl operator list -o plain") == "");
        await RunAsync(cluster, commands[1].Replace("7", $"{(await RegionsAsync())[1].Id}"));
        await UntilAsync(async () => await RegionsAsync() is [{ StoreIds.Count: 3 }]);

        KvRegionInfo merged = (await RegionsAsync())[0];
        ulong target = (await client.StoresAsync(Token)).Select(store => store.Id).Except(merged.StoreIds).First();
        string ids = $"--region {merged.Id} --from {merged.StoreIds[0]} --to {target}";
        await RunAsync(cluster, commands[2].Replace("--region 7 --from 1 --to 4", ids));
        await UntilAsync(async () => (await RegionsAsync())[0].StoreIds.Contains(target));

        Assert.Contains("disk=ssd", await RunAsync(cluster, commands[3]));
        await RunAsync(cluster, commands[4]);
    }

    [Fact]
    public async Task QueueCommands_RetryADeadLetter()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(stores: 1, regions: 1);
        await using KvClient client = await cluster.ConnectAsync();
        await client.PutAsync("shop/mail#queue/dead/00000000000100000000000000000001", "{}\nbroken", Token);

        string block = FirstTenMinutesTests.Blocks("docs/guide/queues.md", "bash").Single();
        foreach (string command in block.Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            await RunAsync(cluster, command);
        }

        KeyValueEntry retried = Assert.Single(
            await client.ScanAsync(new ScanOptions { Prefix = "shop/" }, Token).ToListAsync(Token));
        Assert.StartsWith("shop/mail#queue/ready/", retried.KeyText);
    }

    private static Task UntilAsync(
        Func<Task<bool>> holds, [CallerArgumentExpression(nameof(holds))] string what = "") =>
        Wait.UntilAsync(async () => await holds() ? null : what);

    private static async Task<string> RunAsync(TestCluster cluster, string command) =>
        (await Kvctl.RunAsync(cluster.Seeds, command.Trim().Split(' ')[1..])).Succeeded().Output;
}
