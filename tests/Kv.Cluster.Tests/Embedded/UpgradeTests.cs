using System.Text.Json;
using Kv.Cluster.Tests.Releases;
using Kv.Embedded;
using Kv.Os;
using Kv.Protocol;

namespace Kv.Cluster.Tests.Embedded;

/// <summary>The stores of the last release stand in for those of an older package.</summary>
[Long]
public sealed class UpgradeTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task NewerPackage_CanBeRolledBack_UntilTheApplicationFinalizesIt()
    {
        using var folder = new TemporaryFolder();
        using var claim = PortClaim.Take();
        int port = claim.Address.Port;
        string[] seeds = [$"127.0.0.1:{port}"];
        string settings = Application.Member(port, port);
        await PutWithTheOldStoreAsync("before");

        await using (var upgraded = new Application(folder.Path, "Production", settings))
        {
            await upgraded.Client.PutAsync("held", "1", cancellationToken: Token);
            await upgraded.WaitReadyAsync();
            await Wait.UntilAsync(async () =>
                (await Kvctl.RunAsync(seeds, "upgrade", "finalize")).Error is var error
                && error.Contains("not all stores", StringComparison.Ordinal) ? error : null);
            (await Kvctl.RunAsync(seeds, "upgrade", "finalize")).FailedWith(1, "KvStore:FinalizeVersion");
            (await Kvctl.RunAsync(seeds, "store", "label", "1", $"{ProtocolVersion.HoldLabel}=")).Succeeded();
            Assert.True((await StatusAsync()).GetProperty("held").GetBoolean());
        }

        await PutWithTheOldStoreAsync("rolled back");
        await using var final = new Application(
            folder.Path, "Production", $"{settings} KvStore:FinalizeVersion={InstancePlan.Release}");
        await final.StartAsync();
        await Wait.UntilAsync(async () => (await StatusAsync()).GetProperty("finalized").GetBoolean() ? null : "held");
        Assert.Equal(3, await Kv.Client.KvClientExtensions.ScanPrefixAsync(final.Client, "", Token).CountAsync(Token));

        async Task<JsonElement> StatusAsync() => JsonElement.Parse(
            (await Kvctl.RunAsync(seeds, "upgrade", "status", "-o", "json", "--timeout", "2m")).Succeeded().Output);

        async Task PutWithTheOldStoreAsync(string key)
        {
            using System.Diagnostics.Process old = TestScope.Start(new(
                Release.KvServer,
                [
                    "--data", folder[$"kv{port}"], "--listen-client", seeds[0], "--listen-peer",
                    $"127.0.0.1:{port + 1}", "--listen-http", $"127.0.0.1:{port + 2}", "--log-level", "error",
                ]));
            (await Kvctl.RunAsync(seeds, "put", key, "1", "--timeout", "1m")).Succeeded();
            Assert.True(UnixSignal.Send(old.Id, 15));
            await old.WaitForExitAsync(Token);
        }
    }
}
