using Kv.Client.Testing;

namespace Kv.Client.Extensions.Tests;

/// <summary>Real stores in the process of a test.</summary>
[Collection(nameof(AloneCollection))]
public sealed class KvTestClusterTests
{
    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    [Fact]
    public async Task ThreeStores_GoOnWithoutOne()
    {
        await using KvTestCluster cluster = await KvTestCluster.StartAsync(cancellationToken: Ct);
        await cluster.Client.PutAsync("k", "v", Ct);
        Assert.Equal(3, (await cluster.Client.StoresAsync(Ct)).Count);

        await cluster.StopAsync(0);

        Assert.Equal("v", await cluster.Client.GetTextAsync("k", Ct));
        Assert.Equal(1, await cluster.Client.IncrementAsync("n", cancellationToken: Ct));
    }

    [Fact]
    public async Task Store_PausedOrCutOff_IsMissedByNobody_AndComesBack()
    {
        await using KvTestCluster cluster = await KvTestCluster.StartAsync(cancellationToken: Ct);
        (Action<int> Away, Action<int> Back)[] ways =
            [(cluster.Pause, cluster.Resume), (cluster.CutOff, cluster.Reconnect)];
        foreach ((Action<int> away, Action<int> back) in ways)
        {
            for (int store = 0; store < 3; store++)
            {
                away(store);
                await cluster.Client.IncrementAsync("n", cancellationToken: Ct);
                back(store);
                await cluster.Client.IncrementAsync("n", cancellationToken: Ct);
            }
        }

        Assert.Equal("12", await cluster.Client.GetTextAsync("n", Ct));

        // With two of them away nobody may write.
        cluster.CutOff(0);
        cluster.Pause(1);
        await using (KvClient impatient = new(new KvClientOptions
        {
            Seeds = [cluster.Seeds],
            OperationTimeout = TimeSpan.FromSeconds(1),
        }))
        {
            await Assert.ThrowsAnyAsync<KvException>(() => impatient.PutAsync("n", "13", Ct).AsTask());
        }

        cluster.Reconnect(0);
        cluster.Resume(1);
        Assert.Equal(1, await cluster.Client.IncrementAsync("m", cancellationToken: Ct));
    }

    [Fact]
    [Sweep]
    public async Task Clusters_SideBySide_KnowNothingOfEachOther()
    {
        KvTestCluster[] clusters = await Task.WhenAll(
            Enumerable.Range(0, 10).Select(_ => KvTestCluster.StartAsync(cancellationToken: Ct)));

        await Task.WhenAll(clusters.Select((cluster, i) => cluster.Client.PutAsync("k", $"{i}", Ct).AsTask()));
        string?[] values = await Task.WhenAll(clusters.Select(one => one.Client.GetTextAsync("k", Ct).AsTask()));

        Assert.Equal("0 1 2 3 4 5 6 7 8 9", string.Join(' ', values));
        await Task.WhenAll(clusters.Select(cluster => cluster.DisposeAsync().AsTask()));
    }

    [Fact]
    [NeedsLinux("/proc")]
    public async Task Stores_LeaveTheThreadPoolOfTheProgramAlone()
    {
        await using KvTestCluster cluster = await KvTestCluster.StartAsync(storeCount: 1, cancellationToken: Ct);
        await cluster.Client.PutAsync("k", "v", Ct);

        string[] threads = [.. Directory.GetDirectories("/proc/self/task").Select(NameOfThread)];

        Assert.Contains("kv-raft", threads);
        Assert.DoesNotContain("kv-pool", threads);
    }

    [Fact]
    public async Task EvenNumberOfStores_IsRefused() =>
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(() => KvTestCluster.StartAsync(2, cancellationToken: Ct));

    private static string NameOfThread(string folder)
    {
        try
        {
            return File.ReadAllText(Path.Combine(folder, "comm")).Trim();
        }
        catch (IOException)
        {
            // It has ended meanwhile.
            return "";
        }
    }
}
