using Kv.Base;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Client.Queues;
using Kv.Cluster.Tests.Foreign;
using Kv.Cluster.Tests.Releases;
using Kv.Protocol.V1;

namespace Kv.Cluster.Tests.Sharing;

/// <summary>Only live rows count for a quota, and a queue that has filled its quota drains.</summary>
public sealed class QuotaTests(ITestOutputHelper output)
{
    private const long QuotaBytes = 2 << 20;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Seeded]
    public async Task Usage_AfterAnyWrites_IsTheSizeOfTheLiveRows_AndDecidesAlone()
    {
        var random = new DeterministicRandom(TestVariables.Seed());
        await using TestCluster cluster = await TestCluster.StartAsync(1, 1);
        await using KvClient client = await cluster.ConnectAsync();
        await RunAsync(cluster, $"quota set t/ {QuotaBytes}");
        await RunAsync(cluster, "quota set t/1 1GiB");
        for (int round = 0; round < 4; round++)
        {
            await RunAsync(cluster, $"region split --key t/{round * 2}5");
            for (int step = 0; step < 60; step++)
            {
                await Record.ExceptionAsync(() => ChangeAsync(client, random, grows: round % 2 == 0));
            }

            await Wait.UntilAsync(async () =>
            {
                (long all, long nested) = (await LiveBytesAsync(client, "t/"), await LiveBytesAsync(client, "t/1"));
                long[] used = [.. (await QuotasAsync(cluster)).Select(static quota => (long)quota.UsedBytes)];
                bool isAccepted = await IsAcceptedAsync(client);
                output.WriteLine($"{all} live bytes, {used[0]} counted, accepted: {isAccepted}");
                return used.SequenceEqual([all, nested]) && isAccepted == all < QuotaBytes ? null : "the count differs";
            });
        }
    }

    [Fact]
    [Sweep]
    public async Task ReachedQuota_OutlastsARestart_AndEndsWhenItsRowsExpire()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(1, 1);
        await using KvClient client = await cluster.ConnectAsync();
        await client.PutAsync("t/large", new byte[100_000], Token);
        await RunAsync(cluster, "quota set t/ 10KiB");
        await Wait.UntilAsync(async () => (await QuotasAsync(cluster))[0].HasJobBytesMax ? null : "not settled");

        await cluster.KillAsync(0);
        cluster.Start(0);

        Assert.False(await IsAcceptedAsync(client));
        await RunAsync(cluster, "cluster read-only on");
        await Assert.ThrowsAsync<KvReadOnlyException>(async () => await client.PutAsync("t/new", "", Token));
        await RunAsync(cluster, "cluster read-only off");
        await client.TouchAsync("t/large", KvExpectation.Value(new byte[100_000]), TimeSpan.FromSeconds(2), Token);
        await Wait.UntilAsync(async () => await IsAcceptedAsync(client) ? null : "writes are rejected");
    }

    [Fact]
    [Sweep]
    public async Task FullQueue_AcrossRegions_Drains_AlsoIfJobsFail()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(1, 1);
        await using KvClient client = await cluster.ConnectAsync();
        var mail = new KvQueue(client, "t/mail");
        await RunAsync(cluster, "region split --key t/mail#queue/ready/");
        await Task.WhenAll(Enumerable.Range(0, 20).Select(async i => await mail.EnqueueAsync($"{i % 4}")));
        await RunAsync(cluster, "quota set t/ 1");
        await Wait.UntilAsync(async () => (await QuotasAsync(cluster))[0].HasJobBytesMax ? null : "not settled");
        await Assert.ThrowsAsync<KvDiskFullException>(async () => await mail.EnqueueAsync("new"));
        using var stop = new CancellationTokenSource();

        Task worker = mail.RunWorkerAsync(
            (job, token) => job.Payload == "0" || (job.Payload == "1" && job.Attempt == 1)
                ? throw new IOException(new string('é', 5_000))
                : job.CompleteAsync(static done => done.Add("sent", 1), token),
            new KvWorkerOptions { Concurrency = 2, AttemptsMax = 2, RetryDelay = TimeSpan.FromMilliseconds(1) },
            cancellationToken: stop.Token);

        await Wait.UntilAsync(async () => await mail.GetStatusAsync(Token) is { Dead: 5 }
            && await client.GetTextAsync("sent", Token) == "15" ? null : "jobs are left");
        await stop.CancelAsync();
        await worker;
    }

    [Fact]
    [Long]
    public async Task FullQueue_AcrossRegions_Drains_WithTheWorkerOfTheLastRelease()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(1, 1);
        await using KvClient client = await cluster.ConnectAsync();
        var mail = new KvQueue(client, "t/mail");
        await RunAsync(cluster, "region split --key t/mail#queue/ready/");
        await Task.WhenAll(Enumerable.Range(0, 8).Select(async i => await mail.EnqueueAsync($"{i % 2}")));
        await RunAsync(cluster, "quota set t/ 1");
        await Wait.UntilAsync(async () => (await QuotasAsync(cluster))[0].HasJobBytesMax ? null : "not settled");

        await Examples.RunAsync("python", $$"""
            import asyncio, os, sys
            sys.path.insert(0, r"{{Release.Source("clients/python/src")}}")
            import kvstore.aio
            from kvstore.queues import AsyncQueue, WorkerOptions

            async def handle(job):
                await asyncio.sleep(0.5)  # The claim is renewed meanwhile.
                await job.complete(lambda tx: tx.put(f"sent/{job.id}", str(1 / job.json())))

            async def main():
                async with kvstore.aio.Client(os.environ["KVCTL_SEEDS"]) as client:
                    options = WorkerOptions(attempts_max=2, retry_delay=0.001, claim_ttl=1)
                    worker = asyncio.create_task(AsyncQueue(client, "t/mail").run_worker(handle, options))
                    while any([b"/dead/" not in row.key async for row in client.scan("t/")]):
                        await asyncio.sleep(0.1)
                    worker.cancel()

            asyncio.run(main())
            """, cluster.Stores);

        // On a busy machine, so short a claim can expire twice.
        long dead = (await mail.GetStatusAsync(Token)).Dead;
        Assert.InRange(dead, 4, 7);
        Assert.Equal(8 - dead, await client.ScanAsync(KvRange.Prefix("sent/"), Token).CountAsync(Token));
    }

    [Fact]
    [Sweep]
    public async Task WritesThatImitateAWorker_EndAtTheStatedGrowth()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(1, 1);
        await using KvClient client = await cluster.ConnectAsync();
        await client.PutAsync("t/a", "full", Token);
        await RunAsync(cluster, "quota set t/ 1");
        await Wait.UntilAsync(async () => (await QuotasAsync(cluster))[0].HasJobBytesMax ? null : "not settled");

        int count = 0;
        await Wait.UntilAsync(async () => await Record.ExceptionAsync(
            async () => await client.PutAsync($"t/q#queue/dead/{count++}", new byte[60_000], Token))
            is KvDiskFullException ? null : "accepted");

        Assert.InRange(count, 16, int.MaxValue);
    }

    private static Task ChangeAsync(KvClient client, DeterministicRandom random, bool grows)
    {
        string key = $"t/{random.Next(80):D2}";
        byte[] value = new byte[random.Next(grows ? 200_000 : 2_000)];
        random.Fill(value.AsSpan(0, random.Chance(0.5) ? value.Length : 0));
        return random.Next(grows ? 5 : 0, 20) switch
        {
            < 1 => client.DeleteRangeAsync(KvRange.Prefix(key[..^1]), Token).AsTask(),
            < 7 => client.DeleteAsync(key, Token).AsTask(),
            < 10 => client.PutAsync(key, value, new PutOptions { TimeToLive = TimeSpan.FromSeconds(1) }, Token)
                .AsTask(),
            _ => client.PutAsync(key, value, Token).AsTask(),
        };
    }

    private static async Task<long> LiveBytesAsync(KvClient client, string prefix) =>
        await client.ScanAsync(KvRange.Prefix(prefix), Token)
            .Select(static row => (long)row.Key.Length + row.Value.Length)
            .SumAsync(Token);

    /// <summary>The write changes nothing, since its condition fails.</summary>
    private static async Task<bool> IsAcceptedAsync(KvClient client) => await Record.ExceptionAsync(
        async () => await client.CompareAndPutAsync("t/probe", KvExpectation.Revision(1), "x", Token))
        is not KvDiskFullException;

    private static async Task<IList<Quota>> QuotasAsync(TestCluster cluster)
    {
        await using var admin = new KvAdmin(cluster.Seeds, TimeSpan.FromMinutes(1));
        return (await admin.ClusterStatusAsync(Token)).Quotas;
    }

    private static async Task RunAsync(TestCluster cluster, string command) =>
        (await Kvctl.RunAsync(cluster.Seeds, [.. command.Split(' '), "--timeout=1m"])).Succeeded();
}
