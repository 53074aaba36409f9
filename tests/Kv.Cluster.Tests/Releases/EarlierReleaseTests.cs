using System.Diagnostics;
using System.Text;
using Google.Protobuf;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Client.Core;
using Kv.Ctl.Playground;
using Kv.Protocol.V1;

namespace Kv.Cluster.Tests.Releases;

/// <summary>Earlier releases beside today's: old clients with new stores, and new clients with old ones.</summary>
[Long]
public sealed class EarlierReleaseTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [MemberData(nameof(Release.Versions), MemberType = typeof(Release))]
    public async Task OldKvctl_OnNewStores_DoesWhatItDid(string version)
    {
        string kvctl = Release.Program(version, "kvctl");
        await using TestCluster cluster = await TestCluster.StartAsync();
        async Task<string> RunAsync(string input, params string[] args) => (await KvctlProcess.RunAsync(
            kvctl, cluster.Seeds, Encoding.UTF8.GetBytes(input), args)).Succeeded().Output;

        await RunAsync("", "put", "apple", "red");
        await RunAsync("", "put", "plum", "--expect-absent", "blue");
        Assert.Equal("red\n", await RunAsync("", "get", "apple"));
        Assert.Equal("apple\tred\nplum\tblue\n", await RunAsync("", "scan", "--limit", "10"));
        await RunAsync("", "sequence", "next", "orders");
        string status = await RunAsync("", "cluster", "status", "-o", "json");
        Assert.Contains("\"cluster_id\"", status, StringComparison.Ordinal);
        Assert.Equal(3, (await RunAsync("", "store", "list")).Count(static c => c == '\n'));
        await RunAsync("", "region", "split", "--key", "b");
        await RunAsync("{\"key\":\"fig\",\"value\":\"green\"}\n", "import", "-");
        Assert.Contains("fig", await RunAsync("", "export", "-"), StringComparison.Ordinal);
        await RunAsync("", "delete", "apple");
        Assert.Equal("fig\tgreen\nplum\tblue\n", await RunAsync("", "scan"));
    }

    [Theory]
    [MemberData(nameof(Release.Versions), MemberType = typeof(Release))]
    public async Task ExportOfOldKvctl_ImportedByNew_IsTheSameBytes(string version)
    {
        string kvctl = Release.Program(version, "kvctl");
        await using TestCluster cluster = await TestCluster.StartAsync(stores: 1);
        await using KvClient client = await cluster.ConnectAsync();
        string[] texts =
            ["plain", "0x00ff", "text:0x00ff", "b64:yv4=", "-", "", " blank ", "line\nend", "\0", "é\u200b"];
        var batch = new WriteBatch();
        for (int i = 0; i < texts.Length; i++)
        {
            byte[] key = [(byte)i, .. Encoding.UTF8.GetBytes(texts[i])];
            batch.Put(key, Encoding.UTF8.GetBytes(texts[^(i + 1)]));
            batch.Put("k" + texts[i], texts[i]);
            batch.Put(new byte[] { 0xff, (byte)i }, new byte[] { 0xfe, (byte)i, 0 });
        }

        await client.BatchAsync(batch, Token);
        string[] before = await RowsAsync(client);
        byte[] exported =
            (await KvctlProcess.RunAsync(kvctl, cluster.Seeds, [], ["export", "-"])).Succeeded().OutputBytes;
        await client.DeleteRangeAsync(ReadOnlyMemory<byte>.Empty, ReadOnlyMemory<byte>.Empty, Token);

        (await Kvctl.RunAsync(cluster.Seeds, exported, "import", "-")).Succeeded();

        Assert.Equal(3 * texts.Length, before.Length);
        Assert.Equal(before, await RowsAsync(client));
    }

    [Theory]
    [MemberData(nameof(Release.Versions), MemberType = typeof(Release))]
    public async Task NewClient_OnOldStores_DoesAllThatTheyKnow(string version)
    {
        using var folder = new TemporaryFolder();
        using LocalCluster cluster = Release.OpenCluster(version, folder["old"]);
        try
        {
            cluster.Start();
            await cluster.FoundAsync([(byte[])[(byte)'m']], TimeSpan.FromSeconds(60), Token);
            await cluster.WaitReadyAsync(TimeSpan.FromSeconds(60), Token);
            bool hasScans = version is not ("0.1.0" or "0.2.0" or "0.3.0");
            await UseAsync(cluster.Seeds, hasViews: version != "0.1.0", hasScans);
        }
        finally
        {
            await cluster.KillAndKeepLogsAsync();
        }
    }

    [Theory]
    [InlineData("0.2.0")]
    [InlineData("0.3.0")]
    public async Task OldKvctl_WaitsForARangeIntent_AndResolvesAnAbandonedOne(string version)
    {
        string kvctl = Release.Program(version, "kvctl");
        await using TestCluster cluster = await TestCluster.StartAsync(regions: 1);
        await using KvClient client = await cluster.ConnectAsync();
        ulong now = (ulong)DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() * 1_000;
        var id = new TransactionId { Session = ByteString.CopyFrom(new byte[16]), Sequence = 1, Stamp = now };
        var range = new Mutation { Kind = MutationKind.CheckRange, Key = Text("b"), EndKey = Text("f") };
        Assert.Equal(WriteOutcome.Applied, await StepAsync(StepKind.Hold, sequence: 2, range));

        (await KvctlProcess.RunAsync(kvctl, cluster.Seeds, [], ["put", "c", "1", "--timeout", "2m"])).Succeeded();

        Assert.Equal(WriteOutcome.TransactionAborted, await StepAsync(StepKind.Decide, id.Sequence));
        Assert.Equal("1", await client.GetTextAsync("c", Token));

        static ByteString Text(string text) => ByteString.CopyFromUtf8(text);

        async Task<WriteOutcome> StepAsync(StepKind kind, ulong sequence, params Mutation[] mutations)
        {
            var step = new TransactionStep { Kind = kind, Key = Text("z"), PatienceMs = 2_000 };
            step.Mutations.Add(mutations);
            step.Identity = new WriteIdentity { Session = id.Session, Sequence = sequence, Stamp = now };
            var relay = new RelayOperation(new Request { Step = step }, id);
            await client.RunAsync(relay, Token);
            return relay.Response!.Write.Outcome;
        }
    }

    [Theory]
    [InlineData("0.2.0", true)]
    [InlineData("0.3.0", true)]
    [InlineData("0.4.0", true)]
    [InlineData("0.4.0", false)]
    [InlineData("0.5.0", true)]
    [InlineData("0.5.0", false)]
    [InlineData("0.6.0", true)]
    [InlineData("0.6.0", false)]
    public async Task OldKvctl_MeetsAnAbandonedParallelCommit_AndSeesAllOfItOrNothing(string version, bool isWhole)
    {
        string kvctl = Release.Program(version, "kvctl");
        await using TestCluster cluster = await TestCluster.StartAsync(regions: 1);
        await using KvClient client = await cluster.ConnectAsync();
        ulong now = (ulong)DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() * 1_000;
        var id = new TransactionId { Session = ByteString.CopyFrom(new byte[16]), Sequence = 3, Stamp = now };
        StagedHold[] holds = [Listed("a", sequence: 1), Listed("z", sequence: 2)];
        await client.PutAsync("z", "old", Token);
        foreach (StagedHold hold in holds.Skip(isWhole ? 0 : 1))
        {
            var step = new TransactionStep { Kind = StepKind.Hold, Key = holds[1].StartKey, PatienceMs = 100 };
            step.Mutations.Add(new Mutation { Key = hold.StartKey, Value = ByteString.CopyFromUtf8("new") });
            step.Identity = new WriteIdentity { Session = id.Session, Sequence = hold.Sequence, Stamp = now };
            step.Staged.Add(hold == holds[1] ? holds : []);
            await client.RunAsync(new RelayOperation(new Request { Step = step }, id), Token);
        }

        (await KvctlProcess.RunAsync(kvctl, cluster.Seeds, [], ["get", "z", "--timeout", "2m"])).Succeeded();

        Assert.Equal(isWhole ? "new" : "old", await client.GetTextAsync("z", Token));
        Assert.Equal(isWhole ? "new" : null, await client.GetTextAsync("a", Token));

        StagedHold Listed(string key, ulong sequence) => new()
        {
            Sequence = sequence,
            Stamp = now,
            StartKey = ByteString.CopyFromUtf8(key),
            EndKey = ByteString.CopyFromUtf8(key + "\0"),
        };
    }

    /// <summary>The comparison with 0.3.0 in the docs runs today's loads on that release's client.</summary>
    [Fact]
    public async Task LoadGenerator_BuildsWithTheClientOf030()
    {
        using var output = new TemporaryFolder();
        string libraries = Path.GetDirectoryName(Release.Program("0.3.0", "kvctl"))!;
        string[] build =
        [
            "build", Path.Combine(Programs.RepositoryRoot, "bench", "Kv.Bench"), $"-p:KvLibraries={libraries}",
            "--artifacts-path", output.Path, "-p:RunAnalyzers=false", "-nodeReuse:false",
        ];

        (int exitCode, string log) = await OwnProcess.RunAsync(new ProcessStartInfo("dotnet", build));

        Assert.True(exitCode == 0, log);
    }

    private static async Task<string[]> RowsAsync(KvClient client)
    {
        var rows = new List<string>();
        await foreach (KeyValueEntry row in client.ScanAsync(new ScanOptions(), Token))
        {
            rows.Add($"{Convert.ToHexString(row.Key.Span)} {Convert.ToHexString(row.Value.Span)}");
        }

        return [.. rows];
    }

    private static async Task UseAsync(IReadOnlyList<string> seeds, bool hasViews, bool hasScans)
    {
        await using KvClient client = await KvClient.ConnectAsync(new KvClientOptions { Seeds = seeds }, Token);
        await client.PutAsync("apple", "red", Token);
        Assert.Equal("red", await client.GetTextAsync("apple", Token));
        Assert.Equal(1, await client.IncrementAsync("count", cancellationToken: Token));
        var batch = new WriteBatch().Put("pear", "green").Put("zest", "thin");
        Assert.True((await client.BatchAsync(batch, Token)).AllApplied);
        await client.DeleteAsync("apple"u8.ToArray(), Token);
        var keys = new List<string>();
        await foreach (KeyValueEntry entry in client.ScanAsync(new ScanOptions(), Token))
        {
            keys.Add(entry.KeyText);
        }

        Assert.Equal(["count", "pear", "zest"], keys);
        if (hasScans)
        {
            Assert.Equal(3, await client.TransactAsync(async tx => (await tx.ScanAsync(KvRange.All)).Count, Token));
        }
        else if (hasViews)
        {
            Exception tooOld = await Assert.ThrowsAsync<KvInvalidRequestException>(() =>
                client.TransactAsync(async tx => tx.PutJson("rows", (await tx.ScanAsync(KvRange.All)).Count), Token));
            Assert.Contains("a scan needs protocol 8: upgrade every store", tooOld.Message, StringComparison.Ordinal);
        }

        await using var admin = new KvAdmin(seeds, TimeSpan.FromSeconds(20));
        await admin.SplitRegionAsync(
            new SplitRegionRequest { SplitKeys = { ByteString.CopyFromUtf8("p") } }, Token);
        Assert.Equal(4, (await admin.RegionsAsync(Token)).Count);
        string status = (await KvctlProcess.RunAsync(seeds, "cluster", "status")).Succeeded().Output;
        Assert.Contains("up", status, StringComparison.Ordinal);
        Assert.Equal("green\n", (await KvctlProcess.RunAsync(seeds, "get", "pear")).Succeeded().Output);
        KvctlResult export = (await KvctlProcess.RunAsync(seeds, "export", "-", "--sequences")).Succeeded();
        Assert.Contains("\"green\"", export.Output, StringComparison.Ordinal);
        Assert.Equal(!hasViews, export.Error.Contains("sequences are left out", StringComparison.Ordinal));
    }
}
