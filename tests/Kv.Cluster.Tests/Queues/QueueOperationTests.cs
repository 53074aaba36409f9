using Kv.Client;
using Kv.Client.Queues;
using Kv.Cluster.Tests.Foreign;
using Kv.Cluster.Tests.Standby;

namespace Kv.Cluster.Tests.Queues;

public sealed class QueueOperationTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task DotNetAndPython_ShareJobsTokensAndTupleKeys()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(stores: 1, regions: 1);
        await using KvClient kv = await cluster.ConnectAsync();
        var queue = new KvQueue(kv, "grüße");
        string id = await queue.EnqueueJsonAsync(new { OrderId = 7 }, TimeSpan.FromMilliseconds(1));
        await kv.BatchAsync(new WriteBatch().Put("p/1", "").Put("p/2", "").Put("p/3", ""), Token);
        string? token = (await kv.ScanPageAsync(KvRange.Prefix("p/"), limit: 1)).ContinuationToken;

        await Examples.RunAsync(
            "python",
            $$"""
            import asyncio, enum, os, kvstore
            from datetime import *
            async def fail(job):
                raise ValueError(job.json()["orderId"])
            async def main(kv):
                queue = kvstore.queues.AsyncQueue(kv, "grüße")
                worker = asyncio.create_task(queue.run_worker(fail, kvstore.queues.WorkerOptions(attempts_max=1)))
                while not await kv.exists("grüße#queue/dead/{{id}}"):
                    await asyncio.sleep(0.01)
                worker.cancel()
                await asyncio.wait([worker])
                await queue.enqueue(kvstore.tuples.pack(
                    datetime.fromisoformat("1969-07-20T22:17:40.000001+02:00"), date(2027, 1, 2), time(3, 4),
                    timedelta(days=-1), enum.Enum("Day", "Monday Tuesday").Tuesday), delay=0.001)
                await kv.put("token", (await kv.scan_page("p/", token="{{token}}", limit=1)).token)
            asyncio.run(main(kvstore.aio.Client(os.environ["KVCTL_SEEDS"], timeout=120)))
            """,
            cluster.Stores);

        Assert.StartsWith("ValueError: 7", (await queue.ReadDeadLettersAsync(Token).SingleAsync(Token)).Error);
        Assert.Equal(
            KvTuple.Pack(
                new DateTime(1969, 7, 20, 20, 17, 40, DateTimeKind.Utc).AddTicks(19), new DateOnly(2027, 1, 2),
                new TimeOnly(3, 4), TimeSpan.FromDays(-1), DayOfWeek.Tuesday),
            (await RunJobsAsync(queue, 1))[0].ToArray());
        KvPage last = await kv.ScanPageAsync(KvRange.Prefix("p/"), await kv.GetTextAsync("token", Token));
        Assert.Equal("p/3", last.Rows.Single().KeyText);
    }

    [Long]
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Jobs_AlsoAClaimedOne_RunAfterARestoreOrPromotion(bool isPromotion)
    {
        await using Sites sites = await Sites.StartAsync();
        using var folder = new TemporaryFolder();
        var queue = new KvQueue(sites.Writer, "jobs");
        await queue.EnqueueAsync("ready");
        await queue.EnqueueAsync("delayed", TimeSpan.FromSeconds(1));
        var claimed = new JobRecord { Attempts = 1, Claim = "0", ClaimMs = 1_000, Payload = "claimed"u8.ToArray() };
        await sites.Writer.PutAsync(queue.Keys.Ready(QueueKeys.NewId(DateTimeOffset.UtcNow)), claimed.ToBytes(), Token);
        await using KvClient second = await sites.Standby.ConnectAsync();
        Task<KvBytes[]> running;

        if (isPromotion)
        {
            // This worker starts while its cluster is read-only.
            await sites.InitAsync();
            running = RunJobsAsync(new KvQueue(second, "jobs"), 3);
            sites.StartSend();
            sites.StartApply();
            await sites.WaitEqualAsync();
            (await sites.RunAsync("promote", "--primary", sites.PrimarySeeds, "--yes")).Succeeded();
        }
        else
        {
            (await Kvctl.RunAsync(sites.Primary.Seeds, "backup", folder["backup"])).Succeeded();
            (await Kvctl.RunAsync(sites.Standby.Seeds, "restore", folder["backup"])).Succeeded();
            running = RunJobsAsync(new KvQueue(second, "jobs"), 3);
        }

        Assert.Equal(["claimed", "delayed", "ready"], (await running).Select(static job => $"{job}").Order());
        Assert.Empty(await second.ScanPrefixAsync("jobs#").ToListAsync(Token));
    }

    [Long]
    [Fact]
    public async Task Queue_NeedsOnlyTheRightToWriteItsPrefix()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(stores: 1);
        using var folder = new TemporaryFolder();
        await File.WriteAllTextAsync(folder["ann"], await KvctlAsync("user", "add", "ann", "--role", "admin"), Token);
        await KvctlAsync("role", "grant", "mail", "write", "--prefix", "shop/mail#queue/");
        string token = await KvctlAsync("user", "add", "mailer", "--role", "mail");
        await KvctlAsync("access", "mode", "on", "--token-file", folder["ann"]);
        await using var kv = new KvClient(new KvClientOptions { Seeds = cluster.Seeds, Token = token });
        var queue = new KvQueue(kv, "shop/mail");
        await Assert.ThrowsAsync<KvAccessDeniedException>(() => new KvQueue(kv, "other").EnqueueAsync("").AsTask());
        using var stop = new CancellationTokenSource();
        Task failing = queue.RunWorkerAsync((_, _) => throw new IOException(), new() { AttemptsMax = 2 }, stop.Token);

        string id = await kv.TransactAsync(tx => queue.Enqueue(tx, "hello"), Token);
        await Wait.UntilAsync(async () => (await queue.GetStatusAsync(Token)).Dead == 1 ? null : "no dead letter");
        Assert.Empty(kv.Degraded);
        await stop.CancelAsync();
        await failing;

        Assert.True(await queue.RetryDeadLetterAsync(id, Token));
        Assert.Equal("hello", $"{(await RunJobsAsync(queue, 1))[0]}");

        async Task<string> KvctlAsync(params string[] words) =>
            (await Kvctl.RunAsync(cluster.Seeds, words)).Succeeded().Output.Trim();
    }

    private static async Task<KvBytes[]> RunJobsAsync(KvQueue queue, int count)
    {
        var payloads = new List<KvBytes>();
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Token);
        await queue.RunWorkerAsync(
            (job, _) =>
            {
                payloads.Add(job.Payload);
                return payloads.Count == count ? stop.CancelAsync() : Task.CompletedTask;
            },
            new KvWorkerOptions { Concurrency = 1 },
            stop.Token);
        return [.. payloads];
    }
}
