using System.Text;
using Kv.Client.Testing;
using Microsoft.Extensions.Time.Testing;

namespace Kv.Client.Extensions.Tests;

/// <summary>The fake does what a cluster does, seen through the real client.</summary>
public sealed class KvFakeTests
{
    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    [Fact]
    public async Task BusyWatch_Continues_WhileTheClockIsStopped()
    {
        await using var fake = new KvFake(options => options.Clock = new FakeTimeProvider(DateTimeOffset.UtcNow));
        await using var batches = fake.Client.WatchAsync(KvRange.All, new() { FromNow = true }).GetAsyncEnumerator();
        await batches.MoveNextAsync();
        for (int round = 0; round < 20; round++)
        {
            await Task.WhenAll(Enumerable.Range(0, 200).Select(key => fake.Client.AddAsync($"{key}").AsTask()));
            for (int seen = 0; seen < 200; seen += batches.Current.Count)
            {
                Assert.True(await batches.MoveNextAsync());
                Assert.All(batches.Current, change => Assert.Equal($"{round + 1}", change.ValueText));
            }
        }
    }

    [Fact]
    public async Task Operations_DoWhatTheyDoOnACluster()
    {
        await using var fake = new KvFake();
        IKvClient kv = fake.Client;

        WriteReceipt first = await kv.PutAsync("apple", "red", Ct);
        Assert.Equal("red", await kv.GetTextAsync("apple", Ct));
        Assert.False((await kv.PutIfAbsentAsync("apple", "green", Ct)).Applied);
        KvExpectation unchanged = KvExpectation.Revision(first.Revision);
        Assert.True((await kv.CompareAndPutAsync("apple", unchanged, "green", Ct)).Applied);
        ConditionalReceipt refused = await kv.CompareAndDeleteAsync("apple", KvExpectation.Value("red"), Ct);
        Assert.Equal("green", Encoding.UTF8.GetString(refused.Current!.Value.Value));
        Assert.Equal("green", Encoding.UTF8.GetString((await kv.GetAndPutAsync("apple", "blue", Ct))!.Value.Value));
        await kv.DeleteAsync("apple", Ct);
        Assert.Null((await kv.MultiGetAsync(["apple"], Ct))[0]);
        Assert.Equal(new SequenceBlock(0, 5), await kv.NextSequenceAsync("orders", 5, Ct));
        Assert.Equal(5, await kv.ResetSequenceAsync("orders", long.MaxValue, Ct));
        await Assert.ThrowsAsync<KvSequenceExhaustedException>(async () => await kv.NextSequenceAsync("orders", 1, Ct));
        await Assert.ThrowsAsync<KvInvalidRequestException>(async () => await kv.PutAsync("", "v", Ct));
        Assert.Single(await kv.StoresAsync(Ct));
    }

    [Fact]
    public async Task ValuesThatEnd_AndThoseThatGrow_DoWhatTheyDoOnACluster()
    {
        var clock = new SkippingClock();
        await using var fake = new KvFake(options => options.Clock = clock);
        IKvClient kv = fake.Client;
        var minute = new PutOptions { TimeToLive = TimeSpan.FromMinutes(1) };

        await kv.PutAsync("session", "1", minute, Ct);
        await fake.Client.BatchAsync(new WriteBatch().Put("other", "x", minute).Put("stays", "7"), Ct);
        Assert.Equal(3, await kv.AddAsync("session", 2, Ct));
        Assert.Equal(2, await kv.AppendAsync("other", "y", Ct));
        Assert.Equal(8, await kv.AddAsync("stays", cancellationToken: Ct));
        ValueWithRevision? alive = await kv.GetWithRevisionAsync("session", cancellationToken: Ct);
        Assert.InRange(alive!.Value.TimeToLive!.Value, TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(1));
        Assert.Equal("other session stays", await KeysAsync(fake, new ScanOptions()));

        clock.Skip(TimeSpan.FromMinutes(1));
        Assert.Equal("stays", await KeysAsync(fake, new ScanOptions()));
        Assert.Equal(-1, await kv.AddAsync("session", -1, Ct));
        Assert.Equal("-1", await kv.GetTextAsync("session", Ct));
        await kv.PutAsync("session", "one", PutOptions.Default, Ct);
        KvValueException refused =
            await Assert.ThrowsAsync<KvValueException>(async () => await kv.AddAsync("session", 1, Ct));
        Assert.Contains("which is not a 64-bit decimal integer", refused.Message, StringComparison.Ordinal);
        await Assert.ThrowsAsync<KvInvalidRequestException>(
            async () => await kv.PutAsync("a", "b", new PutOptions { TimeToLive = TimeSpan.Zero }, Ct));
    }

    [Fact]
    public async Task Scans_GoOverSplitRegionsBothWays()
    {
        await using var fake = new KvFake();
        await fake.Client.BatchAsync(new WriteBatch().Put("a", "1").Put("b", "2").Put("m", "3").Put("z", "4"), Ct);
        fake.Split("m");
        fake.Split("b");
        fake.Split("b");

        Assert.Equal("a b m z", await KeysAsync(fake, new ScanOptions { PageRowsMax = 1 }));
        Assert.Equal("z m b a", await KeysAsync(fake, new ScanOptions { Reverse = true, PageRowsMax = 1 }));
        Assert.Equal("b m", await KeysAsync(fake, new ScanOptions { Start = "b", End = "z", KeysOnly = true }));
        Assert.Equal(3, (await fake.Client.RegionsAsync(cancellationToken: Ct)).Count);
        Assert.Equal(2, (await fake.Client.DeleteRangeAsync("a", "m", Ct)).RegionCount);
        Assert.Equal("m z", await KeysAsync(fake, new ScanOptions()));
    }

    [Fact]
    public async Task BatchWithACondition_IsAtomicAfterASplit_OrRejectedIfItNeedsOneRegion()
    {
        await using var fake = new KvFake();
        await fake.Client.PutAsync("b", "old", Ct);
        WriteBatch batch = new WriteBatch { MustBeAtomic = true }.Put("z", "new").PutIfAbsent("b", "new");

        Assert.Equal(0, (await fake.Client.BatchAsync(batch, Ct)).Count(BatchPartOutcome.Applied));
        Assert.False(await fake.Client.ExistsAsync("z", Ct));
        fake.Split("m");
        await Assert.ThrowsAsync<KvSeveralRegionsException>(async () => await fake.Client.BatchAsync(batch, Ct));
        batch.MustBeAtomic = false;
        BatchResult result = await fake.Client.BatchAsync(batch, Ct);

        Assert.Equal(BatchPartOutcome.ConditionFailed, Assert.Single(result.Parts).Outcome);
        Assert.False(await fake.Client.ExistsAsync("z", Ct));
    }

    [Fact]
    public async Task Faults_EndOperationsAsThoseOfACluster()
    {
        await using var fake = new KvFake(options => options.OperationTimeout = TimeSpan.FromSeconds(2));
        await using var healed = new KvFake();
        await fake.Client.PutAsync("k", "1", Ct);
        await healed.Client.PutAsync("k", "1", Ct);

        fake.LosesAnswers = true;
        await Assert.ThrowsAsync<KvUndeterminedException>(async () => await fake.Client.IncrementAsync("k2", 1, Ct));
        fake.LosesAnswers = false;
        fake.IsUnreachable = true;
        await Assert.ThrowsAsync<KvTimeoutException>(async () => await fake.Client.PutAsync("k", "2", Ct));

        healed.IsUnreachable = true;
        Task<string?> get = healed.Client.GetTextAsync("k", Ct).AsTask();
        await Task.Delay(50, Ct);
        Assert.False(get.IsCompleted);
        healed.IsUnreachable = false;
        Assert.Equal("1", await get);

        await using var silent = new KvFake(options => options.OperationTimeout = TimeSpan.FromSeconds(2));
        await silent.Client.PutAsync("k", "1", Ct);
        silent.IsSilent = true;
        await Assert.ThrowsAsync<KvUndeterminedException>(async () => await silent.Client.PutAsync("k", "3", Ct));
    }

    /// <summary>A store that lost its answer is asked again, and must not execute the write again.</summary>
    [Fact]
    public async Task LostAnswer_OfAnIncrement_CountsOnce()
    {
        await using var fake = new KvFake();
        await fake.Client.PutAsync("k", "1", Ct);
        fake.LosesAnswers = true;
        Task<SequenceBlock> next = fake.Client.NextSequenceAsync("s", 10, Ct).AsTask();
        await Task.Delay(100, Ct);
        Assert.False(next.IsCompleted);
        fake.LosesAnswers = false;

        Assert.Equal(new SequenceBlock(0, 10), await next);
        Assert.Equal(10, await fake.Client.GetSequenceAsync("s", Ct));
    }

    private static async Task<string> KeysAsync(KvFake fake, ScanOptions options)
    {
        List<string> keys = await fake.Client.ScanAsync(options, Ct).Select(row => row.KeyText).ToListAsync(Ct);
        return string.Join(' ', keys);
    }

    /// <summary>Its wall clock can be put forward; timers run as ever.</summary>
    private sealed class SkippingClock : TimeProvider
    {
        private TimeSpan _ahead;

        public void Skip(TimeSpan time) => _ahead += time;

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + _ahead;
    }
}
