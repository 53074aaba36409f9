using System.Net;
using System.Net.Sockets;
using Google.Protobuf;
using Kv.Client;
using Kv.Protocol.V1;
using Kv.Rpc;
using Kv.Rpc.Client;

namespace Kv.Cluster.Tests.Memory;

/// <summary>A store with the smallest memory budget, under loads that want many times as much.</summary>
[Soak]
public sealed class MemoryBudgetTests(ITestOutputHelper output)
{
    private const int Callers = 200;
    private const int BudgetMiB = 512;

    private static readonly GrpcMethod<PutRequest, WriteResponse> Put = new(KvReflection.Descriptor.Services[0], "Put");

    /// <summary>How an HTTP/2 client begins, with empty settings.</summary>
    private static readonly byte[] Preface = [.. "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8, 0, 0, 0, 4, 0, 0, 0, 0, 0];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task LargePutsScansAndConnections_StayWithinTheBudget()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            stores: 1, regions: 4, "--set", $"memory.bytesMax={BudgetMiB}MiB");
        byte[] value = System.Security.Cryptography.RandomNumberGenerator.GetBytes(1 << 20);

        await LoadAsync("unary puts of 1 MiB", async (caller, isOver) =>
        {
            using var channel = GrpcChannel.To(
                cluster.Seeds[0], new GrpcChannelOptions { ConnectTimeout = Timeout.InfiniteTimeSpan });
            var put = new PutRequest { Key = ByteString.CopyFrom((byte)caller), Value = ByteString.CopyFrom(value) };
            while (!isOver())
            {
                WriteResponse response = await channel.CallUnaryAsync(Put, put, cancellationToken: Token);
                await Task.Delay(response.RegionError is null ? 0 : 200, Token);
            }
        });
        await LoadAsync("client puts of 1 MiB", async (caller, isOver) =>
        {
            await using KvClient client = await cluster.ConnectAsync();
            while (!isOver())
            {
                await client.PutAsync(new[] { (byte)caller }, value, Token);
            }
        });
        await LoadAsync("scanners", async (_, isOver) =>
        {
            await using KvClient client = await cluster.ConnectAsync();
            while (!isOver())
            {
                Assert.Equal(3, await client.ScanAsync(new ScanOptions { Limit = 3 }, Token).CountAsync(Token));
            }
        });
        await LoadAsync("10,000 connections", async (_, _) =>
        {
            TcpClient[] sockets = [.. Enumerable.Range(0, 10_000 / Callers).Select(static _ => new TcpClient())];
            foreach (TcpClient socket in sockets)
            {
                await socket.ConnectAsync(IPEndPoint.Parse(cluster.Seeds[0]), Token);
                await socket.Client.SendAsync(Preface, Token);
            }

            await Task.Delay(10_000, Token);
            Array.ForEach(sockets, static socket => socket.Dispose());
        });

        async Task LoadAsync(string name, Func<int, Func<bool>, Task> call)
        {
            Task end = Task.Delay(15_000, Token);
            await Task.WhenAll(Enumerable.Range(0, Callers).Select(caller => call(caller, () => end.IsCompleted)));
            string peak = File.ReadLines($"/proc/{cluster.Stores[0].ProcessId}/status")
                .Single(static line => line.StartsWith("VmHWM:", StringComparison.Ordinal));
            long peakMiB = long.Parse(peak.Split(' ', '\t')[^2], null) / 1024;
            output.WriteLine($"{name}: peak resident memory so far {peakMiB} MiB");
            await using KvClient client = await cluster.ConnectAsync();
            await client.PutAsync("alive", name, Token);
            Assert.InRange(peakMiB, 1, BudgetMiB - 1);
        }
    }
}
