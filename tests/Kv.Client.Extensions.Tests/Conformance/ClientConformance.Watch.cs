namespace Kv.Client.Extensions.Tests.Conformance;

public abstract partial class ClientConformance
{
    [Fact]
    public async Task Watch_DeliversRows_ThenEffects_AndResumesFromItsCursor()
    {
        await Kv.PutAsync("a1", "0", Ct);
        await using IAsyncEnumerator<KvChanges> watch = Watch(KvRange.Prefix("a"));
        Assert.Equal("Reset a..b, Put a1=0", await NextAsync(watch));
        Assert.True(watch.Current.IsCurrent);

        ulong revision = (await Kv.PutAsync("a1", "1", Hour)).Revision;
        Assert.Equal("Put a1=1", await NextAsync(watch));
        Assert.Equal((revision, false), (watch.Current[0].Revision, watch.Current.IsFolded));
        await Kv.TouchAsync("a1", KvExpectation.Revision(revision), TimeSpan.FromHours(2), Ct);
        await Kv.PutIfAbsentAsync("a1", "fails", Ct);
        await Kv.DeleteAsync("absent", Ct);
        await Kv.PutAsync("b", "outside", Ct);
        await Kv.BatchAsync(new WriteBatch().Delete("a1").Put("a2", "2"), Ct);
        Assert.Equal("Delete a1=, Put a2=2", await NextAsync(watch));

        string cursor = watch.Current.Cursor.ToString();
        await Kv.TransactAsync(
            tx =>
            {
                tx.Add("a2", 5);
                tx.Put("z", "other region");
            },
            Ct);
        await Kv.DeleteRangeAsync(new KvRange("a2", "c"), Ct);
        await using IAsyncEnumerator<KvChanges> resumed =
            Watch(KvRange.Prefix("a"), new KvWatchOptions { From = KvCursor.Parse(cursor) });
        Assert.Equal("Put a2=7, RangeDeleted a2..b", await NextAsync(resumed));
        Assert.Throws<FormatException>(() => KvCursor.Parse(cursor[..^4]));
    }

    [Fact]
    public async Task Watch_FromNow_SeesAKeyExpireWithoutAnyReader()
    {
        await Kv.PutAsync("k", "old", Ct);
        await using IAsyncEnumerator<KvChanges> watch =
            Watch(KvRange.Key("k"), new KvWatchOptions { FromNow = true, KeysOnly = true });
        Assert.True(await watch.MoveNextAsync() && watch.Current is { IsCurrent: true, Count: 0 });

        await Kv.PutAsync("k", "new", new PutOptions { TimeToLive = TimeSpan.FromMilliseconds(100) });

        string seen = await NextAsync(watch);
        Assert.Equal("Put k=, Delete k=", seen.Contains("Delete") ? seen : $"{seen}, {await NextAsync(watch)}");
    }

    [Fact]
    public async Task Watch_WriteLargerThanAResponse_ArrivesWhole()
    {
        await using IAsyncEnumerator<KvChanges> watch = Watch(KvRange.Prefix("a"));
        await NextAsync(watch);

        await Kv.BatchAsync(
            Enumerable.Range(0, 5).Aggregate(new WriteBatch(), (all, i) => all.Put($"a{i}", new byte[900_000])), Ct);

        List<string> keys = [];
        while (keys.Count < 5 && await watch.MoveNextAsync())
        {
            keys.AddRange(watch.Current.Select(change => change.KeyText));
        }

        Assert.Equal(["a0", "a1", "a2", "a3", "a4"], keys);
    }

    [Fact]
    public async Task Watches_OfOneRange_GetEveryChange_WhileOthersStallOrEnd()
    {
        var small = new KvWatchOptions { BufferBytes = 2_000 };
        var reading = Enumerable.Range(0, 6).Select(_ => Watch(new("a", "b"), small)).ToList();
        foreach (IAsyncEnumerator<KvChanges> watch in reading)
        {
            await NextAsync(watch);
        }

        await using IAsyncEnumerator<KvChanges> first = reading[0], last = reading[5];
        reading = reading[1..5];
        for (int i = 0; i < 20; i++)
        {
            await Kv.PutAsync("a", $"{i}", Ct);
            foreach (IAsyncEnumerator<KvChanges> watch in reading)
            {
                Assert.Equal($"Put a={i}", await NextAsync(watch));
            }

            if (i % 5 == 4)
            {
                await reading[0].DisposeAsync();
                reading.RemoveAt(0);
            }
        }

        foreach (IAsyncEnumerator<KvChanges> stalled in new[] { first, last })
        {
            List<string> seen = [];
            while (seen is not [.., "Put a=19"])
            {
                seen.AddRange((await NextAsync(stalled)).Split(", "));
            }

            Assert.Equal(Enumerable.Range(0, 20).Select(i => $"Put a={i}"), seen);
        }
    }

    private IAsyncEnumerator<KvChanges> Watch(KvRange range, KvWatchOptions? options = null) =>
        Kv.WatchAsync(range, options, Ct).GetAsyncEnumerator(Ct);

    /// <summary>The next batch that has changes.</summary>
    private async Task<string> NextAsync(IAsyncEnumerator<KvChanges> watch)
    {
        Task<bool> next = watch.MoveNextAsync().AsTask();
        while (await Task.WhenAny(next, Task.Delay(10, Ct)) != next)
        {
            PassTime();
        }

        Assert.True(await next);
        return watch.Current.Count == 0 ? await NextAsync(watch) : string.Join(", ", watch.Current.Select(one =>
            one.Key.IsEmpty
                ? $"{one.Kind} {one.Range.Start}..{one.Range.End}"
                : $"{one.Kind} {one.KeyText}={one.ValueText}"));
    }
}
