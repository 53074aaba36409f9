using System.Net;
using System.Net.Http.Json;
using System.Text.RegularExpressions;
using Kv.Client.Testing;
using Kv.Recipes;
using Kv.Recipes.Orders;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;

namespace Kv.Client.Extensions.Tests.Recipes;

/// <summary>The programs of docs/guide/recipes.md do what the page says, and the page shows what they are.</summary>
public sealed partial class RecipeTests
{
    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("repository", "Apple: 0.50\nPear: 0.60\n")]
    [InlineData("counter", "visits: 10\norders apart: 1\n")]
    [InlineData("accounts", "ann: 70, bob: 30, more: False\n")]
    [InlineData("index", "Oslo: 1 2, Rome: 0, same address: False\n")]
    [InlineData("large", "read 5000000 bytes\n")]
    [InlineData("cache", "price 0.50 after 1 look-up\n")]
    [InlineData("hybrid", "apple: rendered by the first instance\npear: rendered by the second instance\n")]
    public async Task Recipe_PrintsWhatItDid(string name, string expected)
    {
        await using var fake = new KvFake();
        var output = new StringWriter { NewLine = "\n" };

        await (name switch
        {
            "repository" => ProductRepository.RunAsync(fake.Client, output),
            "accounts" => Accounts.RunAsync(fake.Client, output),
            "index" => UserDirectory.RunAsync(fake.Client, output),
            "large" => LargeValues.RunAsync(fake.Client, output),
            "counter" => Counters.RunAsync(fake.Client, output),
            "hybrid" => ProductPages.RunAsync(fake.Client, output),
            _ => PriceCache.RunAsync(fake.Client, output),
        });

        Assert.Equal(expected, output.ToString());
    }

    [Fact]
    public async Task WebApi_KeepsProducts_AndTellsItsHealth()
    {
        await using var fake = new KvFake();
        await using WebApplication app = WebApi.Build(
            ["--urls=http://127.0.0.1:0", "--Logging:LogLevel:Default=None"],
            builder => builder.Services.AddSingleton<IKvClient>(fake.Client));
        await app.StartAsync(Ct);
        using var http = new HttpClient { BaseAddress = new Uri(app.Urls.Single()) };
        var apple = new Product("apple", "Apple", 0.50m);

        Assert.Equal(HttpStatusCode.NotFound, (await http.GetAsync("/products/apple", Ct)).StatusCode);
        Assert.Equal(HttpStatusCode.Created, (await http.PostAsJsonAsync("/products", apple, Ct)).StatusCode);
        Assert.Equal(HttpStatusCode.Conflict, (await http.PostAsJsonAsync("/products", apple, Ct)).StatusCode);
        Assert.Equal(apple, await http.GetFromJsonAsync<Product>("/products/apple", Ct));
        Assert.Equal("Healthy", await http.GetStringAsync("/healthz", Ct));
    }

    [Fact]
    public async Task OrderService_ShipsEachOrder_PagesItsIndexes_AndKeepsAnAttachment()
    {
        await using var fake = new KvFake();
        await using WebApplication app = OrderService.Build(
            ["--urls=http://127.0.0.1:0", "--Logging:LogLevel:Default=None"],
            builder => builder.Services.AddSingleton<IKvClient>(fake.Client));
        await app.StartAsync(Ct);
        using var http = new HttpClient { BaseAddress = new Uri(app.Urls.Single()) };
        for (int item = 0; item < 25; item++)
        {
            (await http.PostAsync($"/orders?customer=ann&item={item}", null, Ct)).EnsureSuccessStatusCode();
        }

        await Wait.UntilAsync(async () => (await ListAsync("/orders?status=Placed")).Items is [] ? null : "unshipped");
        KvPage<Order> first = await ListAsync("/customers/ann/orders");
        KvPage<Order> last = await ListAsync($"/customers/ann/orders?token={first.ContinuationToken}");
        Assert.Equal(
            Enumerable.Range(0, 25).Reverse().Select(item => $"{item} Shipped"),
            first.Items.Concat(last.Items).Select(order => $"{order.Item} {order.Status}"));
        string attachment = $"/orders/{last.Items[0].Id}/attachment";
        Assert.Equal(HttpStatusCode.NotFound, (await http.GetAsync(attachment, Ct)).StatusCode);
        await http.PutAsync(attachment, new ByteArrayContent(new byte[5_000_000]), Ct);
        Assert.Equal(5_000_000, (await http.GetByteArrayAsync(attachment, Ct)).Length);
        await app.StopAsync(Ct);

        async Task<KvPage<Order>> ListAsync(string path) => (await http.GetFromJsonAsync<KvPage<Order>>(path, Ct))!;
    }

    [Fact]
    public void CodeOfThePage_IsThatOfThePrograms()
    {
        string root = Root();
        string page = File.ReadAllText(Path.Combine(root, "docs", "guide", "recipes.md"));
        string[] files =
        [
            .. Directory.GetFiles(Path.Combine(root, "samples", "Kv.Recipes"), "*.cs"),
            .. Directory.GetFiles(Path.Combine(root, "tests", "Kv.Client.Extensions.Tests", "Recipes"), "Checkout*.cs"),
        ];
        string code = string.Join('\n', files.Select(File.ReadAllText).Select(Plain));

        MatchCollection blocks = CodeBlock().Matches(page);
        MatchCollection recipes = Regex.Matches(page, @"(?<=\| \[`)\w+");
        Assert.NotEmpty(blocks);
        Assert.InRange(recipes.Count, 5, 20);
        Assert.All(recipes, recipe => Assert.Contains($"\"{recipe.Value}\"", code));
        Assert.All(blocks, block => Assert.Contains(Plain(block.Groups[1].Value), code));
    }

    /// <summary>Without indentation, which a page leaves out.</summary>
    private static string Plain(string text) =>
        string.Join('\n', text.Split('\n').Select(line => line.Trim()).Where(line => line.Length > 0));

    internal static string Root()
    {
        DirectoryInfo? folder = new(AppContext.BaseDirectory);
        while (folder is not null && !File.Exists(Path.Combine(folder.FullName, "KvStore.sln")))
        {
            folder = folder.Parent;
        }

        return Assert.IsType<DirectoryInfo>(folder).FullName;
    }

    [GeneratedRegex("```csharp\n(.*?)```", RegexOptions.Singleline)]
    private static partial Regex CodeBlock();
}
