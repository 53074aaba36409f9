using System.Diagnostics;
using Google.Protobuf;
using Kv.Base;
using Kv.Client;
using Kv.Protocol.V1;

namespace Kv.Cluster.Tests.Races;

/// <summary>The only writer of a group of keys. It reads every write back at once.</summary>
internal sealed class GroupWriter(
    Connections connections, string name, Mix mix, Func<ReadTarget, Task> readBack, DeterministicRandom random)
{
    /// <summary>Of so many even regions, the groups are in the first, and the keys below z/ in the second.</summary>
    public const int Regions = 3;

    private const int TombstonesPerGap = 80;

    private volatile KeyGroup _group = new($"A/{name}", mix.KeysPerWriter);
    private int _writes;

    public KeyGroup Group => _group;

    public int Writes => Volatile.Read(ref _writes);

    private KvClient Client => connections.Framed;

    /// <summary>Draws a key and a store. Any thread may call it, with its own source.</summary>
    public ReadTarget DrawTarget(DeterministicRandom source, CancellationToken token)
    {
        KeyGroup group = _group;
        return new ReadTarget(group, group.Keys[source.Next(group.Keys.Count)], source.Next(Connections.Stores), token);
    }

    public async Task WriteAsync(CancellationToken token)
    {
        ReadTarget target = DrawTarget(random, token);
        try
        {
            await (mix.Writes[random.Next(mix.Writes.Length)] switch
            {
                WriteKind.Put => PutAsync(target),
                WriteKind.Delete => DeleteAsync(target),
                WriteKind.RangeDelete => DeleteRangeAsync(target),
                WriteKind.MassDelete => DeleteManyAsync(target),
                WriteKind.Transaction => TransactAsync(target, target.States.BeginPut()),
                WriteKind.Expire => PutWithTtlAsync(target, lateMs: random.Next(30)),
                WriteKind.Keep => KeepAsync(target),
                _ => throw new UnreachableException(),
            });
            Interlocked.Increment(ref _writes);
            await readBack(target);
        }
        catch (Exception e) when (Connections.IsCallError(e))
        {
            // A write in doubt may take effect after later ones, so these keys get no more.
            _group = new KeyGroup($"A/{name}-{random.NextUInt64():x}", mix.KeysPerWriter);
        }
    }

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    private async Task PutAsync(ReadTarget target)
    {
        int state = target.States.BeginPut();
        await Client.PutAsync(target.Key, $"{state}", target.Token);
        target.States.OnAcknowledged(state);
    }

    private async Task DeleteAsync(ReadTarget target)
    {
        int state = target.States.BeginDelete();
        await Client.DeleteAsync(target.Key, target.Token);
        target.States.OnAcknowledged(state);
    }

    private async Task DeleteManyAsync(ReadTarget target)
    {
        WriteBatch batch = new WriteBatch().Delete(target.Key);
        for (int i = 0; i < TombstonesPerGap; i++)
        {
            batch.Delete($"{target.Key}/{i}");
        }

        int state = target.States.BeginDelete();
        await Client.BatchAsync(batch, target.Token);
        target.States.OnAcknowledged(state);
    }

    private async Task DeleteRangeAsync(ReadTarget target)
    {
        (KeyStates, int)[] deletes = [.. target.Group.Keys.Select(static key => (key, key.BeginDelete()))];
        await Client.DeleteRangeAsync(target.Group.Start, target.Group.End, target.Token);
        foreach ((KeyStates key, int state) in deletes)
        {
            key.OnAcknowledged(state);
        }
    }

    /// <summary>Returns the put's state, about <paramref name="lateMs"/> after the end of its TTL.</summary>
    private async Task<int> PutWithTtlAsync(ReadTarget target, int lateMs)
    {
        int ttlMs = random.Next(40, 120);
        var ttl = TimeSpan.FromMilliseconds(ttlMs);
        Task due = Task.Delay(ttlMs + lateMs, target.Token);
        int state = target.States.BeginPut(ttl);
        await Client.PutAsync(target.Key, $"{state}", new PutOptions { TimeToLive = ttl }, target.Token);
        target.States.OnAcknowledged(state);
        await Task.WhenAll(readBack(target), due);
        return state;
    }

    private async Task KeepAsync(ReadTarget target)
    {
        int put = await PutWithTtlAsync(target, lateMs: -random.Next(20));
        var expected = new Expectation { Value = Bytes($"{put}") };
        var check = new Mutation { Kind = MutationKind.Check, Key = Bytes(target.Key), Expected = expected };
        await TransactAsync(target, target.States.BeginKeep(), check);
    }

    private async Task TransactAsync(ReadTarget target, int state, params Mutation[] checks)
    {
        var request = new TransactRequest { Mutations = { checks } };
        request.Mutations.Add(new Mutation { Key = Bytes(target.Key), Value = Bytes($"{state}") });
        request.Mutations.Add(new Mutation { Key = Bytes($"z/{name}") });
        long began = Stopwatch.GetTimestamp();
        TransactResponse response = await connections.Channels[target.Store].CallUnaryAsync(
            Connections.Method<TransactRequest, TransactResponse>("Gateway", "Transact"), request, null, target.Token);
        if (response.Outcome == WriteOutcome.Applied)
        {
            target.States.OnAcknowledged(state);
        }
        else
        {
            target.States.Judge(value: null, began, "a transaction's check");
        }
    }
}
