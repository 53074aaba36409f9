using Kv.Client.Testing;

namespace Kv.Orleans.Tests.Differential;

/// <summary>Random calls give the same results from our providers as from Orleans's providers for Redis.</summary>
[Long]
public sealed class RedisComparisonTests(ITestOutputHelper output)
{
    private const int CallCount = 5_000;

    [Theory]
    [InlineData(
        "storage", "write done", "write InconsistentStateException", "clear done", "clear InconsistentStateException")]
    [InlineData("reminders", "remove True", "remove False", "range")]
    [InlineData("members", "insert True", "insert False", "update True", "update False", "heartbeat", "cleanup")]
    public async Task RandomCalls_Agree(string provider, params string[] required)
    {
        int seed = (int)(TestVariables.Seed() % int.MaxValue);
        await using Valkey valkey = await Valkey.StartAsync();
        await using KvTestCluster cluster = await KvTestCluster.StartAsync(1);
        await using Providers ours = Providers.On(cluster.Client);
        foreach (Providers side in new[] { valkey.Providers, ours })
        {
            await side.Table.InitializeMembershipTableAsync(true);
            await side.Reminders.StartAsync();
        }

        (RandomCaller Redis, RandomCaller Kv) callers = (new(valkey.Providers, seed), new(ours, seed));
        List<string> results = [];
        for (int call = 0; call < CallCount; call++)
        {
            Watchdog.Current.ReachCount("calls", call, CallCount);
            string expected = await CallAsync(callers.Redis);
            string actual = await CallAsync(callers.Kv);
            Assert.True(expected == actual, $"call {call}\nRedis: {expected}\nKvStore: {actual}");
            results.Add(actual.Split(':')[0]);
        }

        output.WriteLine(string.Join(", ", results.CountBy(one => one)));
        Assert.All(required, one => Assert.Contains(one, results));

        Task<string> CallAsync(RandomCaller caller) => provider switch
        {
            "storage" => caller.CallStorageAsync(),
            "reminders" => caller.CallRemindersAsync(),
            _ => caller.CallTableAsync(),
        };
    }
}
