using System.Diagnostics;
using System.Text;
using Kv.Client;
using Kv.Ctl.Transfer;
using Kv.Os;
using Kv.Recovery.Data;
using Kv.Recovery.Standby;

namespace Kv.Cluster.Tests.Standby;

/// <summary>The commands of a standby, on two real clusters.</summary>
[Long]
public sealed class StandbyTests
{
    private const int Continue = 18;
    private const int Stop = 19;

    private static readonly PutOptions Hour = new() { TimeToLive = TimeSpan.FromHours(1) };

    [Fact]
    public async Task Switchover_LosesNothing_AndTheWayBackWorks()
    {
        await using Sites sites = await Sites.StartAsync(settings: ["--set", "limits.valueBytesMax=8MiB"]);
        (KvClient first, KvClient second) = (sites.Writer, sites.Reader);
        await first.PutAsync("before", "the first copy");
        await first.PutAsync("range/1", "deleted later");
        await sites.InitAsync();
        sites.StartSend();
        sites.StartApply();
        await sites.WaitEqualAsync();
        await first.PutAsync("large"u8.ToArray(), new byte[8 << 20]);
        await first.DeleteRangeAsync("range/", "range0");
        await first.TouchAsync("before"u8.ToArray(), KvExpectation.Value("the first copy"), TimeSpan.FromHours(2));
        await first.PutIfAbsentAsync("claim", "data under a lease", Hour);
        long number = (await first.NextSequenceAsync("orders", 5)).Start + 4;
        await sites.WaitEqualAsync();
        await using KvLock held = await first.LockAsync("leader", TimeSpan.FromSeconds(10));

        await first.PutAsync("last", "write");
        (await sites.RunAsync("promote", "--primary", sites.PrimarySeeds, "--yes")).Succeeded();

        Assert.InRange((await second.GetWithRevisionAsync("before"))!.Value.TimeToLive!.Value.TotalHours, 1.5, 2.01);
        Assert.InRange((await second.NextSequenceAsync("orders", 1)).Start, number + 1_000_000, number + 1_000_001);
        await using (KvLock next = await second.LockAsync("leader"))
        {
            Assert.True(next.Token > held.Token);
            Assert.False(held.IsHeld);
        }

        Assert.Equal(
            ["before", "claim", "large", "last"], await second.ScanAsync().Select(row => row.KeyText).ToListAsync());
        await held.DisposeAsync();
        await second.PutAsync("after", "the switchover");
        await Assert.ThrowsAsync<KvReadOnlyException>(() => first.PutAsync("stray", "at the old site").AsTask());
        string[] lift = ["cluster", "read-only", "off"];
        (await KvctlProcess.RunAsync(sites.Primary.Seeds, lift)).FailedWith(1, "a switchover", "--force");
        (await KvctlProcess.RunAsync(sites.Primary.Seeds, [.. lift, "--force"])).Succeeded();
        await first.PutAsync("stray", "at the old site");
        string[] back = ["--primary", sites.Standby.Seeds[0]];
        string[] init = ["standby", "init", .. back, "--allow-open", "--replace", "--yes"];
        (await KvctlProcess.RunAsync(sites.Primary.Seeds, init)).FailedWith(1, "--save-lost", "--discard-lost");
        (await KvctlProcess.RunAsync(sites.Primary.Seeds, [.. init, "--discard-lost"])).Succeeded();
        sites.Start(sites.Primary.Seeds, ["send", .. back]);
        sites.Start(sites.Primary.Seeds, "apply");
        await sites.WaitEqualAsync();
        Assert.Null(await first.GetAsync("stray"));
        await Assert.ThrowsAsync<KvReadOnlyException>(() => first.PutAsync("stray", "at the standby").AsTask());
        (await KvctlProcess.RunAsync(sites.Primary.Seeds, [.. lift, "--force"])).FailedWith(1, "is a standby");
    }

    [Fact]
    public async Task DelayedStandby_ReturnsToTheTimeBeforeAMistake_AndAFrozenServiceChangesNothingAfterwards()
    {
        await using Sites sites = await Sites.StartAsync();
        await sites.InitAsync();
        (await sites.RunAsync("promote", "--yes")).FailedWith(1, "first copy is not finished");
        sites.StartSend();
        Process apply = sites.StartApply("--delay", "1h");
        await sites.WaitReceivedAsync();
        await sites.Writer.PutAsync("order", "paid");
        await sites.WaitReceivedAsync();
        string before = $"{DateTimeOffset.UtcNow:yyyy-MM-ddTHH:mm:ss.fffZ}";
        await sites.Writer.DeleteRangeAsync("a", "z");
        await sites.WaitReceivedAsync();
        await Wait.UntilAsync(async () =>
            (await sites.StatusAsync()).GetProperty("steps_applied").GetInt64() > 0 ? null : "none");
        Assert.Null(await sites.Reader.GetAsync("order"));
        Assert.True(UnixSignal.Send(apply.Id, Stop));

        (await sites.RunAsync("promote", "--at", "2020-01-01T00:00:00Z", "--yes"))
            .FailedWith(1, "its earliest time is");
        (await sites.RunAsync("promote", "--at", before)).FailedWith(2, "gives the primary's state of", "add --yes");
        (await sites.RunAsync("promote", "--at", before, "--yes")).Succeeded();

        Assert.True(UnixSignal.Send(apply.Id, Continue));
        await KvctlProcess.WaitAsync(apply);
        Assert.Equal(1, apply.ExitCode);
        Assert.Equal(["mark=", "order=paid"], await sites.Reader.ScanAsync()
            .Select(row => $"{row.KeyText}={row.ValueText}").ToListAsync());
        Assert.Contains("\"standby\": false",
            (await KvctlProcess.RunAsync(sites.Standby.Seeds, "cluster", "status", "-o", "json")).Output);
    }

    [Fact]
    public async Task StrayWrite_IsCountedAndRepaired_AndMonitoringShowsTheLag()
    {
        await using Sites sites = await Sites.StartAsync();
        await sites.InitAsync();
        (await sites.RunAsync("status", "--lag-max", "1m")).FailedWith(7, "first copy");
        Process send = sites.StartSend();
        sites.StartApply();
        await sites.Writer.PutAsync("a", "1");
        await sites.WaitEqualAsync();

        await sites.Reader.PutAsync("a", "stray");
        await sites.Writer.PutAsync("b", "2");
        await sites.WaitReceivedAsync();
        await sites.WaitEqualAsync();

        Assert.InRange((await sites.StatusAsync()).GetProperty("mismatches").GetInt64(), 1, 5);
        (await sites.RunAsync("status", "--lag-max", "10m")).Succeeded();
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        await Wait.UntilAsync(async () => System.Text.RegularExpressions.Regex.IsMatch(
            await http.GetStringAsync($"http://{sites.Standby.Stores[0].Addresses.Http}/metrics"),
            @"(?m)^kv_placement_standby_received_seconds [1-9]") ? null : "no metric");
        Assert.Matches(@"""standby_lag_ms"": \d",
            (await KvctlProcess.RunAsync(sites.Standby.Seeds, "cluster", "status", "-o", "json")).Output);
        send.Kill();
        await Wait.UntilAsync(async () =>
            (await sites.RunAsync("status", "--lag-max", "1s")).ExitCode == 7 ? null : "not late");
    }

    [Fact]
    public async Task AfterAnOutageBeyondThePrimarysMemoryOfDeletes_TheStandbyIsEqualAgain()
    {
        await using Sites sites = await Sites.StartAsync(settings: ["--set", "watch.keepMs=10s"]);
        await Task.WhenAll(Enumerable.Range(0, 3_000).Select(i => sites.Writer.PutAsync($"key/{i}", "old").AsTask()));
        await sites.InitAsync();
        Process send = sites.StartSend();
        sites.StartApply();
        await sites.WaitEqualAsync();

        send.Kill();
        await Task.Delay(TimeSpan.FromSeconds(21), TestContext.Current.CancellationToken);
        await Task.WhenAll(Enumerable.Range(0, 1_500).Select(i => sites.Writer.DeleteAsync($"key/{2 * i}").AsTask()));
        await sites.Writer.PutAsync("key/1", "new");
        sites.StartSend();

        await sites.WaitEqualAsync();
        Assert.Equal(0, (await sites.StatusAsync()).GetProperty("mismatches").GetInt64());
    }

    [Fact]
    public async Task StandbyLowOnSpace_MakesSendWait_AndSayWhy()
    {
        await using Sites sites = await Sites.StartAsync(settings: ["--set", "disk.crowdedBytes=1TiB"]);
        await sites.InitAsync();
        await Wait.UntilAsync(async () =>
            (await KvctlProcess.RunAsync(sites.Standby.Seeds, "store", "list")).Output.Contains("crowded")
                ? null
                : "the store has space");

        using Process send =
            KvctlProcess.Start(sites.Standby.Seeds, "standby", "send", "--primary", sites.PrimarySeeds);

        Assert.Contains("sending from step 1", await send.StandardError.ReadLineAsync());
        Assert.Contains("low on disk space", await send.StandardError.ReadLineAsync());
        Assert.Equal(0, (await sites.StatusAsync()).GetProperty("steps_sent").GetInt64());
        send.Kill();
    }

    /// <summary>The fixture is an export of a delayed standby, with steps that it had not applied.</summary>
    [Fact]
    public async Task StandbyOfFormat1_IsPromotedWhole()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(1, 1);
        string fixture = $"{Programs.RepositoryRoot}/tests/Kv.Cluster.Tests/Fixtures/standby-format-1.jsonl";

        // Import rejects the standby's records, whose keys are reserved.
        await using (var writer = new KvClient(new KvClientOptions { Seeds = cluster.Seeds, IsRestore = true }))
        {
            foreach (string line in await File.ReadAllLinesAsync(fixture))
            {
                Assert.True(RowJson.TryParse(Encoding.UTF8.GetBytes(line), out KeyValueRow row, out _), line);
                await writer.PutAsync(row.Key, row.Value);
            }
        }

        (await KvctlProcess.RunAsync(cluster.Seeds, "standby", "promote", "--yes")).Succeeded();

        await using KvClient client = await cluster.ConnectAsync();
        Assert.Equal(
            ["changed=new", "kept=first copy", "lasting=1 (TTL)"], await Sites.RowsAsync(client.ScanAsync()));
    }

    [Fact]
    public async Task InitInTheWrongDirection_AfterAPromotion_IsRejected_AndCanBeUndone()
    {
        await using Sites sites = await Sites.StartAsync();
        await using TestCluster replaced = await TestCluster.StartAsync(1, 1);
        (await KvctlProcess.RunAsync(replaced.Seeds, "put", "first", "key")).Succeeded();
        await sites.InitAsync();
        Process[] services = [sites.StartSend(), sites.StartApply()];
        await sites.Writer.PutAsync("order", "old");
        await sites.WaitEqualAsync();
        string[] init = ["init", "--allow-open", "--primary"];
        (await sites.RunAsync([.. init, replaced.Seeds[0], "--replace", "--yes"])).FailedWith(1, "the only copy");
        (await sites.RunAsync([.. init, sites.PrimarySeeds, "--replace", "--yes"])).FailedWith(1, "the only copy");
        (await sites.RunAsync("cancel")).FailedWith(1, "cannot be undone");
        KvctlResult export = await KvctlProcess.RunAsync(sites.Standby.Seeds, "export", "-", "--any-site");
        Assert.DoesNotContain("kvctl/", export.Succeeded().Output);
        Array.ForEach(services, service => service.Kill());
        await sites.Primary.KillAsync(0);
        (await sites.RunAsync("promote", "--yes")).Succeeded();
        sites.Primary.Start(0);
        await sites.Primary.WaitReadyAsync();
        await sites.Reader.PutAsync("order", "new");

        (await sites.RunAsync([.. init, sites.PrimarySeeds, "--replace", "--yes"])).FailedWith(1, "the newer data");
        (await sites.RunAsync([.. init, sites.PrimarySeeds, "--replace", "--discard-newer", "--yes"])).Succeeded();
        (await sites.RunAsync("promote", "--yes")).FailedWith(1, "kvctl standby cancel");
        (await sites.RunAsync("cancel")).Succeeded();

        string[] left = await sites.Reader.ScanAsync().Select(row => row.KeyText).ToArrayAsync();
        Assert.Equal([StandbyKeys.Raise, "order"], left);
        Assert.Equal("new", await sites.Reader.GetTextAsync("order"));

        string[] back = ["standby", .. init, sites.Standby.Seeds[0], "--replace", "--yes", "--discard-lost"];
        for (int round = 0; round < 2; round++)
        {
            (await KvctlProcess.RunAsync(sites.Primary.Seeds, back)).Succeeded();
            (await KvctlProcess.RunAsync(sites.Primary.Seeds, "standby", "cancel")).Succeeded();
            (await sites.RunAsync([.. init, sites.PrimarySeeds, "--replace", "--yes"])).FailedWith(1, "the newer data");
        }
    }

    [Theory]
    [InlineData("chunk", null)]
    [InlineData("chunk", "garbage")]
    [InlineData("chunk", "\u0001continues")]
    [InlineData("header", null)]
    [InlineData("header", "{}")]
    [InlineData("header", "garbage")]
    public async Task UnreadableStep_HaltsTheStandby_AndTheStepBeforeCanBePromoted(string part, string? value)
    {
        await using Sites sites = await Sites.StartAsync();
        await sites.Writer.PutAsync("order", "old");
        await sites.InitAsync();
        Process[] services = [sites.StartSend(), sites.StartApply()];
        await sites.WaitEqualAsync();
        async Task<AppliedSteps> AppliedAsync() =>
            StandbyRecords.Parse<AppliedSteps>("", await sites.Reader.GetAsync(StandbyKeys.Applied))!;
        await Wait.UntilAsync(async () => (await AppliedAsync()).IsConsistent() ? null : "the first step");
        services[1].Kill();
        await services[1].WaitForExitAsync();
        await sites.Writer.PutAsync("order", "new");
        await sites.WaitReceivedAsync();
        services[0].Kill();
        StandbyRole role = StandbyRecords.Parse<StandbyRole>("", await sites.Reader.GetAsync(StandbyKeys.Role))!;
        AppliedSteps applied = await AppliedAsync();
        string key = part == "header"
            ? StandbyKeys.Header(role.Id, applied.Number + 1)
            : StandbyKeys.Chunk(role.Id, applied.Number + 1, 0);
        await sites.Reader.BatchAsync(value is null ? new WriteBatch().Delete(key) : new WriteBatch().Put(key, value));

        KvctlResult apply = await sites.RunAsync("apply");
        KvctlResult status = await sites.RunAsync("status", "--lag-max", "1h");
        KvctlResult rejected = await sites.RunAsync("promote", "--yes");

        Assert.Equal(1, apply.ExitCode);
        Assert.Matches($"{key}.*init --replace.*promote --at", apply.Error);
        Assert.Equal(7, status.ExitCode);
        Assert.Contains("halted", status.Output);
        rejected.FailedWith(1, "missing or corrupt");
        string time = System.Text.RegularExpressions.Regex.Match(rejected.Error, "--at (.+)'").Groups[1].Value;
        await Wait.UntilAsync(() => DateTimeOffset.UtcNow > DateTimeOffset.Parse(time));
        (await sites.RunAsync("promote", "--at", time, "--yes")).Succeeded();
        Assert.Equal("old", (await sites.Reader.ScanAsync().SingleAsync()).ValueText);
    }

    [Fact]
    public async Task Switchover_LosesNothingAfterAnInterruptedReturnInTime()
    {
        await using Sites sites = await Sites.StartAsync();
        await sites.InitAsync();
        sites.StartSend();
        await sites.WaitReceivedAsync();
        string[] switchover = ["promote", "--primary", sites.PrimarySeeds, "--yes"];
        StandbyRole role = StandbyRecords.Parse<StandbyRole>("", await sites.Reader.GetAsync(StandbyKeys.Role))!;
        StandbyRole interrupted = role with { Phase = StandbyPhase.Promoting, At = DateTimeOffset.UtcNow };
        await sites.Writer.PutAsync("last", "write");
        await sites.WaitReceivedAsync();
        await sites.Reader.PutAsync(StandbyKeys.Role, StandbyRecords.Write(interrupted));
        (await sites.RunAsync("promote")).FailedWith(2, "will be discarded, as an interrupted promotion was told");

        (await sites.RunAsync(switchover)).Succeeded();

        Assert.Equal(await Sites.RowsAsync(sites.Writer.ScanAsync()), await Sites.RowsAsync(sites.Reader.ScanAsync()));
    }

    [Fact]
    public async Task LostChunk_StopsThePromotion_AndAllowsANewInit()
    {
        await using Sites sites = await Sites.StartAsync();
        await sites.InitAsync();
        Process send = sites.StartSend();
        await sites.WaitReceivedAsync();
        send.Kill();
        await sites.Reader.DeleteAsync((await sites.Reader.ScanAsync(
            new ScanOptions { Start = StandbyKeys.Steps }).FirstAsync()).Key);

        (await sites.RunAsync("promote")).FailedWith(1, "it is missing");
        KvctlResult promotion = await sites.RunAsync("promote", "--yes");
        Assert.Equal(1, promotion.ExitCode);
        Assert.Matches("it is missing.*init --replace", promotion.Error);

        (await sites.RunAsync("init", "--allow-open", "--primary", sites.PrimarySeeds, "--replace", "--yes"))
            .Succeeded();
        sites.StartSend();
        sites.StartApply();
        await sites.WaitEqualAsync();
    }

    [Fact]
    public async Task Mistakes_GiveAClearError_AndChangeNothing()
    {
        await using Sites sites = await Sites.StartAsync();
        await using TestCluster empty = await TestCluster.StartAsync(1, 1);
        using var folder = new TemporaryFolder();
        await sites.Writer.PutAsync("a", "1");
        string[] init = ["init", "--allow-open", "--primary"];
        Task<KvctlResult> ReversedAsync(params string[] words) =>
            KvctlProcess.RunAsync(sites.Primary.Seeds, ["standby", .. words]);

        (await sites.RunAsync([.. init, sites.Standby.Seeds[0]])).FailedWith(1, "the same cluster");
        (await ReversedAsync([.. init, sites.Standby.Seeds[0], "--replace", "--yes"]))
            .FailedWith(1, "that of --primary is empty");
        await sites.Reader.PutAsync("own", "data");
        (await sites.RunAsync([.. init, sites.PrimarySeeds])).FailedWith(1, "such as the key own", "--replace --yes");
        (await sites.RunAsync([.. init, sites.PrimarySeeds, "--replace"])).FailedWith(2, "add --yes");
        (await sites.RunAsync("apply")).FailedWith(2, "is no standby");
        (await sites.RunAsync("apply", "--delay", "6")).FailedWith(2, "with its unit");
        Assert.Equal("own", (await sites.Reader.ScanAsync().SingleAsync()).KeyText);

        (await sites.RunAsync([.. init, sites.PrimarySeeds, "--replace", "--yes"])).Succeeded();
        List<KeyValueEntry> before = await sites.Reader.ScanAsync().ToListAsync();
        await sites.InitAsync();
        (await ReversedAsync([.. init, sites.Standby.Seeds[0], "--replace", "--yes"]))
            .FailedWith(1, "is a standby itself");
        (await ReversedAsync("send", "--primary", sites.Standby.Seeds[0])).FailedWith(2, "--seeds names the standby");
        (await sites.RunAsync("send", "--primary", empty.Seeds[0])).FailedWith(1, "the standby follows cluster");
        (await KvctlProcess.RunAsync(sites.Standby.Seeds, "backup", folder["b"])).FailedWith(1, "is a standby");
        (await KvctlProcess.RunAsync(sites.Standby.Seeds, "backup", folder["b"], "--any-site"))
            .FailedWith(1, "back up its primary");
        Assert.Equal(before.Select(row =>
            row.Revision), await sites.Reader.ScanAsync().Select(row => row.Revision).ToListAsync());
        Assert.Equal("a", (await sites.Writer.ScanAsync().SingleAsync()).KeyText);
    }

    [Fact]
    public async Task WatcherBesideAStandby_SeesNoTouch()
    {
        await using Sites sites = await Sites.StartAsync();
        await sites.Writer.PutAsync("a", "1");
        await sites.InitAsync();
        sites.StartSend();
        using Process watch = TestScope.Start(
            new ProcessStartInfo(Programs.KvCtl, ["watch", "--seeds", sites.PrimarySeeds])
            {
                RedirectStandardOutput = true,
            });
        while (await watch.StandardOutput.ReadLineAsync() is { } line
            && !line.StartsWith("put", StringComparison.Ordinal))
        {
        }

        await sites.Writer.TouchAsync("a"u8.ToArray(), KvExpectation.Value("1"), TimeSpan.FromHours(1));
        await sites.Writer.NextSequenceAsync("b", 1);
        await sites.Writer.PutAsync("c", "2");
        string? next;
        do
        {
            next = await watch.StandardOutput.ReadLineAsync();
        }
        while (next?.StartsWith("reset", StringComparison.Ordinal) == true);

        watch.Kill();
        Assert.Equal("put\tc\t2", next);
    }
}
