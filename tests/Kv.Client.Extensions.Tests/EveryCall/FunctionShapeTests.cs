using System.Runtime.CompilerServices;
using Kv.Client.Testing;

#pragma warning disable CA2012 // These tests make the mistakes that it warns of.

namespace Kv.Client.Extensions.Tests.EveryCall;

/// <summary>
/// A transaction commits all of its function or nothing. Each line is bound to its overload as a user's is.
/// </summary>
public sealed class FunctionShapeTests : IDisposable
{
    private static readonly Dictionary<string, Func<IKvClient, Bank, Task>> Whole = new()
    {
        ["Task"] = (kv, bank) => kv.TransactAsync(tx => bank.MoveAsync(tx).AsTask()),
        ["async lambda"] = (kv, bank) => kv.TransactAsync(async tx => await bank.MoveAsync(tx)),
        ["ValueTask"] = (kv, bank) => kv.TransactAsync(tx => bank.MoveAsync(tx)),
        ["method group"] = (kv, bank) => kv.TransactAsync(bank.MoveAsync),
        ["ValueTask<T>"] = async (kv, bank) => Assert.Equal(5, await kv.TransactAsync(tx => bank.CountAsync(tx))),
        ["async void"] = (kv, bank) => kv.TransactAsync(bank.MoveAndForget),
        ["ForEach"] = (kv, bank) => kv.TransactAsync(async tx =>
        {
            await tx.GetAsync("other");
            Array.ForEach([tx], async one => await bank.MoveAsync(one));
        }),
        ["Task<Task> as a Task"] = (kv, bank) => kv.TransactAsync(
            new Func<KvTransaction, Task>(tx => Task.FromResult(bank.MoveAsync(tx).AsTask()))),
        ["blocking"] = (kv, bank) => Task.Run(() => kv.TransactAsync(tx =>
        {
            bank.MoveAsync(tx).AsTask().GetAwaiter().GetResult();
        })),
    };

    private static readonly Dictionary<string, Func<IKvClient, Bank, Task>> Rejected = new()
    {
        ["ConfigureAwait"] = (kv, bank) => kv.TransactAsync(tx => bank.MoveAsync(tx).ConfigureAwait(false)),
        ["own awaitable"] = (kv, bank) => kv.TransactAsync(tx => new Later(bank.MoveAsync(tx).AsTask())),
        ["async without await"] = (kv, bank) => kv.TransactAsync(async tx => bank.MoveAsync(tx)),
        ["ValueTask<T> without await"] = (kv, bank) => kv.TransactAsync(async tx => bank.CountAsync(tx)),
        ["Task<Task>"] = (kv, bank) => kv.TransactAsync(tx => Task.FromResult(bank.MoveAsync(tx).AsTask())),
        ["object"] = (kv, bank) => kv.TransactAsync(tx => (object)bank.MoveAsync(tx).AsTask()),
        ["list"] = (kv, bank) => kv.TransactAsync(tx => new List<ValueTask> { bank.MoveAsync(tx) }),
        ["tuple"] = (kv, bank) => kv.TransactAsync(tx => (1, new[] { bank.MoveAsync(tx).AsTask() })),
        ["lazy tasks"] = (kv, bank) => kv.TransactAsync(tx => Enumerable.Range(0, 1).Select(_ => bank.MoveAsync(tx))),
        ["iterator"] = (kv, _) => kv.TransactAsync(tx => Bank.Moves(tx)),
        ["async iterator"] = (kv, _) => kv.TransactAsync(tx => Bank.MovesAsync(tx)),
        ["query"] = (kv, _) => kv.TransactAsync(tx => Enumerable.Range(0, 1).Select(one =>
        {
            tx.Put("late", "");
            return one;
        }).Distinct()),
        ["anonymous object"] = (kv, bank) => kv.TransactAsync(tx => new { Done = bank.MoveAsync(tx) }),
        ["record"] = (kv, bank) => kv.TransactAsync(tx => new Started(bank.MoveAsync(tx).AsTask(), Next: null)),
        ["null task"] = (kv, _) => kv.TransactAsync(tx => (Task)null!),
    };

    private readonly KvFake _fake = new();

    public static TheoryData<string> WholeShapes => [.. Whole.Keys];

    public static TheoryData<string> RejectedShapes => [.. Rejected.Keys];

    private IKvClient Kv => _fake.Client;

    public void Dispose() => _fake.Dispose();

    [Theory]
    [MemberData(nameof(WholeShapes))]
    public async Task Function_ThatWaitsBetweenItsWrites_CommitsBoth_OrNoneIfItThrows(string shape)
    {
        await Assert.ThrowsAsync<FormatException>(() => Whole[shape](Kv, new Bank(Task.Delay(20), throws: true)));
        Assert.Empty(await KeysAsync());

        await Whole[shape](Kv.WithPrefix("p/"), new Bank(Task.Delay(20)));
        Assert.Equal(["p/from", "p/to"], await KeysAsync());
    }

    [Theory]
    [MemberData(nameof(RejectedShapes))]
    public async Task Function_ThatReturnsUnfinishedWork_WritesNothing(string shape)
    {
        var gate = new TaskCompletionSource();

        await Assert.ThrowsAsync<InvalidOperationException>(() => Rejected[shape](Kv, new Bank(gate.Task)));

        gate.SetResult();
        Assert.Empty(await KeysAsync());
    }

    [Fact]
    public async Task Results_ThatAreNoWork_AreReturned()
    {
        await Kv.PutAsync("a", "1");

        IEnumerable<string> lazy = await Kv.TransactAsync(
            async tx => (await tx.ScanAsync(KvRange.All)).Select(row => row.KeyText));
        Task<byte[]?>[] finished = await Kv.TransactAsync(async tx =>
        {
            Task<byte[]?>[] reads = [tx.GetAsync("a").AsTask()];
            await Task.WhenAll(reads);
            return reads;
        });

        Assert.Equal(["a"], lazy);
        Assert.Equal("1"u8.ToArray(), await finished[0]);
        Assert.Equal(7, await Kv.TransactAsync(tx => 7));
    }

    [Fact]
    public async Task Query_ThatSharesItsClosureWithTheTransaction_IsReturned()
    {
        IEnumerable<string> names = await Kv.TransactAsync(tx =>
        {
            string prefix = Guid.Empty.ToString()[..1];
            List<string> keys = ["a"];
            keys.ForEach(key => tx.Put(prefix + key, ""));
            return keys.Select(key => prefix + key);
        });

        Assert.Equal(["0a"], names);
        Assert.Equal(["0a"], await KeysAsync());
    }

    [Fact]
    public async Task Leader_WhoseClientIsClosed_IsCancelledLongBeforeItsTtl()
    {
        var options = new KvLockOptions { TimeToLive = TimeSpan.FromHours(1) };
        var leads = new TaskCompletionSource<KvLock>();
        Task leading = Kv.LeadAsync("leader", options, (held, lost) =>
        {
            leads.SetResult(held);
            return Task.Delay(Timeout.Infinite, lost);
        });
        KvLock leadership = await leads.Task;

        _fake.Dispose();

        await Assert.ThrowsAsync<KvUnavailableException>(() => leading);
        Assert.Contains("the client was closed", leadership.LostReason);
    }

    [Fact]
    public async Task AsyncVoid_ThatOutlastsTheTimeout_WritesNothing_AndDoesNotEndTheProcess()
    {
        await using var fake = new KvFake(options => options.OperationTimeout = TimeSpan.FromMilliseconds(50));
        var gate = new TaskCompletionSource();
        var bank = new Bank(gate.Task);

        InvalidOperationException error = await Assert.ThrowsAsync<InvalidOperationException>(
            () => fake.Client.TransactAsync(bank.MoveAndForget));
        gate.SetResult();

        Assert.Contains("async void", error.Message);
        Assert.IsType<ObjectDisposedException>(await bank.Failure.Task);
    }

    [Fact]
    public async Task ArrayOfARead_BelongsToItsCaller()
    {
        await Kv.PutAsync("seats", "000");

        await Kv.TransactAsync(async tx =>
        {
            (await tx.GetAsync("seats"))![1] = (byte)'1';
            (await tx.GetAsync("seats"))![2] = (byte)'1';
            tx.Put("before", await tx.GetAsync("seats"));
        });

        Assert.Equal("000", await Kv.GetTextAsync("before"));
    }

    [Fact]
    public async Task Timeout_OfALaterRun_NamesTheConflicts()
    {
        await Kv.PutAsync("a", "1");
        int runs = 0;

        KvTimeoutException error = await Assert.ThrowsAsync<KvTimeoutException>(() => Kv.TransactAsync(async tx =>
        {
            tx.Put("b", await tx.GetAsync("a"));
            await Kv.AddAsync("a");
            if (++runs == 3)
            {
                throw new KvTimeoutException("a read timed out after 2 ms");
            }
        }));

        Assert.Matches("ran 2 times .* conflicted .* a read timed out", error.Message);
    }

    [Fact]
    public async Task Leader_ThatReturnsANestedTask_LeadsUntilThatEnds()
    {
        var gate = new TaskCompletionSource();
        Task leading = Kv.LeadAsync("leader", (_, _) => Task.FromResult(gate.Task));
        await Wait.UntilAsync(async () => await Kv.LockOwnerAsync("leader") is null ? "no leader" : null);

        gate.SetException(new FormatException());

        await Assert.ThrowsAsync<FormatException>(() => leading);
    }

    [Fact]
    public async Task Json_OfATask_IsNotStored()
    {
        await Kv.PutJsonAsync("a", 1);

        await Assert.ThrowsAsync<ArgumentException>(async () => await Kv.PutJsonAsync("a", Kv.GetJsonAsync<int>("a")));
        await Assert.ThrowsAsync<ArgumentException>(
            async () => await Kv.UpdateJsonAsync<object>("a", _ => Task.FromResult(2)));

        Assert.Equal(1, await Kv.GetJsonAsync<int>("a"));
    }

    private async Task<string[]> KeysAsync() => await Kv.ScanAsync().Select(row => row.KeyText).ToArrayAsync();

    private readonly struct Later(Task task)
    {
        public TaskAwaiter GetAwaiter() => task.GetAwaiter();
    }

    private sealed class Bank(Task between, bool throws = false)
    {
        public TaskCompletionSource<Exception> Failure { get; } = new();

        public static IEnumerable<int> Moves(KvTransaction tx)
        {
            tx.Add("from", -5);
            yield return 5;
        }

        public static async IAsyncEnumerable<int> MovesAsync(KvTransaction tx)
        {
            await tx.GetAsync("from");
            yield return 5;
        }

        public async ValueTask MoveAsync(KvTransaction tx)
        {
            tx.Add("from", -5);
            await between.ConfigureAwait(false);
            tx.Add("to", throws ? throw new FormatException() : 5);
        }

        public async ValueTask<int> CountAsync(KvTransaction tx)
        {
            await MoveAsync(tx);
            return 5;
        }

        public async void MoveAndForget(KvTransaction tx)
        {
            try
            {
                await MoveAsync(tx);
            }
            catch (Exception e)
            {
                Failure.TrySetResult(e);
                throw;
            }
        }
    }

    private sealed record Started(Task Done, Started? Next);
}
