using Kv.Client;

namespace Kv.Cluster.Tests.Sharing;

public sealed class ListTests
{
    [Fact]
    [Sweep]
    public async Task Ls_PrintsTheKeysAndLevelsBelowAPrefix()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(1, 1);
        await using KvClient client = await cluster.ConnectAsync();
        await client.BatchAsync(new WriteBatch().Put("a/b/1", "").Put("a/b/2", "").Put("a/c:1", "").Put("d", ""));

        Assert.Equal("a/\nd\n", (await Kvctl.RunAsync(cluster.Seeds, "ls")).Succeeded().Output);
        Assert.Equal("a/b/\na/c:1\n", (await Kvctl.RunAsync(cluster.Seeds, "ls", "a/")).Output);
        Assert.Equal("a/c:\n", (await Kvctl.RunAsync(cluster.Seeds, "ls", "a/c", "--separator", ":")).Output);
        Assert.Contains("more rows", (await Kvctl.RunAsync(cluster.Seeds, "ls", "-n", "1")).Error);
    }
}
