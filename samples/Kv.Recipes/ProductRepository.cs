using System.Text.Json;
using Kv.Client;

namespace Kv.Recipes;

/// <summary>Records of one kind below one prefix.</summary>
public sealed class ProductRepository(IKvClient kv)
{
    public ValueTask<Product?> FindAsync(string id, CancellationToken ct = default) =>
        kv.GetJsonAsync<Product>($"product/{id}", cancellationToken: ct);

    /// <summary>Adds a product; false if its id exists already.</summary>
    public async ValueTask<bool> AddAsync(Product product, CancellationToken ct = default)
    {
        byte[] json = JsonSerializer.SerializeToUtf8Bytes(product, JsonSerializerOptions.Web);
        return (await kv.PutIfAbsentAsync($"product/{product.Id}", json, ct)).Applied;
    }

    /// <summary>Lowers the current price, safely under concurrent updates.</summary>
    public ValueTask<Product> DiscountAsync(string id, decimal percent, CancellationToken ct = default) =>
        kv.UpdateJsonAsync<Product>(
            $"product/{id}",
            held => held is null
                ? throw new KeyNotFoundException($"no product {id}")
                : held with { Price = Math.Round(held.Price * (100 - percent) / 100, 2) },
            cancellationToken: ct);

    /// <summary>Lists all products by id, fetching pages as the caller iterates.</summary>
    public IAsyncEnumerable<Product> ListAsync(CancellationToken ct = default) =>
        kv.ScanPrefixAsync("product/", ct)
            .Select(row => JsonSerializer.Deserialize<Product>(row.Value.Span, JsonSerializerOptions.Web)!);

    internal static async Task RunAsync(IKvClient kv, TextWriter output)
    {
        var products = new ProductRepository(kv);
        await products.AddAsync(new Product("apple", "Apple", 0.50m));
        await products.AddAsync(new Product("pear", "Pear", 0.80m));
        await products.DiscountAsync("pear", percent: 25);
        await foreach (Product product in products.ListAsync())
        {
            await output.WriteLineAsync(FormattableString.Invariant($"{product.Name}: {product.Price:0.00}"));
        }
    }
}
