namespace Kv.Client.Extensions.Tests.Conformance;

public abstract partial class ClientConformance
{
    [Fact]
    public async Task FairLock_IsGrantedInOrderOfArrival_AlsoWhenAWaiterLeaves()
    {
        var fair = new KvLockOptions { Fair = true, TimeToLive = TimeSpan.FromHours(1), Owner = "first" };
        KvLock first = await Kv.LockAsync("job", fair, Ct);
        await using IAsyncEnumerator<string?> holders = Kv.ObserveLeaderAsync("job", Ct).GetAsyncEnumerator(Ct);
        Assert.True(await holders.MoveNextAsync() && holders.Current == "first");
        using var leaving = new CancellationTokenSource();
        List<int> order = [];
        List<Task> waiters = [];
        async Task TakeTurnAsync(int number)
        {
            await using KvLock held =
                await Kv.LockAsync("job", fair with { Owner = "next" }, number == 2 ? leaving.Token : Ct);
            order.Add(number);
        }

        for (int i = 0; i < 8; i++)
        {
            waiters.Add(TakeTurnAsync(i));
            await Wait.UntilAsync(
                async () => await Kv.ScanPrefixAsync("job#", Ct).CountAsync(Ct) == waiters.Count ? null : "a ticket");
        }

        await leaving.CancelAsync();
        await Assert.ThrowsAnyAsync<Exception>(() => waiters[2]);
        await first.DisposeAsync();
        await Task.WhenAll(waiters.Where((_, i) => i != 2));

        Assert.Equal([0, 1, 3, 4, 5, 6, 7], order);
        Assert.Empty(await Kv.ScanPrefixAsync("job", Ct).ToListAsync(Ct));
        Assert.True(await holders.MoveNextAsync() && holders.Current != "first");
    }

    [Fact]
    public async Task Mirror_FollowsAllRegions_AndFailsBeyondItsLimit()
    {
        await Kv.BatchAsync(new WriteBatch().Put("a", "1").Put("b", "2").Put("z", "3"), Ct);
        await using KvMirror mirror = await Kv.MirrorAsync("", bytesMax: 2_000, Ct);
        IReadOnlyDictionary<KvBytes, KeyValueEntry> before = mirror.Rows;

        await Kv.DeleteRangeAsync(KvRange.From("b"), Ct);
        await Kv.PutAsync("y", "4", Ct);
        await mirror.SyncAsync(Ct);

        Assert.Equal(["1", "4"], mirror.Rows.Values.Select(row => row.ValueText));
        Assert.Equal(["1", "2", "3"], before.Values.Select(row => row.ValueText));
        await Kv.PutAsync("c", new string('x', 2_000), Ct);
        Assert.Contains("bytesMax", (await Assert.ThrowsAsync<KvException>(() => mirror.SyncAsync(Ct))).Message);
    }
}
