using System.Diagnostics;
using Kv.Client;
using Kv.Cluster.Tests.Releases;
using Kv.Ctl.Playground;
using Kv.Protocol;
using Kv.Protocol.Watching;
using Kv.Recovery.Standby;

namespace Kv.Cluster.Tests.Standby;

/// <summary>Standbys that 0.5.0 has set up.</summary>
public sealed class StandbyUpgradeTests(ITestOutputHelper output)
{
    private static string OldKvctl => Release.Program("0.5.0", "kvctl");

    [Long]
    [Theory]
    [InlineData(true, true)]
    [InlineData(false, false)]
    public async Task PairWithWaitingSteps_IsUpgradedWhileItFollows(bool isPrimaryFirst, bool keepsOldKvctl)
    {
        await using Sites sites = await Sites.ConnectAsync(await StartOldAsync(), await StartOldAsync());
        IReadOnlyList<string> seeds = sites.Standby.Seeds;
        string[] primary = ["--primary", sites.PrimarySeeds];
        (await sites.RunAsync(["init", .. primary])).FailedWith(1, "--allow-open");
        (await KvctlProcess.RunAsync(OldKvctl, seeds, [], ["standby", "init", .. primary, "--allow-open"])).Succeeded();
        Process send = sites.StartWith(OldKvctl, seeds, ["send", .. primary, "--pause-percent", "20"]);
        Process apply = sites.StartWith(OldKvctl, seeds, "apply", "--delay", "6h");
        await WriteAsync(sites);

        using LocalCluster first = await UpgradeAsync(isPrimaryFirst ? sites.Primary : sites.Standby);
        await WriteAsync(sites);
        using LocalCluster second = await UpgradeAsync(isPrimaryFirst ? sites.Standby : sites.Primary);
        await WriteAsync(sites);

        Assert.False(send.HasExited || apply.HasExited);
        (await KvctlProcess.RunAsync(OldKvctl, seeds, [], ["standby", "status", "--lag-max", "5m"])).Succeeded();
        if (!keepsOldKvctl)
        {
            sites.StartApply();
            await apply.WaitForExitAsync();
            await WriteAsync(sites);
            sites.StartSend();
            await Wait.UntilAsync(async () =>
                (await Kvctl.RunAsync(seeds, "delete", "none")).Error.Contains("read-only") ? null : "writable");
            await WriteAsync(sites);
        }

        string kvctl = keepsOldKvctl ? OldKvctl : Programs.KvCtl;
        (await KvctlProcess.RunAsync(kvctl, seeds, [], ["standby", "promote", .. primary, "--yes"])).Succeeded();
        Assert.Equal(await Sites.RowsAsync(sites.Writer.ScanAsync()), await Sites.RowsAsync(sites.Reader.ScanAsync()));
        (await Kvctl.RunAsync(seeds, "put", "after", "the switchover")).Succeeded();
        await first.KillAndKeepLogsAsync();
        await second.KillAndKeepLogsAsync();
    }

    [Soak]
    [Fact]
    public async Task ManyWaitingSteps_ArePromotedFiveTimesAsFastAsBy050()
    {
        int steps = TestVariables.Number("KV_TEST_STEPS", 20_000);
        await using TestCluster old = await StartOldAsync();
        await using TestCluster current = await TestCluster.StartAsync(stores: 1, regions: 2);

        (TimeSpan before, List<string> expected) = await PromoteAsync(OldKvctl, old, steps);
        (TimeSpan now, List<string> rows) = await PromoteAsync(Programs.KvCtl, current, steps);

        output.WriteLine($"{steps} steps: {now.TotalSeconds:0.0} s, and {before.TotalSeconds:0.0} s with 0.5.0");
        Assert.Equal(expected, rows);
        Assert.InRange(before / now, 5, double.MaxValue);
    }

    /// <summary>Each step has five new keys and one that all steps write, with 99 bytes each.</summary>
    private static async Task<(TimeSpan, List<string>)> PromoteAsync(string kvctl, TestCluster cluster, int steps)
    {
        await using KvClient client = await cluster.ConnectAsync();
        DateTimeOffset start = DateTimeOffset.UtcNow.AddSeconds(-steps);
        await Parallel.ForAsync(1, steps + 1, new ParallelOptions { MaxDegreeOfParallelism = 64 }, async (step, _) =>
        {
            byte[] value = System.Text.Encoding.UTF8.GetBytes($"{step,99}");
            IEnumerable<string> keys = Enumerable.Range(0, 5).Select(i => $"order/{step}/{i}").Append("total");
            byte[] chunk = [0, .. new StepBlock(null, [.. keys.Select(key => StandbyKeys.Row(key, value))]).Encode()];
            var header = new StepHeader(start.AddSeconds(step), ChunkCount: 1, IsWhole: true);
            await client.PutAsync(StandbyKeys.Chunk("id", step, 0), chunk, CancellationToken.None);
            await client.PutAsync(StandbyKeys.Header("id", step), StandbyRecords.Write(header), CancellationToken.None);
        });
        string cursor = new KvCursor(1, RevisionMap.Zero).ToString();
        var sent = new SentSteps { Number = steps, CurrentAt = start, WholeAt = start, Cursor = cursor };
        await client.PutAsync(StandbyKeys.Sent, StandbyRecords.Write(sent));
        await client.PutAsync(StandbyKeys.Role, StandbyRecords.Write(new StandbyRole(1, "id", 1, 0)));

        var watch = Stopwatch.StartNew();
        (await KvctlProcess.RunAsync(kvctl, cluster.Seeds, [], ["standby", "promote", "--yes"])).Succeeded();
        return (watch.Elapsed, await Sites.RowsAsync(client.ScanAsync()));
    }

    private static async Task WriteAsync(Sites sites)
    {
        await sites.Writer.PutAsync($"order/{Guid.NewGuid()}", "paid");
        await sites.WaitReceivedAsync();
    }

    private static async Task<TestCluster> StartOldAsync()
    {
        TestCluster cluster = TestCluster.PrepareWith(Release.Program("0.5.0", "kvserver"), 1, []);
        await cluster.FoundAsync(regions: 2);
        return cluster;
    }

    internal static async Task<LocalCluster> UpgradeAsync(TestCluster old)
    {
        await old.KillAsync(0);
        LocalCluster upgraded =
            LocalCluster.Open(Path.GetDirectoryName(old.Stores[0].DataFolder)!, 1, Programs.KvServer, []).OwnedByTest();
        upgraded.Start();
        await Wait.UntilAsync(async () => (await Kvctl.RunAsync(old.Seeds, "cluster", "status", "-o", "json")).Output
            .Contains($"\"protocol_version\": {ProtocolVersion.Newest}") ? null : "not finalized");
        return upgraded;
    }
}
