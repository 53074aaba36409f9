using Google.Protobuf;
using Kv.Client;
using Kv.Cluster.Tests.Overload;
using Kv.Ctl.Playground;
using Kv.Protocol.V1;

namespace Kv.Cluster.Tests.Releases;

/// <summary>A log that 0.3.0 cannot apply within its memory is applied today (Memory law).</summary>
[Long]
public sealed class CrashLoopTests
{
    private const int StoredBytes = 1_000_000;
    private const int Appends = 600;

    private static readonly TimeSpan Patience = Timeout.InfiniteTimeSpan;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task ClusterThatRunsOutOfMemoryAtEveryStart_StartsWithTheNewBinary_AndHasAllItsData()
    {
        using var folder = new TemporaryFolder();
        string[] settings = ["--set", "memory.bytesMax=512MiB"];
        using LocalCluster old =
            LocalCluster.Open(folder["stores"], 3, Release.Program("0.3.0", "kvserver"), settings).OwnedByTest();
        using LocalCluster updated = LocalCluster.Open(folder["stores"], 3, Programs.KvServer, settings).OwnedByTest();
        await using var client =
            new KvClient(new KvClientOptions { Seeds = old.Seeds, OperationTimeout = TimeSpan.FromMinutes(2) });
        try
        {
            old.Start();
            await old.FoundAsync([], Patience, Token);
            await old.WaitReadyAsync(Patience, Token);
            await client.PutAsync("before", "kept", Token);
            await client.PutAsync("large"u8.ToArray(), new byte[StoredBytes], Token);
            await SendAppendsAsync(old.Seeds[0], WaitForCrashAsync(old));
            old.Start();
            await WaitForCrashAsync(old);

            updated.Start();
            await updated.WaitReadyAsync(Patience, Token);

            Assert.Equal("kept", await client.GetTextAsync("before", Token));
            Assert.Equal(StoredBytes + Appends, (await client.GetAsync("large"u8.ToArray(), Token))!.Length);
            Assert.Empty(await updated.StopAsync(Patience));
        }
        finally
        {
            await old.KillAndKeepLogsAsync();
            await updated.KillAndKeepLogsAsync();
        }
    }

    private static async Task SendAppendsAsync(string address, Task crash)
    {
        var append =
            new Mutation { Kind = MutationKind.Append, Key = Dataset.Text("large"), Value = Dataset.Text("+") };
        byte[] write =
            Flood.Framed(new WriteRequest { Mutations = { Enumerable.Repeat(append, Appends) } }.ToByteArray());
        using HttpClient http = Flood.NewClient();
        Task sending = http.SendAsync(Flood.GrpcCall(address, "kv.v1.Gateway/Write", write, token: null), Token);
        await crash;
        await sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Waits until a majority has ended, and kills the rest.</summary>
    private static async Task WaitForCrashAsync(LocalCluster cluster)
    {
        await Wait.UntilAsync(() => cluster.Stores.Count(store => store.IsRunning) < 2);
        Assert.Contains(
            cluster.Stores.SelectMany(store => store.LogLines(64 << 10)), line => line.Contains("OutOfMemory"));
        await Task.WhenAll(cluster.Stores.Select(store => store.KillAsync(Token)));
    }
}
