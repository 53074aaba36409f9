using System.IO.Compression;
using System.Text;
using System.Text.Json;
using Kv.Cluster.Tests.Faults;

namespace Kv.Cluster.Tests.Monitoring;

public sealed class DiagnosticsTests
{
    [Fact]
    public async Task TraceBundleAndLogLevel_Work_AndShowNoUserData()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            3, 1, "--set", "logging.slowMs=1", "--set", "cluster.initialSplitKeys=canary-a");
        using var folder = new TemporaryFolder();
        Task<KvctlResult> RunAsync(params string[] words) => Kvctl.RunAsync(cluster.Seeds, [.. words, "--timeout=1m"]);
        (await RunAsync("region", "split", "--key", "canary-m")).Succeeded();
        (await RunAsync("region", "split", "1", "--key", "canary-n")).FailedWith(1);
        File.WriteAllText(folder["txn"], "put a canary\nput z canary");

        Assert.Superset(
            new HashSet<string> { "put", "send put", "queue", "log_sync", "follower", "replication", "apply" },
            Names(await TraceAsync(cluster, "put", "canary-key", "canary-value")));
        Assert.Contains("read", Names(await TraceAsync(cluster, "get", "canary-key")));
        Assert.Contains("send scan", Names(await TraceAsync(cluster, "scan")));
        Assert.Superset(
            new HashSet<string> { "transaction", "send prepare", "send commit" },
            Names(await TraceAsync(cluster, "txn", folder["txn"])));

        Assert.Equal("2\tinfo\terror\n", (await RunAsync("debug", "log-level", "error", "--store=2")).Output);

        // The command's own connection is among the users.
        Assert.Matches(@"2\tmemory\t.*\t127\.0\.0\.1:", (await RunAsync("store", "usage", "--store=2")).Output);
        await cluster.KillAsync(2);
        (await RunAsync("debug", "log-level", "warn", "--store=3")).FailedWith(1, "store 3 did not confirm");
        Assert.Contains("store-3", (await RunAsync("debug", "bundle", folder["b.zip"])).Succeeded().Output);
        (await RunAsync("debug", "bundle", folder["b.zip"])).FailedWith(1, "exists already");

        using ZipArchive zip = ZipFile.OpenRead(folder["b.zip"]);
        var files = zip.Entries.ToDictionary(file => file.FullName, file => new StreamReader(file.Open()).ReadToEnd());
        Assert.Contains("logging.level=error", files["store-2/settings.txt"]);
        Assert.Contains("SetLogLevel … from", files["store-2/events.txt"]);
        Assert.DoesNotContain(cluster.Stores[1].LogLines(1 << 20), line => line.Contains("SetLogLevel"));
        Assert.Contains("kv_request_duration_seconds_count", files["store-1/metrics.txt"]);
        Assert.Contains("store 3", files["check.json"]);
        Assert.All(files.Values, AssertNoUserData);
    }

    [Long]
    [Theory]
    [InlineData(true, "log_sync")]
    [InlineData(false, "replication")]
    public async Task SlowSyncs_ShowInTheirStage(bool atLeader, string stage)
    {
        OptionalTool.Require(SyscallFaults.Missing is null, SyscallFaults.Missing);
        await using TestCluster cluster = await TestCluster.StartAsync(
            3, 1, "--set", "logging.slowMs=150", "--set", "placement.leaderTransfersMax=0");
        static JsonElement Row(JsonElement trace, string name) =>
            Spans(trace).Last(span => span.GetProperty("name").GetString() == name);
        int leader = Row(await TraceAsync(cluster, "put", "a", "b"), "apply").GetProperty("store_id").GetInt32() - 1;
        List<SyscallFaults> delays =
        [
            .. cluster.Stores.Where((_, i) => i == leader == atLeader)
                .Select(store => SyscallFaults.DelaySyncs(store.ProcessId, ms: 200)),
        ];

        // strace takes a moment to attach.
        JsonElement trace = default;
        await Wait.UntilAsync(async () => (trace = await TraceAsync(cluster, "put", "a", "b"))
            .GetProperty("longest_stage").GetString() == stage && Time(Row(trace, stage)) > 150_000
            ? null : $"{trace}");

        TestContext.Current.TestOutputHelper!.WriteLine(
            $"{Time(Row(trace, stage))} of {trace.GetProperty("total_us")}");
        await Wait.UntilAsync(() => cluster.Stores[leader].LogLines(1 << 20)
            .Any(line => line.Contains("slow request: put in region") && line.Contains(stage)));
        delays.ForEach(delay => delay.Dispose());
    }

    private static void AssertNoUserData(string text)
    {
        byte[] canary = Encoding.UTF8.GetBytes("canary");
        Assert.DoesNotMatch($"(?i)canary|{Convert.ToHexString(canary)}|{Convert.ToBase64String(canary)}", text);
    }

    private static JsonElement.ArrayEnumerator Spans(JsonElement trace) => trace.GetProperty("spans").EnumerateArray();

    private static long Time(JsonElement span) => span.GetProperty("duration_us").GetInt64();

    private static HashSet<string> Names(JsonElement trace) =>
        [.. Spans(trace).Select(span => span.GetProperty("name").GetString()!)];

    private static async Task<JsonElement> TraceAsync(TestCluster cluster, params string[] words)
    {
        KvctlResult run = await Kvctl.RunAsync(cluster.Seeds, ["trace", .. words, "-o", "json", "--timeout=1m"]);
        AssertNoUserData(run.Succeeded().Output);
        var trace = JsonElement.Parse(run.Output);
        double critical = Spans(trace).Where(span => span.GetProperty("critical").GetBoolean()).Sum(Time);
        Assert.InRange(critical / trace.GetProperty("total_us").GetInt64(), 0.9, 1.1);
        return trace;
    }
}
