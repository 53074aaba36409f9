using System.Text;

namespace Kv.Client.Tests;

/// <summary>
/// Calls as people write them first. That this file compiles is half of what it shows; what the calls do is the other.
/// </summary>
public sealed class CallShapeTests
{
    private static readonly byte[] Bytes = [0, 65, 1];

    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    [Fact]
    public async Task TextKeysWithBytes_AreWrittenAsGiven()
    {
        await using LoopbackCluster cluster = await LoopbackCluster.StartAsync(2);
        await using KvClient client = await cluster.ConnectAsync();

        await client.PutAsync("k", Bytes);
        Assert.Equal(Bytes, await client.GetAsync("k", Ct));
        await client.PutAsync("k", Bytes.AsMemory(1), Ct);
        Assert.Equal(Bytes[1..], await client.GetAsync("k"u8.ToArray(), Ct));

        await client.BatchAsync(new WriteBatch().Put("k", Bytes).PutIfAbsent("l", Bytes), Ct);
        Assert.Equal(Bytes, (await client.GetWithRevisionAsync("l"))?.Value);
        Assert.Equal(Bytes, (await client.GetWithRevisionAsync("k", Ct))?.Value);
        Assert.True(await client.ExistsAsync("l", Ct));
        Assert.Equal(2, (await client.MultiGetAsync(["k", "l"], Ct)).Count(value => value is not null));
    }

    [Fact]
    public async Task ConditionalWritesOfText_TakeBytes()
    {
        await using LoopbackCluster cluster = await LoopbackCluster.StartAsync(1);
        await using KvClient client = await cluster.ConnectAsync();
        ReadOnlyMemory<byte> value = "red"u8.ToArray();

        Assert.True((await client.PutIfAbsentAsync("k", value, Ct)).Applied);
        Assert.True((await client.CompareAndPutAsync("k", KvExpectation.Value("red"), "blue"u8.ToArray(), Ct)).Applied);
        ValueWithRevision? before = await client.GetAndPutAsync("k", value, Ct);

        Assert.Equal("blue", Encoding.UTF8.GetString(before!.Value.Value));
        Assert.Equal("red", await client.GetTextAsync("k", Ct));
        Assert.Equal(new SequenceBlock(0, 1), await client.NextSequenceAsync("k", Ct));
    }

    [Fact]
    public async Task Literals_StandForTheDefaultOptions()
    {
        await using LoopbackCluster cluster = await LoopbackCluster.StartAsync(1);
        await using KvClient client = await cluster.ConnectAsync();

        await client.PutAsync("k", "", default);
        Assert.Equal("", await client.GetTextAsync("k", default));
        Assert.Empty((await client.GetAsync("k", null))!);
        Assert.Equal(new SequenceBlock(0, 1), await client.NextSequenceAsync("k", default(int) + 1));
    }

    [Fact]
    public async Task ScanBounds_AreTextOrBytes()
    {
        await using LoopbackCluster cluster = await LoopbackCluster.StartAsync(2);
        await using KvClient client = await cluster.ConnectAsync();
        await client.BatchAsync(new WriteBatch().Put("a1", "").Put("a2", "").Put("b", "").Put("z", ""), Ct);

        Assert.Equal("a1 a2", await KeysAsync(client.ScanAsync(new ScanOptions { Prefix = "a" }, Ct)));
        Assert.Equal("a1 a2", await KeysAsync(client.ScanAsync(new ScanOptions { Prefix = "a"u8.ToArray() }, Ct)));
        Assert.Equal("a2 b", await KeysAsync(client.ScanAsync(new ScanOptions { Start = "a2", End = "c" }, Ct)));
        Assert.Equal("a1 a2", await KeysAsync(client.ScanPrefixAsync("a"u8.ToArray(), Ct)));

        ReadOnlyMemory<byte> prefix = new ScanOptions { Prefix = "ä" }.Prefix;
        Assert.Equal("ä"u8, prefix.Span);
    }

    [Fact]
    public void ScanOptions_CompareAndPrintTheirBounds()
    {
        byte[] start = [97];
        var one = new ScanOptions { Start = start, Limit = 3 };

        Assert.Equal(one, new ScanOptions { Start = start, Limit = 3 });
        Assert.NotEqual(one, one with { Start = "b" });
        Assert.Equal("a", (one with { Limit = 4 }).Start.ToString());
        Assert.StartsWith("ScanOptions { Start = a, End = , Prefix = , Limit = 3,", one.ToString());
    }

    [Fact]
    public void ClientOptions_AreSetAsOptionsOfAHostAre()
    {
        Action<KvClientOptions> configure = options =>
        {
            options.Seeds = ["127.0.0.1:7400"];
            options.OperationTimeout = TimeSpan.FromSeconds(3);
        };
        var options = new KvClientOptions();
        configure(options);

        Assert.Equal(
            new KvClientOptions { Seeds = options.Seeds, OperationTimeout = TimeSpan.FromSeconds(3) }, options);
        Assert.NotEqual(options, options with { OperationsMax = 1 });
        Assert.Equal(1, options.ToString().Split("OperationTimeout = 00:00:03").Length - 1);
    }

    [Fact]
    public async Task Options_SetAfterwards_DoNotReachTheClient()
    {
        var options = new KvClientOptions { Seeds = ["127.0.0.1:1"], OperationsMax = 7 };
        await using var client = new KvClient(options);
        options.OperationsMax = 8;

        Assert.Equal(7, client.Options.OperationsMax);
    }

    private static async Task<string> KeysAsync(IAsyncEnumerable<KeyValueEntry> rows)
    {
        var keys = new List<string>();
        await foreach (KeyValueEntry row in rows)
        {
            keys.Add(row.KeyText);
        }

        return string.Join(' ', keys);
    }
}
