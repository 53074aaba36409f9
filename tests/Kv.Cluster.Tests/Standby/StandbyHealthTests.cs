using System.Diagnostics;
using Kv.Cluster.Tests.Monitoring;

namespace Kv.Cluster.Tests.Standby;

/// <summary>What a standby does and reports when its primary goes back in history.</summary>
[Long]
public sealed class StandbyHealthTests
{
    [Fact]
    public async Task PrimaryFromAnOlderDirectory_HaltsTheStandby_ThoughItsRevisionsHaveRisenAgain()
    {
        await using Sites sites = await Sites.StartAsync(regions: 1);
        await sites.InitAsync();
        Process send = sites.StartSend();
        sites.StartApply();
        await sites.WaitReceivedAsync();
        await RestartPrimaryAsync(sites, "cp -a $0 $0.old");
        await sites.Writer.PutAsync("order", "paid");
        await sites.WaitReceivedAsync();
        await sites.WaitEqualAsync();
        (await Kvctl.RunAsync(sites.Standby.Seeds, "cluster", "check")).Succeeded();
        send.Kill();

        await RestartPrimaryAsync(sites, "rm -r $0 && mv $0.old $0");
        await Task.WhenAll(Enumerable.Range(0, 1_000).Select(i => sites.Writer.PutAsync($"later/{i}", "").AsTask()));
        await sites.StartSend().WaitForExitAsync();

        await RequireHaltedAsync(sites, "lost writes");
    }

    [Fact]
    public async Task UnsafeRecovery_WarnsOfTheStandby_WhichHalts()
    {
        await using Sites sites = await Sites.StartAsync(stores: 3, regions: 1);
        await sites.InitAsync();
        Process send = sites.StartSend();
        sites.StartApply();
        string[] left = [sites.Primary.Seeds[2]];
        IEnumerable<ulong> lost =
            (await sites.Writer.StoresAsync()).Where(store => store.ClientAddress != left[0]).Select(store => store.Id);
        await sites.Primary.KillAsync(2);
        await sites.Writer.PutAsync("order", "paid");
        await sites.WaitEqualAsync();
        await sites.Primary.KillAsync(0);
        await sites.Primary.KillAsync(1);
        sites.Primary.Start(2);

        string[] recover = ["unsafe", "recover", "--failed-stores", string.Join(',', lost)];
        await Wait.UntilAsync(async () => await Kvctl.RunAsync(left, [.. recover, "--dry-run"]) is var plan
            && plan.Error.Contains("standby") ? null : plan.Error);
        (await Kvctl.RunAsync(left, [.. recover, "--yes"])).Succeeded();
        await send.WaitForExitAsync();

        await RequireHaltedAsync(sites, "unsafe recovery");
    }

    private static async Task RestartPrimaryAsync(Sites sites, string meanwhile)
    {
        await sites.Primary.KillAsync(0);
        await Tools.RunAsync("bash", "-c", meanwhile, sites.Primary.Stores[0].DataFolder);
        sites.Primary.Start(0);
    }

    private static async Task RequireHaltedAsync(Sites sites, string reason)
    {
        (await sites.RunAsync("status", "--lag-max", "1h")).FailedWith(7, reason);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        await Wait.UntilAsync(async () =>
            (await http.GetStringAsync($"http://{sites.Standby.Stores[0].Addresses.Http}/metrics"))
                .Contains("\nkv_placement_standby_problem 1") ? null : "no metric");
        await Wait.UntilAsync(async () => await Kvctl.RunAsync(sites.Standby.Seeds, "cluster", "check") is var check
            && check.ExitCode == 7 && check.Output.Contains(reason) ? null : check.Output);
        (await sites.RunAsync("promote", "--primary", sites.PrimarySeeds, "--yes")).FailedWith(1, reason);
        (await sites.RunAsync("promote", "--yes")).Succeeded();
        Assert.Equal("paid", await sites.Reader.GetTextAsync("order"));
    }
}
