// Runs one of the recipes of docs/guide/recipes.md:
//
//   dotnet run --project samples/Kv.Recipes -- repository 127.0.0.1:7400
//
// Without an address it runs over a cluster in memory.
using Kv.Client;
using Kv.Client.Testing;
using Kv.Recipes;
using Kv.Recipes.Orders;

string recipe = args.FirstOrDefault() ?? "";
await using KvFake? fake = args.Length < 2 ? new KvFake() : null;
await using KvClient kv = fake?.Client ?? await KvClient.ConnectAsync(args[1]);
switch (recipe)
{
    case "repository":
        await ProductRepository.RunAsync(kv, Console.Out);
        return 0;
    case "counter":
        await Counters.RunAsync(kv, Console.Out);
        return 0;
    case "accounts":
        await Accounts.RunAsync(kv, Console.Out);
        return 0;
    case "index":
        await UserDirectory.RunAsync(kv, Console.Out);
        return 0;
    case "large":
        await LargeValues.RunAsync(kv, Console.Out);
        return 0;
    case "orders":
        await OrderService.Build([], builder => builder.Services.AddSingleton<IKvClient>(kv)).RunAsync();
        return 0;
    case "cache":
        await PriceCache.RunAsync(kv, Console.Out);
        return 0;
    case "hybrid":
        await ProductPages.RunAsync(kv, Console.Out);
        return 0;
    case "web":
        await using (WebApplication app = WebApi.Build([], builder => builder.Services.AddSingleton<IKvClient>(kv)))
        {
            await app.RunAsync();
        }

        return 0;
    default:
        Console.Error.WriteLine(
            "usage: Kv.Recipes repository|counter|accounts|index|large|orders|cache|hybrid|web [HOST:PORT,...]");
        return 2;
}
