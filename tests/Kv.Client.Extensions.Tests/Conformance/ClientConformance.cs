using System.Globalization;
using System.Text;

namespace Kv.Client.Extensions.Tests.Conformance;

/// <summary>What every client does alike: over the fake, over real stores, and below a prefix.</summary>
public abstract partial class ClientConformance : IAsyncLifetime
{
    private static readonly PutOptions Hour = new() { TimeToLive = TimeSpan.FromHours(1) };
    private static readonly PutOptions Keep = new() { KeepTimeToLive = true };

    protected static CancellationToken Ct => TestContext.Current.CancellationToken;

    /// <summary>A client without keys, whose regions meet at "m".</summary>
    protected abstract IKvClient Kv { get; }

    public abstract ValueTask InitializeAsync();

    public abstract ValueTask DisposeAsync();

    /// <summary>Lets time pass where it does not by itself.</summary>
    protected virtual void PassTime()
    {
    }

    [Fact]
    public async Task EveryMixOfTextAndBytes_ReachesTheSameKey()
    {
        byte[] key = "k"u8.ToArray();
        await Kv.PutAsync("k", "1"u8.ToArray(), Hour);
        Assert.False((await Kv.PutIfAbsentAsync("k", "2", Hour)).Applied);
        Assert.Equal(2, await Kv.AddAsync(key, Ct));
        Assert.Equal(2, await Kv.AppendAsync(key, "0", Ct));
        Assert.Equal("20", await Kv.GetTextAsync(key, Ct));
        Assert.Equal("20"u8.ToArray(), (await Kv.GetAndPutAsync(key, "30", Ct))?.Value);
        Assert.True((await Kv.CompareAndPutAsync(key, KvExpectation.Value("30"), "40", Ct)).Applied);
        await Kv.BatchAsync(new WriteBatch().Put(key, "50").Put("l", key, Hour), Ct);
        Assert.Equal(50, await Kv.GetJsonAsync<int>(key, Ct));
        Assert.Equal(51, await Kv.IncrementAsync("k", Ct));
        await Kv.PutJsonAsync("k", new Item("pear", 2), Ct);
        Assert.Equal(new Item("pear", 2), await Kv.GetJsonAsync<Item>("k", Ct));
        Assert.Equal(0, (await Kv.NextSequenceAsync(key, Ct)).Start);
        Assert.Equal(1, await Kv.ResetSequenceAsync("k", Ct));
        Assert.Equal(["k", "l"], await KeysAsync());
    }

    [Fact]
    public async Task NullAndEmpty_AreRejected_NotStoredAsSomethingElse()
    {
        await Kv.PutAsync("a", "1", Ct);

        await Assert.ThrowsAsync<ArgumentNullException>(() => Kv.TransactAsync(tx => tx.Put("a", (string?)null), Ct));
        await Assert.ThrowsAsync<ArgumentNullException>(
            () => Kv.TransactAsync(tx => tx.Append("a", (byte[]?)null), Ct));
        await Assert.ThrowsAsync<ArgumentNullException>(
            async () => await Kv.DeleteRangeAsync(KvRange.Prefix((string?)null), Ct));
        await Assert.ThrowsAsync<KvInvalidRequestException>(async () => await Kv.PutAsync("", "1", Ct));
        Assert.Equal("1", await Kv.GetTextAsync("a", Ct));
    }

    [Fact]
    public async Task Ttl_IsSetOrKeptByEveryWrite_AndRemovedOtherwise()
    {
        await Kv.CompareAndPutAsync("n", KvExpectation.Absent, "1", Hour, Ct);
        ConditionalReceipt refused = await Kv.CompareAndPutAsync("n", KvExpectation.Absent, "9", Hour, Ct);
        Assert.Equal((false, "1"), (refused.Applied, Encoding.UTF8.GetString(refused.Current!.Value.Value)));
        await Kv.IncrementAsync("n", 1, Keep, Ct);
        await Kv.UpdateJsonAsync<int>("n", n => n + 1, Keep with { TimeToLive = TimeSpan.FromDays(9) }, Ct);
        await Kv.TransactAsync(
            async tx =>
            {
                tx.PutJson("a", await tx.GetJsonAsync<int>("n"), Hour with { KeepTimeToLive = true });
                tx.Put("n", "4", Keep);
            },
            Ct);
        await Kv.PutJsonAsync("b", 5, Hour, Ct);
        Assert.Null(await Kv.GetAndPutAsync("c", "6", Hour, Ct));

        List<KeyValueEntry> rows = await Kv.ScanAsync(Ct).ToListAsync(Ct);
        Assert.Equal(["3", "5", "6", "4"], rows.Select(row => row.ValueText));
        Assert.All(rows, row => Assert.InRange(row.TimeToLive!.Value.TotalMinutes, 30, 60));
        await Kv.PutAsync("n", "6", Ct);
        await Kv.PutAsync("n", "7", Keep, Ct);
        Assert.Null((await Kv.GetWithRevisionAsync("n", Ct))!.Value.TimeToLive);
    }

    [Fact]
    public async Task UpdatesAndIncrements_KeepTheTtl_UnlessTheirOptionsSetOrRemoveIt()
    {
        async Task<double?> MinutesLeftAsync() =>
            (await Kv.GetWithRevisionAsync("n", Ct))!.Value.TimeToLive?.TotalMinutes;
        await Kv.PutAsync("n", "1", Hour, Ct);

        await Kv.IncrementAsync("n", Ct);
        await Kv.UpdateAsync("n", old => old, Ct);
        await Kv.UpdateJsonAsync<int>("n", n => n + 1, Ct);
        await Kv.UpdateJsonAsync<int>("n", n => n + 1, new PutOptions { ReplaceDocument = true }, Ct);
        await Kv.TransactAsync(tx => tx.UpdateJsonAsync<int>("n", n => n + 1), Ct);

        Assert.Equal("5", await Kv.GetTextAsync("n", Ct));
        Assert.InRange(await MinutesLeftAsync() ?? 0, 30, 60);
        await Kv.IncrementAsync("n", 1, new PutOptions { TimeToLive = TimeSpan.FromHours(3) }, Ct);
        Assert.InRange(await MinutesLeftAsync() ?? 0, 150, 180);
        await Kv.IncrementAsync("n", 1, new PutOptions { KeepTimeToLive = false }, Ct);
        Assert.Null(await MinutesLeftAsync());
    }

    [Fact]
    public async Task PutIfAbsent_HasAnOrdinaryTtl_BeyondTheLongestLease()
    {
        var year = new PutOptions { TimeToLive = TimeSpan.FromDays(365) };

        Assert.True((await Kv.PutIfAbsentAsync("code", "1", year, Ct)).Applied);
        ConditionalReceipt second = await Kv.PutIfAbsentAsync("code", "2", year, Ct);

        Assert.Equal((false, "1"), (second.Applied, Encoding.UTF8.GetString(second.Current!.Value.Value)));
        await using KvView view = await Kv.OpenViewAsync(KvRange.All, Ct);
        Assert.True(await view.ReadRowsAsync(Ct).SingleAsync(Ct) is { Lease: null, Expires: not null });
    }

    [Fact]
    public async Task Touch_ForLongerThanALeaseLasts_GivesTheWholeTime()
    {
        await using KvLock held = await Kv.LockAsync("lock", TimeSpan.FromHours(1), Ct);

        await Kv.TouchAsync("lock", KvExpectation.Revision(held.Token), TimeSpan.FromDays(365), Ct);

        Assert.InRange((await Kv.GetWithRevisionAsync("lock", Ct))!.Value.TimeToLive!.Value.TotalDays, 364, 365);
    }

    [Fact]
    public async Task BatchWithAConditionOverTwoRegions_AppliesAllOrNothing()
    {
        await PutAllAsync("b", "z");
        await using KvLock held = await Kv.LockAsync("a-lock", TimeSpan.FromHours(1), Ct);
        KvExpectation one = KvExpectation.Value("1");

        BatchResult failed = await Kv.BatchAsync(new WriteBatch().Put("a", "2").PutIfAbsent("z", "2"), Ct);
        BatchResult applied = await Kv.BatchAsync(
            new WriteBatch().Require(held).CompareAndDelete("b", one).Put("y", "1").CompareAndPut("y", one, "2"), Ct);

        KvConflict conflict = Assert.Single(Assert.Single(failed.Parts).Conflicts);
        Assert.Equal("z"u8.ToArray(), conflict.Key.ToArray());
        Assert.Equal("1"u8.ToArray(), conflict.Current!.Value.Value);
        Assert.Equal((false, false, true), (failed.AllApplied, failed.MaybeApplied, applied.AllApplied));
        Assert.Equal(["a-lock", "y", "z"], await KeysAsync());
        Assert.Equal("2", await Kv.GetTextAsync("y", Ct));
    }

    [Fact]
    public async Task BatchWithACondition_BeyondATransactionsLimits_IsRejectedAlsoInOneRegion()
    {
        var batch = new WriteBatch().PutIfAbsent("a", "1");
        Enumerable.Range(0, 10_000).ToList().ForEach(i => batch.Put($"a{i}", "1"));

        KvInvalidRequestException error =
            await Assert.ThrowsAsync<KvInvalidRequestException>(async () => await Kv.BatchAsync(batch, Ct));

        Assert.Contains("the limit is 10000", error.Message);
        Assert.Empty(await KeysAsync());
    }

    [Fact]
    public async Task Key_ThatIsUpdatedAllTheTime_StillExpires()
    {
        await Kv.PutAsync("n", "1", new PutOptions { TimeToLive = TimeSpan.FromMilliseconds(100) }, Ct);

        while (await Kv.IncrementAsync("n", 1, Keep, Ct) > 1)
        {
            PassTime();
        }

        Assert.Null((await Kv.GetWithRevisionAsync("n", Ct))!.Value.TimeToLive);
    }

    [Theory]
    [InlineData(false, "k l|m n|o")]
    [InlineData(true, "o n|m l|k")]
    public async Task Pages_CoverTheRangeOnce_AndNoTokenLeadsOutOfIt(bool reverse, string expected)
    {
        await PutAllAsync("a", "b", "k", "l", "m", "n", "o", "y", "z");
        var options = new ScanOptions { Start = "c", End = "p", Limit = 2, Reverse = reverse };
        var pages = new List<KvPage> { await Kv.ScanPageAsync(options, Ct) };
        while (pages[^1].ContinuationToken is { } token)
        {
            pages.Add(await Kv.ScanPageAsync(options, token, Ct));
        }

        Assert.Equal(
            expected, string.Join('|', pages.Select(page => string.Join(' ', page.Rows.Select(r => r.KeyText)))));
        KvPage outside = await Kv.ScanPageAsync(new ScanOptions { Limit = 1, Reverse = reverse }, Ct);
        Assert.Equal(pages[0].Rows.Select(r => r.KeyText),
            (await Kv.ScanPageAsync(options, outside.ContinuationToken, Ct)).Rows.Select(r => r.KeyText));
        foreach (string bad in (string[])["?", "AAAA", "AAAAAAAAAAAA", pages[0].ContinuationToken![1..]])
        {
            await Assert.ThrowsAsync<KvInvalidRequestException>(async () => await Kv.ScanPageAsync(options, bad, Ct));
        }
    }

    [Fact]
    public async Task RangesBatchesAndViews_UseTheCallersKeys()
    {
        await PutAllAsync("a/1", "a/2", "b", "z");
        await using KvView view = await Kv.OpenViewAsync(new KvRange("a", "y"), Ct);

        await Kv.DeleteRangeAsync(KvRange.Prefix("a/"), Ct);
        BatchResult result = await Kv.BatchAsync(new WriteBatch().PutIfAbsent("b", "2").Put("y", "1"), Ct);

        Assert.Equal(["b", "z"], await KeysAsync());
        Assert.Equal("b"u8.ToArray(), Assert.Single(result.Parts[0].Conflicts).Key.ToArray());
        Assert.Equal("y"u8.ToArray(), result.Parts[0].LastKey.ToArray());
        Assert.Equal(["a/1", "a/2", "b"], await view.ScanAsync(Ct).Select(row => row.KeyText).ToListAsync(Ct));
        Assert.Equal((1, null), (await view.GetJsonAsync<int>("a/1", Ct), await view.GetAsync("a", Ct)));
        await Assert.ThrowsAsync<KvInvalidRequestException>(async () => await view.GetAsync("z", Ct));
        Assert.Equal(["", "m"], (await Kv.RegionsAsync(Ct)).Select(one => Encoding.UTF8.GetString(one.StartKey.Span)));
        await Kv.DeleteRangeAsync(KvRange.All, Ct);
        Assert.Empty(await KeysAsync());
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Transactions_ThatCollide_AllCommit(bool reads)
    {
        await Task.WhenAll(Enumerable.Range(0, 16).Select(number => Kv.TransactAsync(
            async tx =>
            {
                foreach (string key in number % 2 == 0 ? ["a", "z"] : (string[])["z", "a"])
                {
                    if (reads)
                    {
                        tx.PutJson(key, await tx.GetJsonAsync<int>(key) + 1);
                    }
                    else
                    {
                        tx.Add(key, 1);
                    }
                }
            },
            Ct)));

        Assert.Equal(("16", "16"), (await Kv.GetTextAsync("a", Ct), await Kv.GetTextAsync("z", Ct)));
    }

    [Theory]
    [InlineData("")]
    [InlineData("z")]
    [InlineData("absent")]
    [InlineData("job")]
    public async Task Require_InATransactionThatOnlyReads_RejectsAFormerHolder(string read)
    {
        await Kv.PutAsync("z", "1", Ct);
        await using KvLock held = await Kv.LockAsync("job", TimeSpan.FromHours(1), Ct);
        int runs = 0;
        async Task CheckAsync(KvTransaction tx)
        {
            runs++;
            tx.Require(held);
            _ = read.Length > 0 ? await tx.GetAsync(read) : null;
        }

        await Kv.TransactAsync(CheckAsync, Ct);
        Assert.True((await Kv.BatchAsync(new WriteBatch().Require(held).Put("job/done", "1"), Ct)).AllApplied);
        Task<KvLock> next = Kv.LockAsync("job", Ct).AsTask();
        await Kv.DeleteAsync("job", Ct);
        await using KvLock other = await next;

        await Assert.ThrowsAsync<KvLockLostException>(() => Kv.TransactAsync(CheckAsync, Ct));
        Assert.Equal(2, runs);
    }

    private ValueTask<List<string>> KeysAsync() => Kv.ScanAsync(Ct).Select(row => row.KeyText).ToListAsync(Ct);

    private Task PutAllAsync(params string[] keys) =>
        Task.WhenAll(keys.Select(key => Kv.PutAsync(key, 1.ToString(CultureInfo.InvariantCulture), Ct).AsTask()));

    private sealed record Item(string Name, int Count);
}
