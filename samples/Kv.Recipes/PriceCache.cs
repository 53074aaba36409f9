using Kv.Client;
using Microsoft.Extensions.Caching.Distributed;

namespace Kv.Recipes;

/// <summary>What is dear to compute, kept for a while and shared by all processes.</summary>
public sealed class PriceCache(IDistributedCache cache, Func<string, Task<string>> lookUp)
{
    private static readonly DistributedCacheEntryOptions TenMinutes =
        new() { AbsoluteExpirationRelativeToNow = TimeSpan.FromMinutes(10) };

    public async Task<string> GetAsync(string product, CancellationToken ct = default)
    {
        string? price = null;
        try
        {
            price = await cache.GetStringAsync($"price/{product}", ct);
            if (price is null)
            {
                price = await lookUp(product);
                await cache.SetStringAsync($"price/{product}", price, TenMinutes, ct);
            }

            return price;
        }
        catch (KvException) when (!ct.IsCancellationRequested)
        {
            // In an outage the cache fails quickly, and prices come from their source.
            return price ?? await lookUp(product);
        }
    }

    internal static async Task RunAsync(IKvClient kv, TextWriter output)
    {
        var services = new ServiceCollection();
        services.AddSingleton(kv);
        services.AddKvDistributedCache();
        await using ServiceProvider provider = services.BuildServiceProvider();
        int lookUps = 0;
        var prices = new PriceCache(provider.GetRequiredService<IDistributedCache>(), _ =>
        {
            lookUps++;
            return Task.FromResult("0.50");
        });
        await prices.GetAsync("apple");
        await output.WriteLineAsync($"price {await prices.GetAsync("apple")} after {lookUps} look-up");
    }
}
