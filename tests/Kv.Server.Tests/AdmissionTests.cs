using System.Net;
using System.Net.Sockets;
using System.Text;
using Google.Protobuf;
using Grpc.Core;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Protocol.V1;
using Kv.Rpc;
using Kv.Server.Admission;
using Kv.Store.Sharing;

namespace Kv.Server.Tests;

/// <summary>What the ports of a store of 512 MiB reserve, reject and release (Memory law, Share law).</summary>
public sealed class AdmissionTests(AdmissionTests.Store store) : IClassFixture<AdmissionTests.Store>
{
    private const int Mebi = 1 << 20;

    private static readonly GrpcMethod<WriteRequest, WriteResponse> Write = new(Gateway.Descriptor, "Write");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Body_ReservesAsItArrives_AndReleasesWhenItsClientLeaves()
    {
        using (TcpClient slow = await BeginUploadAsync(sentBytes: 250_000))
        {
            string address = $"{slow.Client.LocalEndPoint}";
            await WaitForMemoryAsync(memory =>
                memory.Tenants.Any(one => one.Connection == address && one.Used is > 750_000 and < 2 * Mebi));
        }

        await WaitUntilReleasedAsync();
    }

    [Fact]
    public async Task StalledUploads_ThatFillTheMemory_AreAbortedForAnotherCaller()
    {
        var uploads = new List<TcpClient>();
        for (int i = 0; i < 24; i++)
        {
            uploads.Add(await BeginUploadAsync(sentBytes: Mebi - 1));
        }

        var batch = new WriteBatch();
        Enumerable.Range(0, 7).ToList().ForEach(i => batch.Put(new[] { (byte)i }, new byte[Mebi]));
        await WaitForMemoryAsync(memory => memory.Used > memory.Limit);

        Assert.True((await store.Kv.BatchAsync(batch, Token)).AllApplied);

        Assert.Matches("kv_slow_clients_aborted_total [1-9]", (await store.Server.HttpAsync("/metrics")).Body);
        uploads.ForEach(upload => upload.Dispose());
        await WaitUntilReleasedAsync();
    }

    [Fact]
    public async Task HealthWatch_WithLargeHeaders_UsesSharesOfConnectionsCallsAndMemory()
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });

        using HttpResponseMessage open = await WatchHealthAsync(http);

        string address = Assert.Single((await UsageAsync("calls")).Tenants, one => one.Used == 4).Connection;
        Assert.Contains((await UsageAsync("client_connections")).Tenants, one => one.Connection == address);
        Assert.Contains((await UsageAsync("memory")).Tenants, one => one.Connection == address && one.Used > 60_000);
    }

    [Fact]
    public async Task NewConnection_IsServed_WhenOthersHaveUsedUpTheCallsTogether()
    {
        var crowd = new List<IDisposable>();
        for (int i = 0; i < 6; i++)
        {
            var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
            HttpResponseMessage watch;
            do
            {
                watch = await WatchHealthAsync(http);
                crowd.Add(watch);
            }
            while (!watch.Headers.Contains("grpc-status"));

            crowd.Add(http);
        }

        ResourceUsage calls = await UsageAsync("calls");
        try
        {
            await using var late = new KvClient(new KvClientOptions { Seeds = [store.Server.Options.ClientAddress] });
            Assert.Equal("yes"u8.ToArray(), await late.GetAsync("ready"u8.ToArray(), Token));
        }
        finally
        {
            // The other tests share the store, and would wait for its calls.
            crowd.ForEach(one => one.Dispose());
        }

        Assert.True((long)calls.Used >= FairShare.CapacityOf((long)calls.Limit), $"{calls}");
        await WaitUntilReleasedAsync();
    }

    [Fact]
    public async Task TooManyMutations_AreRejectedBeforeTheyAreDecoded()
    {
        var write = new WriteRequest { Mutations = { Enumerable.Repeat(new Mutation(), 500_000) } };

        RpcException error = await RejectedAsync(write);

        Assert.Equal(
            "the message holds 500000 mutations, at most 10000 are allowed (limits.batchCountMax)",
            error.Status.Detail);
    }

    [Fact]
    public async Task Appends_BeyondTheRewriteLimit_AreRejectedWhole()
    {
        await store.Kv.PutAsync("grown"u8.ToArray(), new byte[1_000_000], Token);
        ByteString key = ByteString.CopyFromUtf8("grown");
        var append = new Mutation { Kind = MutationKind.Append, Key = key, Value = key };

        RpcException error = await RejectedAsync(new() { Mutations = { Enumerable.Repeat(append, 140) } });

        Assert.Contains("limits.rewriteBytesMax", error.Status.Detail);
        Assert.Equal(1_000_000, (await store.Kv.GetAsync(key.Memory, Token))!.Length);
    }

    /// <summary>Each waiter has read the value. If it kept that memory, the later ones could not.</summary>
    [Fact]
    public async Task LockWaiters_OnALargeValue_HoldNoResponseWhileTheyWait()
    {
        await store.Kv.PutAsync("locked"u8.ToArray(), new byte[Mebi], Token);
        using TcpClient waiter = await SendAsync("POST /v1/locks/locked?wait_ms=60000", declaredBytes: 0);

        await Wait.UntilAsync(async () => (await UsageAsync("polls")).Used >= 1 ? null : "no lock wait");

        Assert.InRange((await UsageAsync("memory")).Used, 0UL, (ulong)Mebi);
    }

    [Fact]
    public void HeavyCalls_AreQueuedOneAtATime_AndTenantsTakeTurns()
    {
        var pool = new Queue<IThreadPoolWorkItem>();
        var turns = new CpuTurns(pool.Enqueue);
        var flooder = new Tenant("flooder", isUser: true);
        Task[] flood = [.. Enumerable.Range(0, 3).Select(_ => turns.WaitAsync(flooder))];
        Task other = turns.WaitAsync(new Tenant("other", isUser: true));

        foreach (Task next in (Task[])[flood[0], other, flood[1], flood[2]])
        {
            Assert.Single(pool);
            Assert.False(next.IsCompleted);
            pool.Dequeue().Execute();
            Assert.True(next.IsCompleted);
        }

        Assert.Empty(pool);
    }

    /// <summary>Its large header makes it count as four calls.</summary>
    private Task<HttpResponseMessage> WatchHealthAsync(HttpClient http)
    {
        string url = $"http://{store.Server.Options.ClientAddress}/grpc.health.v1.Health/Watch";
        var watch = new HttpRequestMessage(HttpMethod.Post, url)
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = new ByteArrayContent(new byte[5]) { Headers = { ContentType = new("application/grpc") } },
            Headers = { { "baggage", new string('b', 30_000) } },
        };
        return http.SendAsync(watch, HttpCompletionOption.ResponseHeadersRead, Token);
    }

    private Task<RpcException> RejectedAsync(WriteRequest write) => Assert.ThrowsAsync<RpcException>(
        async () => await store.Server.Channel.CallUnaryAsync(Write, write, cancellationToken: Token));

    private async Task<TcpClient> BeginUploadAsync(int sentBytes)
    {
        TcpClient socket = await SendAsync("PUT /v1/keys/slow", Mebi);
        await socket.GetStream().WriteAsync(new byte[sentBytes], Token);
        return socket;
    }

    private async Task<TcpClient> SendAsync(string line, int declaredBytes)
    {
        IPEndPoint port = store.Server.Options.ListenHttp;
        var socket = new TcpClient(port.AddressFamily);
        await socket.ConnectAsync(port, Token);
        string head = $"{line} HTTP/1.1\r\nHost: localhost\r\nContent-Length: {declaredBytes}\r\n\r\n";
        await socket.GetStream().WriteAsync(Encoding.ASCII.GetBytes(head), Token);
        return socket;
    }

    private async Task<ResourceUsage> UsageAsync(string resource) =>
        (await store.Admin.DiagnoseAsync(new() { Brief = true }, Token)).Usage.Single(one => one.Resource == resource);

    private Task WaitForMemoryAsync(Func<ResourceUsage, bool> holds) =>
        Wait.UntilAsync(async () => await UsageAsync("memory") is var memory && holds(memory) ? null : $"{memory}");

    /// <summary>The client's stream and the question itself remain.</summary>
    private Task WaitUntilReleasedAsync() =>
        WaitForMemoryAsync(memory => memory.Used <= PortCall.AdministrationBytes + (2 * PortCall.CallBytes));

    public sealed class Store : IAsyncLifetime
    {
        internal RunningServer Server { get; } = new(
            "unused", TestPorts.Addresses(3), "--engine", "memory", "--set", "http.api=true", "--set",
            "memory.bytesMax=512MiB");

        public KvClient Kv => field ??= new(
            new KvClientOptions { Seeds = [Server.Options.ClientAddress], OperationTimeout = TimeSpan.FromMinutes(2) });

        public KvAdmin Admin => field ??= new([Server.Options.ClientAddress], TimeSpan.FromMinutes(2));

        public async ValueTask InitializeAsync() => await Kv.PutAsync("ready", "yes");

        public async ValueTask DisposeAsync()
        {
            await Kv.DisposeAsync();
            await Admin.DisposeAsync();
            await Server.DisposeAsync();
        }
    }
}
