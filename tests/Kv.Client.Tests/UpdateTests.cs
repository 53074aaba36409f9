using System.Text.Json.Serialization;

namespace Kv.Client.Tests;

/// <summary>Changes that depend on what a key holds, and values as JSON.</summary>
public sealed partial class UpdateTests
{
    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Increment_ByManyAtOnce_CountsEach()
    {
        await using LoopbackCluster cluster = await LoopbackCluster.StartAsync(1);
        await using KvClient client = await cluster.ConnectAsync();

        long[] sums = await Task.WhenAll(
            Enumerable.Range(0, 20).Select(_ => client.IncrementAsync("visits", cancellationToken: Ct).AsTask()));

        Assert.Equal(Enumerable.Range(1, 20).Select(i => (long)i), sums.Order());
        Assert.Equal(-5, await client.IncrementAsync("visits", by: -25, Ct));
        Assert.Equal("-5", await client.GetTextAsync("visits", Ct));
    }

    [Fact]
    public async Task Increment_OfWhatIsNoNumber_IsRefused()
    {
        await using LoopbackCluster cluster = await LoopbackCluster.StartAsync(1);
        await using KvClient client = await cluster.ConnectAsync();
        await client.PutAsync("text", "12 apples", Ct);
        await client.PutAsync("full", "9223372036854775807", Ct);

        var text = await Assert.ThrowsAsync<KvInvalidRequestException>(async () => await client.IncrementAsync("text"));
        var full = await Assert.ThrowsAsync<KvInvalidRequestException>(async () => await client.IncrementAsync("full"));

        Assert.Equal("key: \"text\" holds \"12 apples\", which is not a 64-bit decimal integer", text.Message);
        Assert.Equal("by", full.Argument);
        Assert.Equal("9223372036854775807", await client.GetTextAsync("full", Ct));
    }

    [Fact]
    public async Task Update_SeesWhatOthersWroteMeanwhile()
    {
        await using LoopbackCluster cluster = await LoopbackCluster.StartAsync(1);
        await using KvClient client = await cluster.ConnectAsync();
        await client.PutAsync("k", "a", Ct);
        var seen = new List<string>();

        byte[]? now = await client.UpdateAsync(
            "k",
            held =>
            {
                seen.Add(System.Text.Encoding.UTF8.GetString(held!));
                if (seen.Count == 1)
                {
                    client.PutAsync("k", "b", Ct).AsTask().GetAwaiter().GetResult();
                }

                return [.. held!, (byte)'!'];
            },
            Ct);

        Assert.Equal(["a", "b"], seen);
        Assert.Equal("b!"u8, now!);
        Assert.Equal("b!", await client.GetTextAsync("k", Ct));
        Assert.Null(await client.UpdateAsync("k", _ => null, Ct));
        Assert.False(await client.ExistsAsync("k", Ct));
        Assert.Null(await client.UpdateAsync("k", _ => null, Ct));
    }

    [Fact]
    public async Task Json_RoundTripsWithAndWithoutGeneratedTypes()
    {
        await using LoopbackCluster cluster = await LoopbackCluster.StartAsync(1);
        await using KvClient client = await cluster.ConnectAsync();

        await client.PutJsonAsync("basket", new Basket("ann", 2), cancellationToken: Ct);
        Assert.Equal("""{"owner":"ann","items":2}""", await client.GetTextAsync("basket", Ct));
        Assert.Equal(new Basket("ann", 2), await client.GetJsonAsync<Basket>("basket", cancellationToken: Ct));
        Assert.Null(await client.GetJsonAsync<Basket>("none", cancellationToken: Ct));

        Basket changed = await client.UpdateJsonAsync(
            "basket", held => held! with { Items = held.Items + 1 }, BasketJson.Default.Basket, Ct);
        Assert.Equal(3, changed.Items);
        Assert.Equal(changed, await client.GetJsonAsync("basket", BasketJson.Default.Basket, Ct));
        await client.PutAsync("basket", "{", Ct);
        await Assert.ThrowsAsync<System.Text.Json.JsonException>(
            async () => await client.GetJsonAsync("basket", BasketJson.Default.Basket, Ct));
    }

    internal sealed record Basket(string Owner, int Items);

    [JsonSourceGenerationOptions(System.Text.Json.JsonSerializerDefaults.Web)]
    [JsonSerializable(typeof(Basket))]
    internal sealed partial class BasketJson : JsonSerializerContext;
}
