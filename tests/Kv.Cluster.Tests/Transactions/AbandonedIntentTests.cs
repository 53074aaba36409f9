using Google.Protobuf;
using Kv.Client;
using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Cluster.Tests.Transactions;

/// <summary>Another client meets the intents of a transaction whose own client is gone.</summary>
[Long]
public sealed class AbandonedIntentTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Write_WaitsForARangeIntent_AndResolvesAnAbandonedOne()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(stores: 1, regions: 1);
        await using KvClient client = await cluster.ConnectAsync();
        ulong now = (ulong)DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() * 1_000;
        var id = new TransactionId { Session = ByteString.CopyFrom(new byte[16]), Sequence = 1, Stamp = now };
        var range = new Mutation { Kind = MutationKind.CheckRange, Key = Text("b"), EndKey = Text("f") };
        Assert.Equal(WriteOutcome.Applied, await StepAsync(StepKind.Hold, sequence: 2, range));

        (await Kvctl.RunAsync(cluster.Seeds, "put", "c", "1", "--timeout", "2m")).Succeeded();

        Assert.Equal(WriteOutcome.TransactionAborted, await StepAsync(StepKind.Decide, id.Sequence));
        Assert.Equal("1", await client.GetTextAsync("c", Token));

        static ByteString Text(string text) => ByteString.CopyFromUtf8(text);

        async Task<WriteOutcome> StepAsync(StepKind kind, ulong sequence, params Mutation[] mutations)
        {
            var step = new TransactionStep { Kind = kind, Key = Text("z"), PatienceMs = 2_000 };
            step.Mutations.Add(mutations);
            step.Identity = new WriteIdentity { Session = id.Session, Sequence = sequence, Stamp = now };
            var relay = new RelayOperation(new Request { Step = step }, id);
            await client.RunAsync(relay, Token);
            return relay.Response!.Write.Outcome;
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Read_MeetsAnAbandonedParallelCommit_AndSeesAllOfItOrNothing(bool isWhole)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(stores: 1, regions: 1);
        await using KvClient client = await cluster.ConnectAsync();
        ulong now = (ulong)DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() * 1_000;
        var id = new TransactionId { Session = ByteString.CopyFrom(new byte[16]), Sequence = 3, Stamp = now };
        StagedHold[] holds = [Listed("a", sequence: 1), Listed("z", sequence: 2)];
        await client.PutAsync("z", "old", Token);
        foreach (StagedHold hold in holds.Skip(isWhole ? 0 : 1))
        {
            var step = new TransactionStep { Kind = StepKind.Hold, Key = holds[1].StartKey, PatienceMs = 100 };
            step.Mutations.Add(new Mutation { Key = hold.StartKey, Value = ByteString.CopyFromUtf8("new") });
            step.Identity = new WriteIdentity { Session = id.Session, Sequence = hold.Sequence, Stamp = now };
            step.Staged.Add(hold == holds[1] ? holds : []);
            await client.RunAsync(new RelayOperation(new Request { Step = step }, id), Token);
        }

        (await Kvctl.RunAsync(cluster.Seeds, "get", "z", "--timeout", "2m")).Succeeded();

        Assert.Equal(isWhole ? "new" : "old", await client.GetTextAsync("z", Token));
        Assert.Equal(isWhole ? "new" : null, await client.GetTextAsync("a", Token));

        StagedHold Listed(string key, ulong sequence) => new()
        {
            Sequence = sequence,
            Stamp = now,
            StartKey = ByteString.CopyFromUtf8(key),
            EndKey = ByteString.CopyFromUtf8(key + "\0"),
        };
    }
}
