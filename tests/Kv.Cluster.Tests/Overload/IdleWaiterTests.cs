using System.Text.Json.Nodes;
using Kv.Client;
using Kv.Client.Queues;

namespace Kv.Cluster.Tests.Overload;

/// <summary>Each waiter has a connection of its own, as if it were a process.</summary>
[Long]
[Collection(nameof(Alone))]
public sealed class IdleWaiterTests
{
    private const int EachCount = 1_000;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task TwoThousandWorkersAndLockWaiters_OnThreeSmallStores_AreAllServed()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(3, 4, "--set", "memory.bytesMax=512MiB");
        await using KvClient kv = await cluster.ConnectAsync();
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        http.Timeout = Timeout.InfiniteTimeSpan;
        await Task.WhenAll(
            Enumerable.Range(0, EachCount).Select(i => kv.PutAsync($"lock/{i}", "held", Token).AsTask()));
        List<HttpResponseMessage> waiting = [];
        for (int i = 0; i < EachCount; i += 50)
        {
            waiting.AddRange(await Task.WhenAll(Enumerable.Range(i, 50).SelectMany(BeginBoth)));
        }

        await kv.DeleteRangeAsync(KvRange.Prefix("lock/"), Token);
        await Task.WhenAll(Enumerable.Range(0, EachCount)
            .Select(i => new KvQueue(kv, $"mail/{i % 10}").EnqueueAsync("", cancellationToken: Token).AsTask()));

        foreach (HttpResponseMessage response in waiting)
        {
            JsonNode result = JsonNode.Parse(await response.Content.ReadAsStringAsync(Token))!;
            Assert.True(result["token"] is not null || result["offers"] is JsonArray { Count: 1 }, $"{result}");
            response.Dispose();
        }

        IEnumerable<Task<HttpResponseMessage>> BeginBoth(int number) =>
        [
            BeginAsync(number, "jobs", $"{{'queue':'mail/{number % 10}'}}"),
            BeginAsync(number, "acquire", $"{{'key':'lock/{number}','owner':'','holder':'{number:x16}'}}"),
        ];

        // Returns at the first heartbeat.
        Task<HttpResponseMessage> BeginAsync(int number, string route, string body)
        {
            string url = $"http://{cluster.Seeds[number % 3]}/v1/{route}?wait_ms=60000&timeout_ms=60000";
            var request = new HttpRequestMessage(HttpMethod.Post, url)
            {
                Content = new StringContent(body.Replace('\'', '"')),
                Headers = { { "Sec-Kv-Client", "tests" }, { "Kv-Heartbeat-Ms", "1000" } },
            };
            request.Headers.Add("Idempotency-Key", "once");
            return http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Token);
        }
    }
}
