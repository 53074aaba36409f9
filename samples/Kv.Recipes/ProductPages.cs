using Kv.Client;
using Microsoft.Extensions.Caching.Hybrid;

namespace Kv.Recipes;

/// <summary>Rendered pages, cached in each process for seconds and in the cluster for minutes.</summary>
public sealed class ProductPages(HybridCache cache, Func<string, Task<string>> render)
{
    public static void AddCache(IServiceCollection services)
    {
        services.AddKvDistributedCache();
        services.AddHybridCache(options => options.DefaultEntryOptions = new HybridCacheEntryOptions
        {
            Expiration = TimeSpan.FromMinutes(10),
            LocalCacheExpiration = TimeSpan.FromSeconds(5),
        });
    }

    public ValueTask<string> GetAsync(string product, CancellationToken ct = default) =>
        cache.GetOrCreateAsync($"page/{product}", async _ => await render(product), cancellationToken: ct);

    internal static async Task RunAsync(IKvClient kv, TextWriter output)
    {
        await using ServiceProvider first = NewInstance(kv);
        await using ServiceProvider second = NewInstance(kv);
        await first.GetRequiredService<HybridCache>().SetAsync("page/apple", "rendered by the first instance");
        var pages = new ProductPages(
            second.GetRequiredService<HybridCache>(), _ => Task.FromResult("rendered by the second instance"));
        await output.WriteLineAsync($"apple: {await pages.GetAsync("apple")}");
        await output.WriteLineAsync($"pear: {await pages.GetAsync("pear")}");
    }

    private static ServiceProvider NewInstance(IKvClient kv)
    {
        var services = new ServiceCollection();
        services.AddSingleton(kv);
        AddCache(services);
        return services.BuildServiceProvider();
    }
}
