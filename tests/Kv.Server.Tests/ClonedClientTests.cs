using Kv.Client;
using Kv.Client.Core;
using Kv.Client.Hosting;
using Kv.Protocol.Commands;

namespace Kv.Server.Tests;

/// <summary>Two clients begin with the same session and sequence, as the clones of a virtual machine do.</summary>
public sealed class ClonedClientTests(HttpApiTests.Store store) : IClassFixture<HttpApiTests.Store>
{
    [Fact]
    public async Task EqualWrites_OfTwoClones_AreBothApplied()
    {
        var session = new SessionId(1, 1);
        await using KvClient one = Clone(session), other = Clone(session);
        var sums = new List<long>();

        for (int round = 0; round < 10; round++)
        {
            sums.Add(await one.AddAsync("clones", 1));
            sums.Add(await other.AddAsync("clones", 1));
        }

        Assert.Equal(Enumerable.Range(1, 20).Select(sum => (long)sum), sums);
    }

    [Fact]
    public async Task Transactions_OfTwoClones_AreBothCommitted()
    {
        var session = new SessionId(2, 2);
        await using KvClient one = Clone(session), other = Clone(session);

        foreach (KvClient client in Enumerable.Range(0, 20).Select(turn => turn % 2 == 0 ? one : other))
        {
            await client.TransactAsync(tx =>
            {
                tx.Add("b-clones", 1);
                tx.Add("z-clones", 1);
                return Task.CompletedTask;
            });
        }

        Assert.Equal(("20", "20"), (await one.GetTextAsync("b-clones"), await one.GetTextAsync("z-clones")));
    }

    /// <summary>The limit that the manual states, and the proof that these clients are clones.</summary>
    [Fact]
    public async Task Write_OfACloneWhoseKernelDrawsTheSameNumbers_PassesForARetry()
    {
        var session = new SessionId(3, 3);
        await using KvClient one = Clone(session, static () => 7), other = Clone(session, static () => 7);

        await one.PutAsync("same", "one");
        await other.PutAsync("same", "other");

        Assert.Equal("one", await other.GetTextAsync("same"));
    }

    private KvClient Clone(SessionId session, Func<ulong>? entropy = null) => KvClient.Create(
        new() { Seeds = [store.Server.Options.ClientAddress], OperationTimeout = TimeSpan.FromMinutes(2) },
        (options, pump) =>
        {
            WriteSession own = ((ClientPump)pump).Session;
            own.Begin(session);
            own.Entropy = entropy ?? own.Entropy;
            return GrpcClientTransport.Open(options, pump);
        });
}
