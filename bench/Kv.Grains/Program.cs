// Measures grain writes per second in one silo, with KvStore's and Redis's storage provider in turns. See run.sh.
using System.Diagnostics;
using Kv.Grains;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using StackExchange.Redis;

if (args is not [var seeds, var redis])
{
    Console.Error.WriteLine("usage: Kv.Grains KVSTORE_SEEDS REDIS_ADDRESS");
    return 2;
}

const int Turns = 5;
using IHost kvSilo = await StartAsync(21_111, silo => silo.AddKvGrainStorageAsDefault()
    .Services.AddKvClient(options => options.Seeds = [seeds]));
using IHost redisSilo = await StartAsync(21_112, silo => silo.AddRedisGrainStorageAsDefault(
    options => options.ConfigurationOptions = ConfigurationOptions.Parse(redis)));
foreach (int callers in new[] { 64, 1 })
{
    List<(double Kv, double Redis)> rates = [];
    for (int turn = 0; turn < 2 + Turns; turn++)
    {
        rates.Add((await MeasureAsync(kvSilo, callers), await MeasureAsync(redisSilo, callers)));
    }

    // The first turns warm up.
    rates = rates[^Turns..];
    string kvRate = Summary(rates.Select(one => one.Kv), "0");
    string redisRate = Summary(rates.Select(one => one.Redis), "0");
    string ratio = Summary(rates.Select(one => one.Kv / one.Redis), "0.00");
    Console.WriteLine($"{callers} callers: KvStore {kvRate}/s, Redis {redisRate}/s, ratio {ratio}");
}

await Task.WhenAll(kvSilo.StopAsync(), redisSilo.StopAsync());
return 0;

static async Task<IHost> StartAsync(int port, Action<ISiloBuilder> addStorage)
{
    HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
    builder.UseOrleans(silo => addStorage(silo.UseLocalhostClustering(port, gatewayPort: 0)));
    IHost host = builder.Build();
    await host.StartAsync();
    return host;
}

static async Task<double> MeasureAsync(IHost silo, int callers)
{
    IGrainFactory grains = silo.Services.GetRequiredService<IGrainFactory>();
    var clock = Stopwatch.StartNew();
    int[] counts = await Task.WhenAll(Enumerable.Range(0, callers).Select(async caller =>
    {
        IWriterGrain grain = grains.GetGrain<IWriterGrain>(caller);
        int count = 0;
        for (; clock.Elapsed.TotalSeconds < 4; count++)
        {
            await grain.WriteAsync();
        }

        return count;
    }));
    return counts.Sum() / clock.Elapsed.TotalSeconds;
}

static string Summary(IEnumerable<double> values, string format)
{
    string[] sorted = [.. values.Order().Select(value => value.ToString(format))];
    return $"{sorted[sorted.Length / 2]} ({sorted[0]} to {sorted[^1]})";
}
