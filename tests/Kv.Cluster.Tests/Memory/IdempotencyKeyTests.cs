using System.Diagnostics;
using Google.Protobuf;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Protocol.Commands;
using Kv.Protocol.V1;
using Kv.Rpc;
using Kv.Rpc.Client;

namespace Kv.Cluster.Tests.Memory;

/// <summary>An idempotency key is remembered for ten minutes at any rate, on disk (Once law).</summary>
public sealed class IdempotencyKeyTests(ITestOutputHelper output)
{
    private const int MessageWrites = 500;

    private static readonly GrpcMethod<PipelineRequest, PipelineResponse> Pipeline =
        new(KvReflection.Descriptor.Services[0], "Pipeline");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Long]
    [Fact]
    public async Task Retry_AfterOtherWritesASplitAMergeAndARestart_IsRecognized()
    {
        await using TestCluster cluster = await StartAsync();
        await RetryAsync(cluster, writes: 150_000);
    }

    [Soak]
    [Fact]
    public async Task MillionsOfKeys_TakeNoMemory_AndFreeTheirSpace()
    {
        await using TestCluster cluster = await StartAsync();
        long[] resident = await RetryAsync(cluster, TestVariables.Number("KV_TEST_KEYED_WRITES", 2_000_000));
        output.WriteLine($"resident MiB after each fifth of the writes: {string.Join(", ", resident)}");
        long before = TableBytes(cluster);
        var idle = Stopwatch.StartNew();
        while (TableBytes(cluster) > before / 5 && idle.Elapsed.TotalMinutes < 12)
        {
            await Task.Delay(5_000, Token);
        }

        output.WriteLine($"tables: {before} bytes, and {TableBytes(cluster)} after {idle.Elapsed.TotalSeconds:0} s");
        Assert.InRange(resident[^1], 0, resident[1] + 32);
        Assert.InRange(TableBytes(cluster), 0, before / 5);
    }

    /// <summary>The block cache is full early, so that any later growth is that of the outcomes.</summary>
    private static Task<TestCluster> StartAsync() => TestCluster.StartAsync(
        stores: 1, regions: 1, "--set", "http.api=true", "--set", "memory.bytesMax=512MiB", "--set",
        "rocksdb.cacheBytes=12MiB");

    /// <summary>Returns the store's resident MiB after each fifth of the other writes.</summary>
    private static async Task<long[]> RetryAsync(TestCluster cluster, int writes)
    {
        string first = await AddAsync(cluster);
        long[] resident = new long[5];
        for (int fifth = 0; fifth < resident.Length; fifth++)
        {
            await WriteAsync(cluster, writes / resident.Length, new Random(fifth));
            resident[fifth] = Process.GetProcessById(cluster.Stores[0].ProcessId).WorkingSet64 >> 20;
        }

        await using KvClient client = await cluster.ConnectAsync();
        await using var admin = new KvAdmin(cluster.Seeds, TimeSpan.FromMinutes(2));
        await admin.SplitRegionAsync(new() { SplitKeys = { ByteString.CopyFromUtf8("m") } }, Token);
        Assert.Equal(first, await AddAsync(cluster));
        await admin.MergeRegionsAsync(new() { RegionId = (await client.PutAsync("z", "")).RegionId }, Token);
        await cluster.KillAsync(0);
        cluster.Start(0);
        await cluster.WaitReadyAsync();

        Assert.Equal(first, await AddAsync(cluster));
        Assert.Equal("1", await client.GetTextAsync("visits"));
        return resident;
    }

    private static async Task<string> AddAsync(TestCluster cluster)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        http.DefaultRequestHeaders.Add("Idempotency-Key", "the first");
        using var response = await http.PostAsync($"http://{cluster.Stores[0].Addresses.Http}/v1/add/visits", null);
        return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(Token);
    }

    /// <summary>Sends what the gateway would, but faster. One key keeps the region from being split for load.</summary>
    private static async Task WriteAsync(TestCluster cluster, int count, Random random)
    {
        using var channel = new GrpcChannel(new Uri($"http://{cluster.Seeds[0]}"));
        using var stream = channel.OpenDuplex(Pipeline, Token);
        while (count > 0)
        {
            await stream.WriteAsync(new() { Requests = { Enumerable.Range(1, MessageWrites).Select(Put) } });
            for (int open = MessageWrites; open > 0;)
            {
                PipelineResponse message = (await stream.ReadAsync())!;
                open -= message.Responses.Count;
                count -= message.Responses.Count(response => response.Write is not null);
            }
        }

        Request Put(int id)
        {
            var identity = new WriteIdentity { Session = IdempotencyKeys.Session };
            identity.Sequence = (ulong)random.NextInt64();
            identity.Stamp = (ulong)DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() * 1_000;
            var put = new Mutation { Key = ByteString.CopyFromUtf8("other") };
            return new Request { Id = (ulong)id, Write = new() { Identity = identity, Mutations = { put } } };
        }
    }

    private static long TableBytes(TestCluster cluster) =>
        new DirectoryInfo(Path.Combine(cluster.Stores[0].DataFolder, "engine")).EnumerateFiles("*.sst")
            .Sum(file => file.Exists ? file.Length : 0);
}
