using Kv.Base;
using Kv.Client;
using Kv.Cluster.Tests.Foreign;

namespace Kv.Cluster.Tests.Conformance;

/// <summary>What one client makes, every other can use.</summary>
[Clients]
public sealed class InteroperationTests : IAsyncLifetime
{
    private TestCluster? _cluster;
    private Driver[] _clients = [];

    private IEnumerable<(Driver One, Driver Other, string Name)> Pairs =>
        from one in _clients.Index()
        from other in _clients.Index()
        where one.Index != other.Index
        select (one.Item, other.Item, $"{Driver.Clients[one.Index]}-{Driver.Clients[other.Index]}");

    public async ValueTask InitializeAsync()
    {
        string[][] commands = [.. Driver.Clients.Select(Driver.CommandOf)];
        _cluster = await TestCluster.StartAsync(stores: 1, regions: 4);
        _clients = await Task.WhenAll(commands.Select(command => Driver.StartAsync(command, _cluster.Seeds)));
    }

    public ValueTask DisposeAsync()
    {
        Array.ForEach(_clients, static client => client.Dispose());
        return _cluster?.DisposeAsync() ?? default;
    }

    [Fact]
    public async Task Tuples_HaveTheSameBytes_AlsoAfterUnpacking()
    {
        foreach (object?[] tuple in TupleEncodingTests.Draw(new DeterministicRandom(TestVariables.Seed()))[..1_000])
        {
            string[] words = [.. tuple.Select(value => string.Join(':', TupleEncodingTests.Describe(value)))];
            Assert.All(
                await Task.WhenAll(_clients.Select(client => client.CallAsync("pack", words))),
                packed => Assert.Equal(Convert.ToHexStringLower(KvTuple.Pack(tuple)), packed));
        }
    }

    [Fact]
    public async Task PageTokensAndCursors_AreContinuedByEveryOther()
    {
        foreach ((Driver one, Driver other, string name) in Pairs)
        {
            await one.CallAsync("batch", $"{name}/a", $"{name}/b", $"{name}/é");
            string token = (await one.CallAsync("page", $"{name}/", "")).Split(' ')[0];
            Assert.Equal($"none {name}/é", await other.CallAsync("page", $"{name}/", token));

            string cursor = (await one.CallAsync("catch_up", $"{name}/", "")).Split(' ')[0];
            await one.CallAsync("put", $"{name}/later", "");
            Assert.Equal([$"{name}/later"], (await other.CallAsync("catch_up", $"{name}/", cursor)).Split(' ')[1..]);
        }
    }

    [Fact]
    public Task Locks_ExcludeEveryOther() => Task.WhenAll(Pairs.Select(async pair =>
    {
        (Driver one, Driver other, string name) = pair;
        string first = await one.CallAsync("lock", name, "3600");
        Task<string> second = other.CallAsync("lock", name, "3600");
        await Wait.UntilAsync(async () => await one.CallAsync("scan", $"{name}#") == "" ? "no ticket" : null);
        Assert.False(second.IsCompleted);
        await one.CallAsync("unlock", name);
        Assert.True(ulong.Parse(await second, null) > ulong.Parse(first, null));
        await other.CallAsync("fenced_put", name, $"by/{name}");
    }));

    [Fact]
    public Task Jobs_AreRunByEveryOther() => Task.WhenAll(Pairs.Select(async pair =>
    {
        (Driver one, Driver other, string name) = pair;
        string id = await one.CallAsync("enqueue", name, "0");
        other.RunInBackground("work", name, "60");
        await Wait.UntilAsync(() => other.HasSeen(id));
        await Wait.UntilAsync(async () => await one.CallAsync("get", $"done/{id}") == "1" ? null : $"{name}: not done");
    }));
}
