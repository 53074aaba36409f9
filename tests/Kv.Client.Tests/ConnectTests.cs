namespace Kv.Client.Tests;

/// <summary>Addresses as people give them, and clients whose cluster is not there yet, or no more.</summary>
public sealed class ConnectTests
{
    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("a:1", "a:1")]
    [InlineData("a:1,b:2", "a:1 b:2")]
    [InlineData(" a:1 , kv_2:2,", "a:1 kv_2:2")]
    [InlineData("http://kv-1.example:7400/", "kv-1.example:7400")]
    [InlineData("HTTP://127.0.0.1:7400", "127.0.0.1:7400")]
    [InlineData("[::1]:7400,a:1,a:1", "[::1]:7400 a:1")]
    public async Task Seeds_InOneText_AreTaken(string seeds, string expected)
    {
        await using var client = new KvClient(seeds);

        Assert.Equal(expected, string.Join(' ', client.Options.Seeds));
    }

    [Theory]
    [InlineData("", "name at least one store")]
    [InlineData(" , ", "name at least one store")]
    [InlineData("localhost", "'localhost' has no port")]
    [InlineData("[::1]", "'[::1]' has no port")]
    [InlineData("::1:7400", "'::1:7400' is not an address")]
    [InlineData("a:1,b:0", "'b:0' has no port from 1 to 65535")]
    [InlineData("a:1,b:70000", "'b:70000' has no port from 1 to 65535")]
    [InlineData("a:x", "'a:x' has no port from 1 to 65535")]
    [InlineData("http://a:1/path", "'http://a:1/path' has no port from 1 to 65535")]
    [InlineData("https://a:1,http://b:1", "'http://b:1' asks for no TLS")]
    [InlineData("redis://a:1", "'redis://a:1' has an unsupported scheme")]
    [InlineData("user@a:1", "'user@a:1' is not an address")]
    [InlineData("a b:1", "'a b:1' is not an address")]
    [InlineData(":7400", "':7400' has no port")]
    public async Task Seeds_ThatAreNone_AreRefusedAtOnceByName(string seeds, string why)
    {
        Task<KvClient> connecting = KvClient.ConnectAsync(seeds);

        Assert.True(connecting.IsFaulted, "the client tried to connect");
        var error = await Assert.ThrowsAsync<KvInvalidRequestException>(() => connecting);
        Assert.Contains(why, error.Message);
        Assert.Contains("127.0.0.1:7400", error.Message);
    }

    [Fact]
    public async Task Connect_ByTheListOfThePlayground_FindsTheCluster()
    {
        await using LoopbackCluster cluster = await LoopbackCluster.StartAsync(2);

        await using KvClient client = await KvClient.ConnectAsync(
            $"{cluster.AddressOf(1)},http://{cluster.AddressOf(2)}", Ct);

        Assert.Equal([cluster.AddressOf(1), cluster.AddressOf(2)], client.Options.Seeds);
        Assert.Equal(2, (await client.StoresAsync(Ct)).Count);
    }

    [Fact]
    public async Task LazyClient_BeforeItsCluster_WorksOnceThatIsThere()
    {
        int port = FreePort();
        await using KvClient client = await KvClient.ConnectAsync(
            new KvClientOptions
            {
                Seeds = [$"127.0.0.1:{port}"],
                ConnectLazily = true,
                OperationTimeout = TimeSpan.FromMilliseconds(300),
                AttemptTimeout = TimeSpan.FromMilliseconds(100),
            },
            Ct);

        var error = await Assert.ThrowsAsync<KvUnavailableException>(async () => await client.PutAsync("k", "v", Ct));
        Assert.StartsWith($"no store responded at 127.0.0.1:{port}; is the cluster running", error.Message);
        Assert.False(error.MaybeApplied);

        await using LoopbackCluster cluster = await LoopbackCluster.StartAsync(1, port);
        string? value = null;
        await Wait.UntilAsync(async () =>
        {
            await client.PutAsync("k", "v", Ct);
            value = await client.GetTextAsync("k", Ct);
            return null;
        });

        Assert.Equal("v", value);
    }

    [Fact]
    public async Task ClosedClient_RefusesAsUnavailable()
    {
        var client = new KvClient("127.0.0.1:1");
        client.Dispose();
        client.Dispose();

        var error = await Assert.ThrowsAsync<KvUnavailableException>(async () => await client.GetAsync("k", Ct));
        Assert.Equal("the client was closed", error.Message);
        await client.DisposeAsync();
    }

    [Fact]
    public async Task Dispose_EndsOperationsUnderWay()
    {
        await using LoopbackCluster cluster = await LoopbackCluster.StartAsync(1);
        KvClient client = await cluster.ConnectAsync();
        cluster.IsMute = true;
        Task<byte[]?> get = client.GetAsync("a", Ct).AsTask();

        client.Dispose();

        await Assert.ThrowsAsync<KvUnavailableException>(() => get);
    }

    private static int FreePort()
    {
        using var listener = new System.Net.Sockets.TcpListener(System.Net.IPAddress.Loopback, 0);
        listener.Start();
        return ((System.Net.IPEndPoint)listener.LocalEndpoint).Port;
    }
}
