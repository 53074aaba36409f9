using Kv.Client.Testing;
using Kv.Recipes;

namespace Kv.Client.Extensions.Tests.Recipes;

/// <summary>A unit test of code that uses the client, as docs/guide/recipes.md shows it.</summary>
public sealed class CheckoutTests
{
    [Fact]
    public async Task Product_IsAddedOnce()
    {
        await using var fake = new KvFake();
        var products = new ProductRepository(fake.Client);

        Assert.True(await products.AddAsync(new Product("apple", "Apple", 0.50m)));
        Assert.False(await products.AddAsync(new Product("apple", "Another", 9.99m)));
        Assert.Equal("Apple", (await products.FindAsync("apple"))?.Name);
    }

    [Fact]
    public async Task Product_WhoseAnswerIsLost_MayHaveBeenAdded()
    {
        await using var fake = new KvFake(options => options.OperationTimeout = TimeSpan.FromSeconds(2));
        var products = new ProductRepository(fake.Client);
        fake.LosesAnswers = true;

        var error = await Assert.ThrowsAnyAsync<KvException>(
            async () => await products.AddAsync(new Product("apple", "Apple", 0.50m)));

        Assert.True(error.MaybeApplied);
    }
}
