using System.Diagnostics;
using System.IO.Compression;
using System.Text;
using System.Text.Json;
using Kv.Base;

namespace Kv.Cluster.Tests;

/// <summary>The kvctl program against three stores.</summary>
public sealed partial class KvctlTests(ThreeStores stores) : IClassFixture<ThreeStores>, IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("kvctl-").FullName;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task PutGetScanDelete_DoWhatTheySay()
    {
        (await ProgramAsync("put", "basic/b", "0x00ff")).Succeeded();
        (await ProgramAsync("put", "basic/a", "héllo wörld")).Succeeded();
        Assert.Equal("héllo wörld\n", (await ProgramAsync("get", "basic/a")).Succeeded().Output);
        Assert.Equal([0x00, 0xff], (await ProgramAsync("get", "basic/b", "--raw")).Succeeded().OutputBytes);
        Assert.Equal("basic/a\théllo wörld\nbasic/b\t0x00ff\n",
            (await ProgramAsync("scan", "--prefix", "basic/")).Succeeded().Output);
        Assert.Equal("basic/b\n",
            (await ProgramAsync("scan", "--prefix", "basic/", "-r", "-k", "-n", "1")).Succeeded().Output);
        (await ProgramAsync("delete", "basic/a")).Succeeded();
        (await ProgramAsync("get", "basic/a")).FailedWith(3, "basic/a");
        Assert.Equal("basic/b\n", (await ProgramAsync("scan", "--prefix", "basic/", "--keys-only")).Succeeded().Output);
    }

    [Fact]
    [Sweep]
    public async Task ValuesThatEndAndLocks_DoWhatTheySay()
    {
        (await RunAsync("put", "ends/a", "1", "--ttl", "300ms")).Succeeded();
        Assert.Equal("sum\t5\n", (await RunAsync("add", "ends/n", "5")).Succeeded().Output);
        Assert.Equal("length\t2\n", (await RunAsync("append", "ends/w", "ab")).Succeeded().Output);
        KvctlResult held = await ProgramAsync(
            "lock", "ends/lock", "--ttl", "60s", "--", "sh", "-c", "echo token $KVCTL_LOCK_TOKEN; exit 7");
        Assert.True(held.ExitCode == 7, held.Error);
        Assert.Matches("^token [1-9][0-9]*\n$", held.Output);

        (await RunAsync("put", "ends/lock", "mine")).Succeeded();
        (await ProgramAsync("lock", "ends/lock", "--wait", "2s", "--", "false")).FailedWith(5, "held by mine");
        (await RunAsync("delete", "ends/lock")).Succeeded();
        Task<KvctlResult> running = ProgramAsync("lock", "ends/lock", "--ttl", "6s", "--", "sleep", "60");
        await Wait.UntilAsync(async () =>
            (await RunAsync("exists", "ends/lock")).ExitCode == 0 ? null : "the lock was not taken");
        (await RunAsync("delete", "ends/lock")).Succeeded();
        (await running).FailedWith(1, "ends/lock was lost");
        (await RunAsync("get", "ends/a")).FailedWith(3, "ends/a");
    }

    [Fact]
    public async Task ConditionsRangesAndSequences_DoWhatTheySay()
    {
        (await RunAsync("put", "guard/a", "1", "--if-absent")).Succeeded();
        (await RunAsync("put", "guard/a", "2", "--if-absent")).FailedWith(5, "its value is 1");
        (await RunAsync("exists", "guard/a")).Succeeded();
        (await RunAsync("put", "guard/a", "2", "--expect-value", "1")).Succeeded();
        string row = (await RunAsync("get", "guard/a", "--revision")).Succeeded().Output;
        string revision = row.Trim().Split('\t')[2];
        string before = (await RunAsync("getput", "guard/a", "3")).Succeeded().Output;
        Assert.Contains("value\t2", before, StringComparison.Ordinal);
        (await RunAsync("delete", "guard/a", "--expect-revision", revision)).FailedWith(5, "its value is 3");

        // In other regions too: they are cut evenly by the first byte.
        (await RunAsync("put", "0x60ff", "4")).Succeeded();
        (await RunAsync("put", "0xe0ff", "5")).Succeeded();
        Assert.Equal(
            "0xe0ff\t5\n0x60ff\t4\nguard/a\t3\n",
            (await RunAsync("get", "0xe0ff", "0x60ff", "guard/a")).Succeeded().Output);
        Assert.Equal("start\t0\nend\t5\n", (await RunAsync("sequence", "next", "guard/s", "--count", "5")).Output);
        Assert.Equal("next\t5\n", (await RunAsync("sequence", "get", "guard/s")).Output);
        string deleted = (await RunAsync(
            "delete-range", "--start", "0x60ff", "--end", "0x60ff00", "--yes")).Succeeded().Output;
        Assert.Equal("regions\t1\n", deleted);
        Assert.Equal(3, (await RunAsync("exists", "0x60ff")).ExitCode);
        (await RunAsync("delete-range", "--prefix", "guard/", "--yes")).Succeeded();
        Assert.Equal("next\t5\n", (await RunAsync("sequence", "get", "guard/s")).Output);
    }

    [Fact]
    public async Task Put_FromStandardInputAndFile_KeepsEveryByte()
    {
        byte[] value = new byte[300_000];
        new DeterministicRandom(1).Fill(value);
        string path = Path.Combine(_folder, "value");
        await File.WriteAllBytesAsync(path, value, Token);

        (await KvctlProcess.RunAsync(stores.Cluster.Seeds, value, "put", "bytes/input", "-")).Succeeded();
        (await RunAsync("put", "bytes/file", "--file", path)).Succeeded();

        Assert.Equal(value, (await RunAsync("get", "bytes/input", "--raw")).OutputBytes);
        Assert.Equal(value, (await RunAsync("get", "bytes/file", "--raw")).OutputBytes);
    }

    [Fact]
    public async Task ImportExport_OverAllRegions_KeepEveryRow()
    {
        var random = new DeterministicRandom(2);
        var lines = new SortedSet<string>(StringComparer.Ordinal);
        for (int i = 0; i < 3_000; i++)
        {
            byte[] key = [(byte)random.Next(256), .. Encoding.UTF8.GetBytes($"-exported-{i}")];
            byte[] value = new byte[random.Next(100)];
            random.Fill(value);
            lines.Add($$"""{"key":"0x{{Hex(key)}}","value":"0x{{Hex(value)}}"}""");
        }

        string rows = await WriteAsync("rows.jsonl", lines);
        (await RunAsync("import", rows, "--notation", "kvctl")).Succeeded();
        string first = Path.Combine(_folder, "first.jsonl");
        (await RunAsync("export", first)).Succeeded();

        // The export's own forms differ; what it says is the same bytes, in the order of keys, each once.
        (byte[] Key, byte[] Value)[] exported = File.ReadLines(first)
            .Where(line => !line.Contains("\"sequence\":", StringComparison.Ordinal))
            .Select(line => Parse(line, unnamed: "text"))
            .Where(row => row.Key.AsSpan().IndexOf("-exported-"u8) == 1).ToArray();
        Assert.Equal(
            lines.Select(line => Parse(line, unnamed: "hex")).OrderBy(row => row.Key, KeyOrder.Instance).Select(row =>
                (Hex(row.Key), Hex(row.Value))),
            exported.Select(row => (Hex(row.Key), Hex(row.Value))));
        (await RunAsync("export", first)).FailedWith(1, "first.jsonl", "--resume");
        (await RunAsync("export", first, "--resume", "--no-snapshot")).Succeeded();
    }

    [Fact]
    [Long]
    public async Task Import_KilledAndResumed_PutsEveryLine()
    {
        const int Count = 20_000;
        string rows = await WriteAsync(
            "many.jsonl",
                Enumerable.Range(0, Count).Select(i => $$"""{"key":"resumed/{{i:00000}}","value":"{{i}}"}"""));
        string checkpoint = Path.Combine(_folder, "checkpoint");
        int kills = 0;
        KvctlResult? result = null;
        while (result is null)
        {
            Assert.True(kills < 50, "the import does not get on");
            using Process import =
                KvctlProcess.Start(stores.Cluster.Seeds, "import", rows, "--resume", checkpoint, "-c", "16");
            Task<string> output = import.StandardOutput.ReadToEndAsync(Token);
            Task<string> error = import.StandardError.ReadToEndAsync(Token);

            // Killed as soon as it has kept a new checkpoint, twice; then left to end.
            string before = File.Exists(checkpoint) ? await File.ReadAllTextAsync(checkpoint, Token) : "";
            while (kills < 2 && !import.HasExited
                && (!File.Exists(checkpoint) || await File.ReadAllTextAsync(checkpoint, Token) == before))
            {
                await Task.Delay(5, Token);
            }

            if (kills < 2 && !import.HasExited)
            {
                import.Kill();
                kills++;
                await KvctlProcess.WaitAsync(import);
                continue;
            }

            await KvctlProcess.WaitAsync(import);
            result = new KvctlResult(import.ExitCode, Encoding.UTF8.GetBytes(await output), await error);
        }

        result.Succeeded();
        string[] keys = (await RunAsync("scan", "--prefix", "resumed/")).Succeeded().Output.Split('\n',
            StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(Enumerable.Range(0, Count).Select(i => $"resumed/{i:00000}\t{i}"), keys);
    }

    /// <summary>It takes a runtime switch, which must reach the program.</summary>
    [Fact]
    public async Task Import_TruncatedGzip_Fails()
    {
        string path = Path.Combine(_folder, "rows.gz");
        await using (var gzip = new GZipStream(File.Create(path), CompressionMode.Compress))
        {
            gzip.Write("key,value\ngzip/a,1\n"u8);
        }

        (await ProgramAsync("import", path, "--dry-run")).Succeeded();
        await File.WriteAllBytesAsync(path, (await File.ReadAllBytesAsync(path, Token))[..^8], Token);

        (await ProgramAsync("import", path)).FailedWith(1, "rows.gz is corrupt or truncated");
    }

    [Fact]
    [Long]
    public Task Import_TruncatedGzip_FailsInTheNativeProgram() => Import_TruncatedGzip_Fails();

    [Theory]
    [InlineData(0)]
    [InlineData(257)]
    public async Task Quota_WithAnInvalidPrefix_IsAnInvalidRequest(int length) =>
        (await RunAsync("quota", "set", "text:" + new string('k', length), "1GiB"))
            .FailedWith(2, $"1 to 256 bytes, not {length}");

    [Fact]
    public async Task Import_BadLines_FailTheCommandAtTheEnd()
    {
        string rows = await WriteAsync("bad.jsonl",
            ["""{"key":"bad/a","value":"1"}""", "nonsense", """{"key":"bad/b","value":"2"}"""]);

        KvctlResult result = await RunAsync("import", rows);

        Assert.Equal(1, result.ExitCode);
        Assert.Contains("bad.jsonl:2:", result.Error, StringComparison.Ordinal);
        Assert.Equal("bad/a\t1\nbad/b\t2\n", (await RunAsync("scan", "--prefix", "bad/")).Succeeded().Output);
    }

    [Fact]
    [Long]
    public async Task Administration_ShowsStoresAndRegionsAndMovesALeader()
    {
        JsonElement status = await JsonAsync("cluster", "status");
        Assert.True(status.GetProperty("complete").GetBoolean());
        Assert.Equal(3, status.GetProperty("stores").GetArrayLength());
        JsonElement list = await JsonAsync("store", "list");
        Assert.All(list.EnumerateArray(), store => Assert.Equal("up", store.GetProperty("state").GetString()));
        JsonElement region = (await JsonAsync("region", "list")).EnumerateArray().First(item =>
            item.GetProperty("state").GetString() != "system");
        string id = region.GetProperty("id").GetRawText();
        ulong leader = region.GetProperty("leader_store_id").GetUInt64();
        ulong target =
            list.EnumerateArray().Select(store => store.GetProperty("id").GetUInt64()).First(store => store != leader);
        JsonElement moved = await JsonAsync("region", "transfer-leader", id, target.ToString());
        Assert.Equal(target, moved.GetProperty("leader_store_id").GetUInt64());
        Assert.Equal(3, (await JsonAsync("region", "show", id)).GetProperty("peers").GetArrayLength());
        Assert.Contains("│", (await RunAsync("store", "list", "-o", "table")).Succeeded().Output,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task ClusterInit_Again_AnswersTheSameCluster()
    {
        string founders = string.Join(',', stores.Cluster.Stores.Select(store => store.Addresses.Peer));
        string[] cuts = ["--split-key", "0x40", "--split-key", "0x80", "--split-key", "0xc0"];
        JsonElement again = await JsonAsync(["cluster", "init", "--founders", founders, .. cuts]);
        JsonElement status = await JsonAsync("cluster", "status");

        Assert.True(again.GetProperty("already").GetBoolean());
        Assert.Equal(status.GetProperty("cluster_id").GetString(), again.GetProperty("cluster_id").GetString());
        (await RunAsync("cluster", "init", "--founders", founders, "--split-key", "other")).FailedWith(
            1, "already", status.GetProperty("cluster_id").GetString()!);
    }

    /// <summary>
    /// Each is a one-line error that names the thing, with a non-zero exit code, and the cluster lives.
    /// </summary>
    [Fact]
    [Sweep]
    public async Task BadInput_IsRefusedInOneLine_AndTheClusterLives()
    {
        (await RunAsync("put", "", "v")).FailedWith(2, "key");
        (await RunAsync("get", "")).FailedWith(2, "key");
        string path = Path.Combine(_folder, "large");
        await File.WriteAllBytesAsync(path, new byte[(1024 * 1024) + 1], Token);
        (await RunAsync("put", new string('k', 9 * 1024), "v")).FailedWith(2, "key", "9216", "8192");
        (await RunAsync("put", "k", "--file", path)).FailedWith(2, "value", "1048577", "1048576");
        (await RunAsync("scan", "--start", "b", "--end", "a")).FailedWith(2, "start b", "end a");
        JsonElement region = (await JsonAsync("region", "list")).EnumerateArray().Last();
        (await RunAsync("region", "transfer-leader", region.GetProperty("id").GetRawText(), "99")).FailedWith(1, "99");
        (await RunAsync("region", "show", "987654")).FailedWith(1, "987654", "region list");
        (await RunAsync("frobnicate")).FailedWith(2, "frobnicate", "--help");
        (await Kvctl.RunAsync(["127.0.0.1:1"], "get", "k", "--timeout", "2s")).FailedWith(1, "127.0.0.1:1",
            "--seeds");
        (await Kvctl.RunAsync(["127.0.0.1:1"], "cluster", "status")).FailedWith(1, "127.0.0.1:1", "--seeds");

        (await RunAsync("put", "alive", "yes")).Succeeded();
        Assert.Equal("yes\n", (await RunAsync("get", "alive")).Succeeded().Output);
    }

    private static string Hex(byte[] bytes) => Convert.ToHexString(bytes);

    private static (byte[] Key, byte[] Value) Parse(string line, string unnamed)
    {
        Dictionary<string, string> row = JsonSerializer.Deserialize<Dictionary<string, string>>(line)!;
        return (Bytes("key"), Bytes("value"));

        byte[] Bytes(string name) => row.GetValueOrDefault($"{name}_encoding", unnamed) == "hex"
            ? Convert.FromHexString(row[name][2..])
            : Encoding.UTF8.GetBytes(row[name]);
    }

    private async Task<string> WriteAsync(string name, IEnumerable<string> lines)
    {
        string path = Path.Combine(_folder, name);
        await File.WriteAllLinesAsync(path, lines, Token);
        return path;
    }

    private Task<KvctlResult> RunAsync(params string[] args) => Kvctl.RunAsync(stores.Cluster.Seeds, args);

    private Task<KvctlResult> ProgramAsync(params string[] args) => KvctlProcess.RunAsync(stores.Cluster.Seeds, args);

    private async Task<JsonElement> JsonAsync(params string[] args) =>
        JsonDocument.Parse((await RunAsync([.. args, "--output", "json"])).Succeeded().Output).RootElement;
}
