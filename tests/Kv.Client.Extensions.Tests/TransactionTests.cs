using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using Kv.Client.Testing;

namespace Kv.Client.Extensions.Tests;

/// <summary>Transactions as programs write them, over the fake.</summary>
public sealed class TransactionTests
{
    private static CancellationToken Ct => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Transfers_ThatCollide_KeepTheSum(bool severalRegions)
    {
        await using var fake = new KvFake();
        if (severalRegions)
        {
            fake.Split("acct/2");
            fake.Split("acct/4");
        }

        async Task MoveAsync(int number)
        {
            string from = $"acct/{number % 5}";
            string to = $"acct/{(number + 1 + (number % 3)) % 5}";
            await fake.Client.TransactAsync(
                async tx =>
                {
                    long held = NumberOf(await tx.GetTextAsync(from));
                    tx.Put(from, (held - 1).ToString(CultureInfo.InvariantCulture));
                    tx.Add(to, 1);
                },
                Ct);
        }

        await Task.WhenAll(Enumerable.Range(0, 60).Select(MoveAsync));
        long sum = await fake.Client.TransactAsync(
            async tx =>
            {
                long all = 0;
                for (int i = 0; i < 5; i++)
                {
                    all += NumberOf(await tx.GetTextAsync($"acct/{i}"));
                }

                return all;
            },
            Ct);

        Assert.Equal(0, sum);
        Assert.True(await fake.Client.ExistsAsync("acct/4", Ct));
    }

    [Fact]
    public async Task Transaction_OvertakenByAnother_RunsAgain()
    {
        await using var fake = new KvFake();
        fake.Split("m");
        int runs = 0;

        await fake.Client.TransactAsync(
            async tx =>
            {
                string? held = await tx.GetTextAsync("a");
                if (++runs == 1)
                {
                    await fake.Client.PutAsync("a", "newer", Ct);
                }

                tx.Put("z", held ?? "nothing");
            },
            Ct);

        Assert.Equal(2, runs);
        Assert.Equal("newer", await fake.Client.GetTextAsync("z", Ct));
    }

    [Fact]
    public async Task Transaction_SeesWhatItWrites_AndLeavesNothingWhenItThrows()
    {
        await using var fake = new KvFake();
        await fake.Client.PutAsync("n", "5", Ct);

        await Assert.ThrowsAsync<InvalidOperationException>(() => fake.Client.TransactAsync(
            async tx =>
            {
                tx.Add("n", 2);
                tx.Append("n", "0");
                Assert.Equal("70", await tx.GetTextAsync("n"));
                tx.Delete("n");
                Assert.Null(await tx.GetAsync("n"));
                Assert.Equal("5", System.Text.Encoding.UTF8.GetString((await tx.PeekAsync("n"))!));
                throw new InvalidOperationException();
            },
            Ct));

        Assert.Equal("5", await fake.Client.GetTextAsync("n", Ct));
    }

    [Fact]
    public async Task Transaction_ThatCannotBe_SaysWhy()
    {
        await using var fake = new KvFake();
        fake.Split("m");
        await fake.Client.PutAsync("text", "no number", Ct);

        await Assert.ThrowsAsync<KvValueException>(() => fake.Client.TransactAsync(
            tx =>
            {
                tx.Put("a", "1");
                tx.Add("text", 1);
            },
            Ct));
        await Assert.ThrowsAsync<KvInvalidRequestException>(() => fake.Client.TransactAsync(
            tx =>
            {
                for (int i = 0; i <= 10_000; i++)
                {
                    tx.Put($"k{i}", "v");
                }
            },
            Ct));

        Assert.False(await fake.Client.ExistsAsync("a", Ct));
    }

    [Fact]
    public async Task Transaction_WithALock_FailsOnceAnotherHasIt()
    {
        await using var fake = new KvFake();
        fake.Split("m");
        await using KvLock held = await fake.Client.LockAsync("jobs/nightly", TimeSpan.FromMinutes(1), Ct);
        await fake.Client.TransactAsync(
            tx =>
            {
                tx.Require(held);
                tx.Put("report", "1");
            },
            Ct);
        await fake.Client.PutAsync("jobs/nightly", "somebody else", Ct);

        KvException lost = await Assert.ThrowsAsync<KvLockLostException>(() => fake.Client.TransactAsync(
            tx =>
            {
                tx.Require(held);
                tx.Put("report", "2");
            },
            Ct));

        Assert.Contains("jobs/nightly", lost.Message, StringComparison.Ordinal);
        Assert.Equal("1", await fake.Client.GetTextAsync("report", Ct));
    }

    /// <summary>Otherwise a reader that follows a changing index would lose again and again.</summary>
    [Fact]
    public async Task SecondRun_ThatReadsAnotherKey_KeepsItsReservation()
    {
        await using var fake = new KvFake();
        using var test = new Activity("test").Start();
        var steps = new ConcurrentQueue<string>();
        using var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == "Kv.Client",
            Sample = (ref ActivityCreationOptions<ActivityContext> span) =>
                span.TraceId == test.TraceId ? ActivitySamplingResult.AllDataAndRecorded : ActivitySamplingResult.None,
            ActivityStarted = span => steps.Enqueue(span.OperationName),
        };
        ActivitySource.AddActivityListener(listener);

        await fake.Client.TransactAsync(
            async tx =>
            {
                await (await tx.GetAsync("index") is null ? fake.Client.PutAsync("index", "").AsTask() : ReadAsync(tx));
                tx.Put("result", "");
            },
            Ct);

        Assert.Equal(["reserve", "get", "commit"], steps.SkipWhile(static step => step != "reserve"));

        static Task ReadAsync(KvTransaction tx) => tx.GetAsync("record").AsTask();
    }

    private static long NumberOf(string? text) =>
        text is null ? 0 : long.Parse(text, CultureInfo.InvariantCulture);
}
