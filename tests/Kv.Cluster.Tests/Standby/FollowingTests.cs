using System.Diagnostics;
using System.Net;
using Kv.Client;
using Kv.Cluster.Tests.Foreign;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Kv.Cluster.Tests.Standby;

/// <summary>Clients that have the seeds of both sites (Site law).</summary>
public sealed class FollowingTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    [Fact]
    public async Task Switchover_MovesCallsWatchesAndRegistrations_AndEndsLocks()
    {
        await using Sites sites = await Sites.StartAsync();
        await sites.FollowAsync();
        await using KvClient kv = await KvClient.ConnectAsync(
            new KvClientOptions { Seeds = sites.BothSeeds.Split(','), OperationTimeout = Hour });
        await using ServiceProvider leftBehind = Application(sites.PrimarySeeds);
        await using KvMirror mirror = await kv.MirrorAsync("order/");
        await using KvRegistration registration = await kv.RegisterAsync("svc", "127.0.0.1:1", Hour);
        KvLock held = await kv.LockAsync("leader", Hour);
        await kv.PutAsync("order/1", "1");
        Assert.Equal(HealthStatus.Healthy, (await HealthOfAsync(leftBehind)).Status);
        Assert.Equal([HttpStatusCode.OK, HttpStatusCode.ServiceUnavailable], await ProbeAsync(sites));

        int runs = 0;
        await kv.TransactAsync(async transaction =>
        {
            string? value = await transaction.GetTextAsync("order/1");
            if (++runs == 1)
            {
                (await sites.RunAsync("promote", "--primary", sites.PrimarySeeds, "--yes")).Succeeded();
                await sites.Reader.PutAsync("order/1", "2");
            }

            transaction.Put("order/2", $"after {value}");
        });

        Assert.Equal("after 2", await sites.Reader.GetTextAsync("order/2"));
        await mirror.SyncAsync();
        Assert.Equal(["2", "after 2"], mirror.Rows.Values.Select(row => row.ValueText).Order());
        Assert.Contains("another site", held.LostReason);
        await held.DisposeAsync();
        await (await sites.Reader.LockAsync("leader")).DisposeAsync();
        await Wait.UntilAsync(() => registration.IsRegistered);
        Assert.Equal([HttpStatusCode.ServiceUnavailable, HttpStatusCode.OK], await ProbeAsync(sites));

        // A client that asks for any site reads on.
        Assert.Equal("1", await sites.Writer.GetTextAsync("order/1"));
        await Assert.ThrowsAsync<KvReadOnlyException>(() => sites.Writer.PutAsync("order/1", "3").AsTask());
        HealthReportEntry health = await HealthOfAsync(leftBehind);
        Assert.Equal(HealthStatus.Unhealthy, health.Status);
        Assert.Contains("switchover", health.Description);
        KvctlResult check = await Kvctl.RunAsync(sites.Primary.Seeds, "cluster", "check", "-o", "json");
        Assert.Equal(7, check.ExitCode);
        Assert.Contains("former-primary", check.Output);
    }

    [Long]
    [Fact]
    public async Task SeedsOfBothSites_ReachThePrimaryOrFail_AndThoseOfTheStandbyReadItAsAnySite()
    {
        await using Sites sites = await Sites.StartAsync();
        await sites.Writer.PutAsync("stock", "100");
        await sites.FollowAsync("--delay", "1h");
        await sites.Writer.PutAsync("stock", "40");
        string[] both = sites.BothSeeds.Split(',');
        string python = $$"""
            import kvstore
            def read(seeds, any_site=False):
                try:
                    return kvstore.Client(seeds, timeout=2, any_site=any_site).get("stock").decode()
                except kvstore.UnavailableError as error:
                    return "is a standby" in str(error)
            print({read("{{sites.BothSeeds}}") for _ in range(6)}, read("{{both[0]}}", any_site=True))
            """;
        await sites.Reader.PutAsync("stock", "100");
        await using KvClient running = await KvClient.ConnectAsync(
            new KvClientOptions { Seeds = both, OperationTimeout = TimeSpan.FromSeconds(5) });

        Assert.Equal("40", await running.GetTextAsync("stock"));
        Assert.Equal("40", (await Kvctl.RunAsync(both, "get", "stock")).Succeeded().Output.Trim());
        Assert.Contains("\"standby\": false", (await Kvctl.RunAsync(both, "cluster", "status", "-o", "json")).Output);
        Assert.Equal("{'40'} 100", (await Examples.RunAsync("python", python, sites.Primary.Stores)).Trim());

        await sites.Primary.KillAsync(0);

        await Assert.ThrowsAnyAsync<KvException>(() => running.GetAsync("stock").AsTask());
        foreach (string[] words in (string[][])[["get", "stock"], ["user", "add", "ann"], ["cluster", "check"]])
        {
            Assert.Contains(
                "no site is known to be the primary",
                (await KvctlProcess.RunAsync(both, [.. words, "--timeout", "3s"])).Error);
        }

        Assert.Equal("{True} 100", (await Examples.RunAsync("python", python, sites.Primary.Stores)).Trim());
        Assert.Equal("100", (await Kvctl.RunAsync(sites.Standby.Seeds, "get", "stock", "--any-site")).Output.Trim());
    }

    [Long]
    [Fact]
    public async Task SeedsOfTheStandbyUnderOtherNames_ReadItAsAnySite_WhileOneIsDown()
    {
        await using Sites sites = await Sites.ConnectAsync(
            await TestCluster.StartAsync(1, 2), await TestCluster.StartAsync(3, 2));
        await sites.Writer.PutAsync("stock", "100");
        await sites.FollowAsync();
        await sites.WaitEqualAsync();
        string[] seeds = [.. sites.Standby.Seeds.Select(seed => seed.Replace("127.0.0.1", "localhost"))];
        Assert.NotEqual(sites.Standby.Seeds, seeds);
        await sites.Standby.KillAsync(0);
        string python = $"""
            import kvstore
            print(kvstore.Client("{string.Join(',', seeds)}", timeout=20, any_site=True).get("stock").decode())
            """;

        await using KvClient kv = await KvClient.ConnectAsync(
            new KvClientOptions { Seeds = seeds, OperationTimeout = TimeSpan.FromSeconds(20), AnySite = true });

        Assert.Equal("100", await kv.GetTextAsync("stock"));
        Assert.Equal("100", (await Kvctl.RunAsync(seeds, "get", "stock", "--any-site")).Succeeded().Output.Trim());
        Assert.Equal("100", (await Examples.RunAsync("python", python, sites.Primary.Stores)).Trim());
    }

    [Long]
    [Fact]
    public async Task EmergencyPromotion_IsFollowed_DemotesTheReturningPrimary_AndItsLostWritesAreSaved()
    {
        await using Sites sites = await Sites.StartAsync();
        using var folder = new TemporaryFolder();
        await sites.Writer.BatchAsync(new WriteBatch().Put("kept", "1").Put("deleted", "1").Put("deleted later", "1"));
        Process send = await sites.FollowAsync();
        await using KvClient kv = await KvClient.ConnectAsync(sites.BothSeeds);
        send.Kill();
        await send.WaitForExitAsync();
        await kv.BatchAsync(new WriteBatch().Put("lost", "2").Put("both", "2").Delete("deleted"));
        await sites.Primary.KillAsync(0);

        (await sites.RunAsync("promote", "--yes")).Succeeded();
        await kv.BatchAsync(new WriteBatch().Put("both", "3").Put("new", "3").Delete("deleted later"));
        sites.Primary.Start(0);
        await sites.Primary.WaitReadyAsync();

        // Both sites accept writes now.
        await using KvClient late = await KvClient.ConnectAsync($"{sites.PrimarySeeds},{sites.Standby.Seeds[0]}");
        Assert.Equal("33", await kv.GetTextAsync("both") + await late.GetTextAsync("both"));
        await KvctlProcess.WaitAsync(sites.StartSend());
        await Assert.ThrowsAsync<KvReadOnlyException>(() => sites.Writer.PutAsync("stray", "").AsTask());

        string[] back =
        [
            "standby", "init", "--primary", sites.Standby.Seeds[0], "--replace", "--save-lost", folder["lost"],
            "-o", "json",
        ];
        KvctlResult dryRun = (await KvctlProcess.RunAsync(sites.Primary.Seeds, [.. back, "--dry-run"])).Succeeded();
        Assert.Contains("3 keys (conflicts: 1, unjudged: 0)", dryRun.Error);
        Assert.Null(await sites.Writer.GetAsync(Recovery.Standby.StandbyKeys.Role));
        Assert.Empty(Directory.GetFiles(folder.Path));
        KvctlResult init = await KvctlProcess.RunAsync(sites.Primary.Seeds, [.. back, "--yes"]);
        Assert.Contains("\"lost_writes\": 3", init.Succeeded().Output);
        Assert.StartsWith("{\"key\":\"both\",\"value\":\"2\",", File.ReadAllText(folder["lost.conflicts"]));
        (await Kvctl.RunAsync(sites.Standby.Seeds, "import", folder["lost"])).Succeeded();
        Assert.Equal(["both=3", "kept=1", "lost=2", "mark=", "new=3"], await Sites.RowsAsync(kv.ScanAsync()));
    }

    [Long]
    [Theory]
    [InlineData("--yes", true)]
    [InlineData("--detach", false)]
    [InlineData("--primary-lost", true)]
    public async Task PromotionBesideARunningPrimary_DemotesItWithoutSend_UnlessItDetaches(string option, bool moves)
    {
        await using Sites sites = await Sites.StartAsync();
        Process send = await sites.FollowAsync();
        send.Kill();
        await using KvClient kv = await KvClient.ConnectAsync(sites.BothSeeds);

        (await sites.RunAsync([.. new[] { "promote", "--yes", option }.Distinct()])).Succeeded();

        Assert.Equal(!moves, (await Kvctl.RunAsync(sites.Primary.Seeds, "put", "site", "old")).ExitCode == 0);
        await KvctlProcess.WaitAsync(sites.StartSend());
        Assert.Equal(!moves, (await Kvctl.RunAsync(sites.Primary.Seeds, "put", "site", "old")).ExitCode == 0);
        await sites.Reader.PutAsync("site", "new");
        await Wait.UntilAsync(async () => await kv.GetTextAsync("site") == (moves ? "new" : "old") ? null : "stays");
        KvctlResult fresh = await Kvctl.RunAsync(sites.BothSeeds.Split(','), "get", "site", "--timeout", "3s");
        Assert.Equal(moves ? "new" : "old", fresh.Succeeded().Output.Trim());
    }

    [Long]
    [Fact]
    public async Task DetachedCopy_IsNoPrimary_UntilItIsPutInCharge()
    {
        await using Sites sites = await Sites.StartAsync();
        await sites.FollowAsync();
        string[] both = sites.BothSeeds.Split(',');
        await using KvClient kv = await KvClient.ConnectAsync(
            new KvClientOptions { Seeds = both, OperationTimeout = TimeSpan.FromSeconds(5) });
        await kv.PutAsync("site", "old");
        (await sites.RunAsync("promote", "--detach", "--yes")).Succeeded();
        await sites.Reader.PutAsync("site", "copy");
        Assert.Equal([HttpStatusCode.OK, HttpStatusCode.ServiceUnavailable], await ProbeAsync(sites));
        string[] check = ["cluster", "check", "-o", "json"];
        Assert.Contains("detached-copy", (await Kvctl.RunAsync(sites.Standby.Seeds, check)).Output);
        Assert.DoesNotContain("detached-copy", (await Kvctl.RunAsync(sites.Primary.Seeds, check)).Output);
        Assert.Contains("detached", (await sites.RunAsync("demote", "--primary", sites.PrimarySeeds)).Error);

        await sites.Primary.KillAsync(0);

        KvException outage = await Assert.ThrowsAnyAsync<KvException>(() => kv.GetAsync("site").AsTask());
        Assert.DoesNotContain("replaced", outage.Message);
        Assert.Contains("detached", (await Kvctl.RunAsync(both, "get", "site", "--timeout", "5s")).Error);
        string python = $"""
            import kvstore
            try:
                kvstore.Client("{sites.BothSeeds}", timeout=5).get("site")
            except kvstore.UnavailableError as error:
                print("detached" in str(error), kvstore.Client("{sites.BothSeeds}", any_site=True).get("site"))
            """;
        Assert.Equal("True b'copy'", (await Examples.RunAsync("python", python, sites.Standby.Stores)).Trim());
        await using var oneSite = new KvClient(new KvClientOptions { Seeds = both, AnySite = true });
        Assert.Equal("copy", await oneSite.GetTextAsync("site"));

        (await sites.RunAsync("promote", "--primary-lost", "--yes")).Succeeded();
        sites.Primary.Start(0);
        await sites.Primary.WaitReadyAsync();
        string[] swapped = ["standby", "demote", "--primary", sites.Standby.Seeds[0]];
        Assert.Contains("--seeds names the new primary", (await Kvctl.RunAsync(sites.Primary.Seeds, swapped)).Error);
        await KvctlProcess.WaitAsync(sites.StartSend());
        await Assert.ThrowsAsync<KvReadOnlyException>(() => sites.Writer.PutAsync("stray", "").AsTask());
        (await sites.RunAsync("demote", "--primary", sites.PrimarySeeds)).Succeeded();

        Assert.Equal([HttpStatusCode.ServiceUnavailable, HttpStatusCode.OK], await ProbeAsync(sites));
        await Wait.UntilAsync(async () => await kv.GetTextAsync("site") == "copy" ? null : "stays");
    }

    [Long]
    [Fact]
    public async Task TokenOfOneSite_WorksInAnyOrderOfTheSeeds()
    {
        await using Sites sites = await Sites.StartAsync();
        using var folder = new TemporaryFolder();
        await sites.Writer.PutAsync("site", "primary");
        foreach (TestCluster site in new[] { sites.Primary, sites.Standby })
        {
            string file = folder[site == sites.Primary ? "a" : "b"];
            KvctlResult added = await Kvctl.RunAsync(site.Seeds, "user", "add", "ann", "--role", "admin");
            await File.WriteAllTextAsync(file, added.Succeeded().Output);
            (await Kvctl.RunAsync(site.Seeds, "access", "mode", "on", "--token-file", file)).Succeeded();
        }

        string[] seeds = [.. sites.Standby.Seeds, .. sites.Primary.Seeds];
        string python = $$"""
            import kvstore
            token = open(r"{{folder["a"]}}").read()
            print({kvstore.Client("{{string.Join(',', seeds)}}", token=token).get("site") for _ in range(8)})
            """;

        KvctlResult read = await Kvctl.RunAsync(seeds, "get", "site", "--token-file", folder["a"]);

        Assert.Equal("primary", read.Succeeded().Output.Trim());
        for (int i = 0; i < 60; i++)
        {
            await using var kv = new KvClient(new KvClientOptions { Seeds = seeds, TokenFile = folder["a"] });
            Assert.Equal("primary", await kv.GetTextAsync("site"));
        }

        Assert.Equal("{b'primary'}", (await Examples.RunAsync("python", python, sites.Primary.Stores)).Trim());
    }

    internal static ServiceProvider Application(string seeds) =>
        new ServiceCollection().AddLogging().AddKvClient(options => options.Seeds = [seeds]).BuildServiceProvider();

    internal static async Task<HealthReportEntry> HealthOfAsync(ServiceProvider application) =>
        (await application.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries["kv"];

    private static async Task<HttpStatusCode[]> ProbeAsync(Sites sites)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        return await Task.WhenAll(new[] { sites.Primary, sites.Standby }.Select(async site =>
        {
            (await http.GetAsync($"http://{site.Stores[0].Addresses.Http}/readyz")).EnsureSuccessStatusCode();
            return (await http.GetAsync($"http://{site.Stores[0].Addresses.Http}/primaryz")).StatusCode;
        }));
    }
}
