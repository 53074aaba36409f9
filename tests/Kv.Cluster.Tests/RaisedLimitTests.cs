using Kv.Client;
using Kv.Cluster.Tests.Foreign;

namespace Kv.Cluster.Tests;

/// <summary>No client needs a setting of its own for the largest value that a cluster accepts.</summary>
[Long]
public sealed class RaisedLimitTests
{
    private static readonly byte[] Largest = [.. Enumerable.Repeat((byte)'v', 8 << 20)];

    [Fact]
    public async Task Clients_TakeTheLargestValue_AlsoAfterTheLimitWasRaisedUnderThem()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(stores: 1, regions: 2);
        await using KvClient client = await cluster.ConnectAsync();
        await Assert.ThrowsAsync<KvInvalidRequestException>(async () => await client.PutAsync("a", Largest));

        await cluster.KillAsync(0);
        cluster.Stores[0].Variables["KV_LIMITS_VALUEBYTESMAX"] = "8MiB";
        cluster.Start(0);
        await client.PutAsync("a", Largest);
        await client.TransactAsync(async tx => tx.Put("b", await tx.GetAsync("a")));
        Assert.Single(await client.TransactAsync(async tx => await tx.ScanAsync(KvRange.Key("a"))));
        await Assert.ThrowsAsync<KvInvalidRequestException>(
            async () => await client.CompareAndPutAsync("a", KvExpectation.Value(Largest), Largest));
        await using var lazy = new KvClient(cluster.Seeds[0]);
        await lazy.BatchAsync(new WriteBatch().Require("c", KvExpectation.Absent).Put("c", Largest));
        const string Python = """
            import os, kvstore
            kv = kvstore.Client(os.environ["KVCTL_SEEDS"], timeout=120)
            assert kv.compare_and_put("d", kv.get("a"), expected=None)
            kv.transact(lambda tx: tx.put("e", tx.scan("d")[0].value))
            print([len(row.value) for row in kv.scan()])
            """;

        string lengths = await Examples.RunAsync("python", Python, cluster.Stores);

        Assert.Contains(string.Join(", ", Enumerable.Repeat(Largest.Length, 5)), lengths);
    }

    [Fact]
    public async Task Kvctl_PutsImportsAndRestoresTheLargestValue()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(1, 2, "--set", "limits.valueBytesMax=8MiB");
        await using KvClient client = await cluster.ConnectAsync();
        using var folder = new TemporaryFolder();
        File.WriteAllBytes(folder["value"], Largest);
        await client.PutAsync("before", "small");
        await RunAsync("put", "large", "--file", folder["value"]);
        File.WriteAllText(folder["steps"], $"put large 0x{Convert.ToHexString(Largest)}");
        await RunAsync("txn", folder["steps"]);
        await RunAsync("export", folder["rows.jsonl"]);
        await RunAsync("backup", folder["backup"]);

        string[][] waysBack =
        [
            ["import", folder["rows.jsonl"]], ["restore", folder["backup"]], ["restore", folder["backup"], "--missing"],
        ];
        foreach (string[] wayBack in waysBack)
        {
            await client.DeleteRangeAsync(KvRange.All);
            await RunAsync(wayBack);
            Assert.Equal(Largest.Length, (await client.GetAsync("large"))?.Length);
        }

        async Task RunAsync(params string[] words) => (await Kvctl.RunAsync(cluster.Seeds, words)).Succeeded();
    }
}
