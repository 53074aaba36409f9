using System.Diagnostics;
using Kv.Base;
using Kv.Client;
using Kv.Cluster.Tests.Backups;
using Kv.Cluster.Tests.Releases;
using Kv.Ctl.Playground;

namespace Kv.Cluster.Tests.Standby;

/// <summary>What a pair of sites knows of each other: grants, users, limits, versions and backups.</summary>
[Long]
public sealed class PairTests
{
    [Fact]
    public async Task Grant_LetsThePairDemoteItsPrimary_AndTheRoleBackupAloneGainsNothing()
    {
        await using Sites sites = await Sites.StartAsync();
        using var folder = new TemporaryFolder();
        await CloseAsync(sites.Primary, folder, "a", "backup", "monitor");
        string[] asBackup = ["--primary", sites.PrimarySeeds, "--primary-token-file", folder["a-backup"]];
        string[] asAdmin = ["--primary", sites.PrimarySeeds, "--primary-token-file", folder["a-admin"]];
        (await sites.RunAsync(["init", .. asBackup])).FailedWith(1, "access control", "--allow-open");
        await CloseAsync(sites.Standby, folder, "b", "backup");
        string[] own = ["--token-file", folder["b-admin"]];
        async Task<string> StatusAsync() => (await sites.RunAsync(["status", "-o", "json", .. own])).Output;

        (await sites.RunAsync(["init", .. asBackup, .. own])).Succeeded();
        sites.Start(sites.Standby.Seeds, ["send", .. asBackup, .. own]);
        sites.StartApply(own);
        await Wait.UntilAsync(async () => await StatusAsync() is var status
            && status.Contains("\"following\"") && status.Contains("credentials here: monitor\"") ? null : status);
        Assert.Contains("no grant", await StatusAsync());
        (await sites.RunAsync(["promote", .. asBackup, .. own, "--yes"])).FailedWith(1, "no takeover grant");
        (await sites.RunAsync(["promote", .. own, "--yes"])).FailedWith(1, "still responds", "no takeover grant");
        (await sites.RunAsync(["grant", .. asBackup, .. own])).FailedWith(1, "access denied");

        (await sites.RunAsync(["grant", .. asAdmin, .. own])).Succeeded();

        Assert.DoesNotContain("no grant", await StatusAsync());
        string[] readOnly = ["cluster", "read-only", "on", "--token-file", folder["a-backup"]];
        (await Kvctl.RunAsync(sites.Primary.Seeds, readOnly)).FailedWith(1, "access denied");
        Assert.DoesNotContain(
            "kv_",
            (await Kvctl.RunAsync(sites.Standby.Seeds, "scan", "--any-site", "--token-file", folder["b-backup"]))
                .Succeeded().Output);
        (await sites.RunAsync(["promote", .. asBackup, .. own, "--yes"])).Succeeded();
        (await Kvctl.RunAsync(sites.Primary.Seeds, "put", "a", "1", "--token-file", folder["a-admin"]))
            .FailedWith(1, "switchover");
    }

    [Fact]
    public async Task Failover_BesideAPrimaryThatOnlySendCanUse_NeedsSend_WhichDemotesIt()
    {
        await using Sites sites = await Sites.StartAsync();
        using var folder = new TemporaryFolder();
        await CloseAsync(sites.Primary, folder, "a");
        KvctlResult user = await Kvctl.RunAsync(
            sites.Primary.Seeds, "user", "add", "send", "--role", "backup", "--role", "monitor", "--token-file",
            folder["a-admin"]);
        await File.WriteAllTextAsync(folder["a-send"], user.Succeeded().Output);
        string[] primary = ["--primary", sites.PrimarySeeds, "--primary-token-file"];
        string[] put = ["put", "a", "1", "--token-file", folder["a-admin"]];
        (await sites.RunAsync(["init", .. primary, folder["a-admin"], "--allow-open"])).Succeeded();
        Process send = sites.Start(sites.Standby.Seeds, ["send", .. primary, folder["a-send"]]);
        sites.StartApply();
        await Wait.UntilAsync(async () =>
            (await sites.StatusAsync()).GetProperty("state").GetString() is "following" ? null : "copying");
        send.Kill();
        await send.WaitForExitAsync();

        (await KvctlProcess.RunAsync(sites.Standby.Seeds, "standby", "promote", "--yes"))
            .FailedWith(1, "still responds", "does not run", "--primary-lost");
        (await Kvctl.RunAsync(sites.Primary.Seeds, put)).Succeeded();
        sites.Start(sites.Standby.Seeds, ["send", .. primary, folder["a-send"]]);
        (await sites.RunAsync("promote", "--yes")).Succeeded();

        (await Kvctl.RunAsync(sites.Primary.Seeds, put)).FailedWith(1, "failover");
    }

    [Fact]
    public async Task Apply_ObeysTheLimitsOfAWrite()
    {
        string[] limits = ["limits.batchCountMax=7", "limits.valueBytesMax=2048", "limits.batchBytesMax=20000"];
        await using Sites few = await Sites.StartAsync(1, 2, ["--set", limits[0]]);
        await using Sites small = await Sites.StartAsync(1, 2, ["--set", limits[1], "--set", limits[2]]);
        foreach (Sites sites in (Sites[])[few, small])
        {
            await Task.WhenAll(
                Enumerable.Range(0, 200).Select(i => sites.Writer.PutAsync($"row/{i}", $"{i,1000}").AsTask()));
            await sites.FollowAsync();
            await sites.WaitEqualAsync();
        }

        await using Sites tooFew = await Sites.StartAsync(1, 2, "--set", "limits.batchCountMax=6");
        (await tooFew.RunAsync("init", "--primary", tooFew.PrimarySeeds)).FailedWith(1, "limits.batchCountMax=7");
    }

    [Fact]
    public async Task RestoreAt_TakesThePointOfTheSiteThatServed_AndNotALaterOneOfTheFormerPrimary()
    {
        await using Sites sites = await Sites.StartAsync();
        using var folder = new TemporaryFolder();
        await sites.Writer.PutAsync("price", "january");
        (await Kvctl.RunAsync(sites.Primary.Seeds, "backup", folder["points/a1"])).Succeeded();
        await sites.FollowAsync();
        (await sites.RunAsync("promote", "--primary", sites.PrimarySeeds, "--yes")).Succeeded();
        string january = $"{DateTimeOffset.UtcNow:yyyy-MM-ddTHH:mm:ss.fffZ}";
        await Task.Delay(TimeSpan.FromSeconds(1.1));
        await sites.Reader.PutAsync("price", "june");
        (await Kvctl.RunAsync(sites.Standby.Seeds, "backup", folder["points/b1"])).Succeeded();
        (await Kvctl.RunAsync(sites.Primary.Seeds, "backup", folder["rejected"])).FailedWith(1, "--any-site");
        KvctlResult stale = await Kvctl.RunAsync(sites.Primary.Seeds, "backup", folder["points/a2"], "--any-site");
        Assert.Contains("former primary", stale.Succeeded().Error);

        foreach ((string time, string price) in ((string, string)[])[(january, "january"), ("latest", "june")])
        {
            (await Kvctl.RunAsync(
                sites.Standby.Seeds, "restore", folder["points"], "--at", time, "--prefix", "price", "--replace",
                "--yes")).Succeeded();
            Assert.Equal(price, await sites.Reader.GetTextAsync("price"));
        }

        KvctlResult first = await Kvctl.RunAsync(
            sites.Standby.Seeds, "restore", folder["points/a1"], "--missing", "--dry-run");
        Assert.Contains($"the newest beside it is {folder["points/b1"]}", first.Succeeded().Error);
        (await Kvctl.RunAsync(
                sites.Standby.Seeds, "restore", folder["points"], "--at", "2020-01-01T00:00Z", "--missing"))
            .FailedWith(1, $"of cluster {new ClusterId(BackupLab.Open(folder["points/a1"]).Manifest.ClusterId)}");
    }

    /// <summary>The steps of docs/operate/upgrade.md: the services first, and then the clusters.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task PairOfTheLastRelease_IsUpgradedInEitherOrder_AndItsSwitchoverIsFollowed(bool isPrimaryFirst)
    {
        string old = Release.KvCtl;
        await using Sites sites = await Sites.ConnectAsync(await StartOldAsync(), await StartOldAsync());
        IReadOnlyList<string> seeds = sites.Standby.Seeds;
        string[] primary = ["--primary", sites.PrimarySeeds];
        (await KvctlProcess.RunAsync(old, seeds, [], ["standby", "init", .. primary])).Succeeded();
        Process[] oldServices =
        [
            sites.StartWith(old, seeds, ["send", .. primary, "--pause-percent", "20"]),
            sites.StartWith(old, seeds, "apply"),
        ];
        await sites.WaitReceivedAsync();
        await sites.WaitEqualAsync();
        await using KvClient kv = await KvClient.ConnectAsync($"{sites.PrimarySeeds},{seeds[0]}");

        Process[] services = [sites.StartSend(), sites.StartApply()];
        await Task.WhenAll(oldServices.Select(KvctlProcess.WaitAsync));
        (await KvctlProcess.RunAsync(old, seeds, [], ["get", "mark"])).FailedWith(1, "standby");
        (await Kvctl.RunAsync(seeds, "get", "mark")).FailedWith(1, "standby");
        using LocalCluster first = await UpgradeAsync(isPrimaryFirst ? sites.Primary : sites.Standby);
        await kv.AppendAsync("steps", "1");
        await sites.WaitEqualAsync();
        using LocalCluster second = await UpgradeAsync(isPrimaryFirst ? sites.Standby : sites.Primary);
        await kv.AppendAsync("steps", "2");
        await sites.WaitEqualAsync();

        Assert.DoesNotContain(services, service => service.HasExited);
        (await KvctlProcess.RunAsync(old, seeds, [], ["get", "mark"])).FailedWith(1, "standby");
        (await sites.RunAsync(["promote", .. primary, "--yes"])).Succeeded();
        await kv.AppendAsync("steps", "3");
        Assert.Equal("123", (await KvctlProcess.RunAsync(old, seeds, [], ["get", "steps"])).Output.Trim());
        await first.KillAndKeepLogsAsync();
        await second.KillAndKeepLogsAsync();
    }

    /// <summary>Each role gets a user of its name, with its token in the file SITE-ROLE. So does admin.</summary>
    private static async Task CloseAsync(TestCluster site, TemporaryFolder folder, string name, params string[] roles)
    {
        foreach (string role in roles.Append("admin"))
        {
            KvctlResult user = await Kvctl.RunAsync(site.Seeds, "user", "add", role, "--role", role);
            await File.WriteAllTextAsync(folder[$"{name}-{role}"], user.Succeeded().Output);
        }

        (await Kvctl.RunAsync(site.Seeds, "access", "mode", "on", "--token-file", folder[$"{name}-admin"])).Succeeded();
    }

    private static async Task<TestCluster> StartOldAsync()
    {
        TestCluster cluster = TestCluster.PrepareWith(Release.KvServer, 1, []);
        await cluster.FoundAsync(regions: 2);
        return cluster;
    }

    private static async Task<LocalCluster> UpgradeAsync(TestCluster old)
    {
        await old.KillAsync(0);
        LocalCluster upgraded = LocalCluster.Open(old.Cluster.Folder, 1, Programs.KvServer, []).OwnedByTest();
        upgraded.Start();
        await Wait.UntilAsync(async () => (await Kvctl.RunAsync(old.Seeds, "cluster", "status", "-o", "json")).Output
            .Contains($"\"protocol_version\": {Protocol.ProtocolVersion.Newest}") ? null : "not finalized");
        return upgraded;
    }
}
