namespace Kv.Client.Extensions.Tests.Conformance;

// Scans in transactions. PMP and G2 are the predicate anomalies of Kleppmann's Hermitage.
public abstract partial class ClientConformance
{
    [Theory]
    [InlineData("c")]
    [InlineData("t")]
    public async Task Pmp_ARowThatAppearsBetweenTwoScans_IsSeenByBothOrNeither(string key)
    {
        int runs = 0;

        (string first, string second) = await Kv.TransactAsync(
            async tx =>
            {
                string before = KeysOf(await tx.ScanAsync(KvRange.All));
                await OnFirstRunAsync(++runs, key);
                return (before, KeysOf(await tx.ScanAsync(KvRange.All)));
            },
            Ct);

        Assert.Equal((2, key, key), (runs, first, second));
    }

    [Theory]
    [InlineData("c", "d")]
    [InlineData("c", "t")]
    public async Task G2_OfTwoInsertsThatEachSawAnEmptyRange_OneCommits(string one, string other)
    {
        int scanned = 0;
        var bothHaveScanned = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

        await Task.WhenAll(InsertAsync(one), InsertAsync(other));

        Assert.Single(await KeysAsync());

        Task InsertAsync(string key) => Kv.TransactAsync(
            async tx =>
            {
                IReadOnlyList<KeyValueEntry> rows = await tx.ScanAsync(new KvRange("a", "z"));
                if (Interlocked.Increment(ref scanned) == 2)
                {
                    bothHaveScanned.SetResult();
                }

                await bothHaveScanned.Task;
                if (rows.Count == 0)
                {
                    tx.Put(key, "");
                }
            },
            Ct);
    }

    /// <summary>The rows are "f" and "p". A scan of one row depends only on the keys up to that row.</summary>
    [Theory]
    [InlineData(false, "c", 2)]
    [InlineData(false, "f", 2)]
    [InlineData(false, "f\0", 1)]
    [InlineData(true, "t", 2)]
    [InlineData(true, "p", 2)]
    [InlineData(true, "o", 1)]
    public async Task ScanWithALimit_ConflictsWithWritesUpToItsLastRow(bool reverse, string written, int expectedRuns)
    {
        await Kv.BatchAsync(new WriteBatch().Put("f", "").Put("p", ""), Ct);
        int runs = 0;

        await Kv.TransactAsync(
            async tx =>
            {
                await tx.ScanAsync(new KvRange("b", "x"), limit: 1, reverse);
                await OnFirstRunAsync(++runs, written);
                tx.Put("a", "");
            },
            Ct);

        Assert.Equal(expectedRuns, runs);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task GetAndScan_ThatDisagree_AreAConflict(bool scansFirst)
    {
        await (scansFirst ? Task.CompletedTask : Kv.PutAsync("c", "", Ct).AsTask());
        int runs = 0;

        (bool isScanned, bool isFound) = await Kv.TransactAsync(
            async tx =>
            {
                bool first = await (scansFirst ? IsScannedAsync(tx) : IsFoundAsync(tx));
                if (++runs == 1)
                {
                    await (scansFirst ? Kv.PutAsync("c", "", Ct) : Kv.DeleteAsync("c", Ct));
                }

                return (first, await (scansFirst ? IsFoundAsync(tx) : IsScannedAsync(tx)));
            },
            Ct);

        Assert.Equal((2, isScanned), (runs, isFound));

        static async Task<bool> IsScannedAsync(KvTransaction tx) => (await tx.ScanAsync(new("b", "f"))).Count > 0;
        static async Task<bool> IsFoundAsync(KvTransaction tx) => await tx.GetAsync("c") is not null;
    }

    [Fact]
    public async Task Scans_ShowOwnWrites_AsASortedMapDoes()
    {
        var random = new Random(7);
        var model = new SortedDictionary<string, string>(StringComparer.Ordinal);
        for (int round = 0; round < 25; round++)
        {
            await Kv.TransactAsync(
                async tx =>
                {
                    for (int step = 0; step < 8; step++)
                    {
                        WriteAtRandom(tx, model, $"{(char)random.Next('h', 's')}", random.Next(4));
                        string start = $"{(char)random.Next('g', 'n')}", end = $"{(char)random.Next('m', 't')}";
                        (int? limit, bool reverse) = (random.Next(3) == 0 ? null : random.Next(4), random.Next(2) == 0);
                        Assert.Equal(
                            (reverse ? model.Reverse() : model)
                                .Where(row => new KvRange(start, end).Contains(row.Key)).Take(limit ?? int.MaxValue),
                            (await tx.ScanAsync(new KvRange(start, end), limit, reverse))
                                .Select(static row => KeyValuePair.Create(row.KeyText, row.ValueText)));
                    }
                },
                Ct);
        }

        Assert.Equal(model.Keys, await KeysAsync());
    }

    [Fact]
    public async Task Function_ThatThrowsOnStaleReads_RunsAgain_AndOtherwiseThrows()
    {
        await Kv.BatchAsync(new WriteBatch().Put("index", "p").Put("p", "record"), Ct);
        int runs = 0;

        string record = await Kv.TransactAsync(FollowIndexAsync, Ct);
        await Kv.DeleteAsync("t", Ct);
        await Assert.ThrowsAsync<KeyNotFoundException>(() => Kv.TransactAsync(FollowIndexAsync, Ct));

        Assert.Equal(("record", 3, "1"), (record, runs, await Kv.GetTextAsync("count", Ct)));

        async Task<string> FollowIndexAsync(KvTransaction tx)
        {
            tx.Add("count", 1);
            string key = (await tx.ScanAsync(KvRange.Prefix("index")))[0].ValueText;
            if (++runs == 1)
            {
                await Kv.BatchAsync(new WriteBatch().Put("index", "t").Delete("p").Put("t", "record"), Ct);
            }

            return await tx.GetTextAsync(key) ?? throw new KeyNotFoundException(key);
        }
    }

    [Fact]
    [Sweep]
    public async Task Scans_AtTheirLimitsCommit_AndBeyondThemAreAnError()
    {
        var rows = new WriteBatch();
        Enumerable.Range(0, 10_000).ToList().ForEach(i => rows.Put($"{(i < 5_000 ? 'l' : 'm')}{i:00000}", ""));
        await Kv.BatchAsync(rows, Ct);
        for (int i = 0; i < 5; i++)
        {
            await Kv.PutAsync($"v{i}", new byte[1_000_000], Ct);
        }

        await ScanAndPutAsync([new("l", "n")]);
        await ScanAndPutAsync([.. Singles(100), .. Singles(100)]);
        await ScanAndPutAsync([new("v", "v4")]);

        Assert.Contains("10000 rows", await ErrorOfAsync([new("a", "n")]));
        Assert.Contains("10000 rows", await ErrorOfAsync([new("l", "n"), KvRange.Key("a")]));
        Assert.Contains("100 ranges", await ErrorOfAsync(Singles(101)));
        Assert.Contains("4194304 key and value bytes", await ErrorOfAsync([new("v", "w")]));
        Assert.Equal(5, await Kv.TransactAsync(
            async tx => (await tx.ScanAsync(new("v", "w"), keysOnly: true)).Count, Ct));

        static KvRange[] Singles(int count) => [.. Enumerable.Range(0, count).Select(i => KvRange.Key($"k{i}"))];

        async Task<string> ErrorOfAsync(KvRange[] ranges) =>
            (await Assert.ThrowsAsync<KvInvalidRequestException>(() => ScanAndPutAsync(ranges))).Message;
    }

    [Fact]
    public async Task ScannedRowsWithATtl_CountAsKeys()
    {
        var rows = new WriteBatch();
        Enumerable.Range(0, 10_000).ToList().ForEach(i => rows.Put($"t{i:0000}", "", Hour));
        await Kv.BatchAsync(rows, Ct);

        await ScanAndPutAsync([new("t0000", "t9999")]);
        Exception error = await Assert.ThrowsAsync<KvInvalidRequestException>(() => ScanAndPutAsync([new("t", "u")]));

        Assert.Contains("10001 keys, the limit is 10000; rows of ranges count if they have a TTL", error.Message);
    }

    private static string KeysOf(IEnumerable<KeyValueEntry> rows) => string.Join(' ', rows.Select(row => row.KeyText));

    private static void WriteAtRandom(KvTransaction tx, SortedDictionary<string, string> model, string key, int how)
    {
        if (how == 0)
        {
            tx.Put(key, model[key] = "p");
        }
        else if (how == 1)
        {
            tx.Append(key, "a");
            model[key] = model.GetValueOrDefault(key) + "a";
        }
        else if (how == 2)
        {
            tx.Delete(key);
            model.Remove(key);
        }
    }

    private Task OnFirstRunAsync(int run, string key) =>
        run == 1 ? Kv.PutAsync(key, "new", Ct).AsTask() : Task.CompletedTask;

    private Task ScanAndPutAsync(KvRange[] ranges) => Kv.TransactAsync(
        async tx =>
        {
            foreach (KvRange range in ranges)
            {
                await tx.ScanAsync(range);
            }

            tx.Put("a", "");
        },
        Ct);
}
