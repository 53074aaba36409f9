using System.Net;
using Kv.Client;
using Kv.Cluster.Tests.Foreign;
using Kv.Cluster.Tests.Overload;

namespace Kv.Cluster.Tests.Standby;

/// <summary>Callers who reach a cluster that they did not mean (Site law).</summary>
public sealed class WrongSiteTests
{
    [Fact]
    public async Task FormerPrimary_ServesOnlyThoseWhoAsk_AndTheNewOneRejectsEarlierWrites()
    {
        await using Sites sites = await Sites.StartAsync(1, 2, Examples.WithApi);
        await sites.Writer.PutAsync("stock", "100");
        await sites.FollowAsync();
        using HttpClient http = Flood.NewClient();
        using var watch = new StreamReader(await http.GetStreamAsync(Url(sites.Primary, "watch?prefix=stock")));
        Assert.StartsWith("id: ", await watch.ReadLineAsync());
        long firstSent = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        Assert.Equal(HttpStatusCode.OK, (await AddAsync(http, sites.Primary, firstSent)).StatusCode);

        (await sites.RunAsync("promote", "--primary", sites.PrimarySeeds, "--yes")).Succeeded();

        Assert.Contains("event: problem", await watch.ReadToEndAsync());
        HttpResponseMessage rejected = await http.GetAsync(Url(sites.Primary, "keys/stock"));
        Assert.Equal(HttpStatusCode.Forbidden, rejected.StatusCode);
        Assert.True(rejected.Headers.Contains("Kv-Not-Primary"));
        Assert.True(rejected.Headers.ConnectionClose);
        await using KvClient plain = await sites.Primary.ConnectAsync();
        await Assert.ThrowsAsync<KvReadOnlyException>(() => plain.GetAsync("stock").AsTask());
        (await Kvctl.RunAsync(sites.Primary.Seeds, "get", "stock")).FailedWith(1, "switchover", "--any-site");

        Assert.Equal("70", (await Kvctl.RunAsync(sites.Primary.Seeds, "get", "stock", "--any-site")).Output.Trim());
        using var asking = new HttpRequestMessage(HttpMethod.Get, Url(sites.Primary, "keys/stock"));
        asking.Headers.Add("Kv-Any-Site", "true");
        Assert.Equal("70", await (await http.SendAsync(asking)).Content.ReadAsStringAsync());

        HttpResponseMessage retry = await AddAsync(http, sites.Standby, firstSent);
        Assert.Contains("\"first_sent\"", await retry.Content.ReadAsStringAsync());
        Assert.Equal("70", await sites.Reader.GetTextAsync("stock"));
        long now = long.Parse(retry.Headers.GetValues("Kv-Time").Single());
        Assert.Equal(HttpStatusCode.OK, (await AddAsync(http, sites.Standby, now)).StatusCode);
    }

    [Sweep]
    [Fact]
    public async Task SeedsOfUnrelatedClusters_AreAnErrorInEachClient_ButARunningClientStays()
    {
        await using Sites sites = await Sites.StartAsync(1, 2);
        await sites.Writer.PutAsync("site", "production");
        await sites.Standby.KillAsync(0);
        string[] seeds = sites.BothSeeds.Split(',');
        await using KvClient running = await KvClient.ConnectAsync(sites.Writer.Options with
        {
            Seeds = seeds,
            AnySite = false,
        });
        sites.Standby.Start(0);
        await sites.Standby.WaitReadyAsync();
        string python = $"""
            import kvstore
            try:
                kvstore.Client("{sites.BothSeeds}", timeout=60).get("site")
            except kvstore.InvalidRequestError as error:
                print(error)
            """;

        await WaitForErrorAsync(async () =>
        {
            await using var kv = new KvClient(running.Options);
            return $"{await Record.ExceptionAsync(() => kv.GetAsync("site").AsTask()) as KvInvalidRequestException}";
        });
        await WaitForErrorAsync(async () => (await Kvctl.RunAsync(seeds, "get", "site")).Error);
        await WaitForErrorAsync(async () => (await Kvctl.RunAsync(seeds, "cluster", "status")).Error);
        await WaitForErrorAsync(() => Examples.RunAsync("python", python, sites.Primary.Stores));
        Assert.Equal("production", await running.GetTextAsync("site"));
    }

    /// <summary>A seed that is slower than a second counts as unreachable, so an attempt may succeed.</summary>
    private static Task WaitForErrorAsync(Func<Task<string>> attempt) =>
        Wait.UntilAsync(async () => (await attempt()).Contains("unrelated clusters") ? null : "no error");

    private static Uri Url(TestCluster site, string route) => new($"http://{site.Stores[0].Addresses.Http}/v1/{route}");

    private static async Task<HttpResponseMessage> AddAsync(HttpClient http, TestCluster site, long firstSent)
    {
        using var add = new HttpRequestMessage(HttpMethod.Post, Url(site, "add/stock?by=-30"));
        add.Headers.Add("Idempotency-Key", $"order-{firstSent}");
        add.Headers.Add("Kv-First-Sent", $"{firstSent}");
        return await http.SendAsync(add);
    }
}
