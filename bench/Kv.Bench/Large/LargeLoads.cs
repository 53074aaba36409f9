using Kv.Bench.Loads;
using Kv.Client;

namespace Kv.Bench.Large;

/// <summary>The calls of one client in the benchmark beyond memory. Every value that is read is checked.</summary>
internal sealed class LargeLoads(KvClient client, int keyCount)
{
    public const int RowBytes = 322;
    public const int ScanRows = 100;

    private const int BatchRows = 1_000;
    private const int Loaders = 8;
    private const int ApplicationCallers = 8;

    /// <summary>Without preloaded records, consecutive numbers give keys that lie far apart.</summary>
    private static readonly Records Rows = new(LoadedCount: 0, RowBytes - Records.KeyBytes);

    private int _takenCount;

    /// <summary>The keys whose batches were begun.</summary>
    public int LoadedCount => Math.Min(Volatile.Read(ref _takenCount), keyCount);

    /// <summary>Writes all keys in batches. A failed batch is counted and sent again.</summary>
    public async Task<CallFigures> LoadAsync()
    {
        var times = new CallTimes();
        await RunCallersAsync(Loaders, async () =>
        {
            while (Interlocked.Add(ref _takenCount, BatchRows) - BatchRows is var first && first < keyCount)
            {
                while (!await times.TimeAsync(() => WriteBatchAsync(first)))
                {
                    await Task.Delay(200);
                }
            }
        });
        return times.Figures();
    }

    /// <summary>About 350 small puts per second, until the task ends.</summary>
    public Task<CallFigures> PutLightlyAsync(Task until) => RepeatAsync(ApplicationCallers, 20, PutAsync, until);

    /// <summary>About 700 gets per second, until the task ends.</summary>
    public Task<CallFigures> GetLightlyAsync(Task until) => RepeatAsync(ApplicationCallers, 10, GetAsync, until);

    public Task<CallFigures> GetAsync(int callers, TimeSpan time) =>
        RepeatAsync(callers, pauseMs: 0, GetAsync, Task.Delay(time));

    public Task<CallFigures> ScanAsync(int callers, TimeSpan time) =>
        RepeatAsync(callers, pauseMs: 0, ScanAsync, Task.Delay(time));

    private static Task RunCallersAsync(int count, Func<Task> caller) =>
        Task.WhenAll(Enumerable.Range(0, count).Select(_ => Task.Run(caller)));

    private static async Task<CallFigures> RepeatAsync(int callers, int pauseMs, Func<Task> call, Task until)
    {
        var times = new CallTimes();
        await RunCallersAsync(callers, async () =>
        {
            while (!until.IsCompleted)
            {
                await times.TimeAsync(call);
                await Task.Delay(pauseMs);
            }
        });
        return times.Figures();
    }

    private async Task WriteBatchAsync(int first)
    {
        var batch = new WriteBatch();
        for (int number = first; number < Math.Min(first + BatchRows, keyCount); number++)
        {
            batch.Put(Rows.KeyOf(number), Rows.ValueOf(number, salt: (ulong)number));
        }

        if (!(await client.BatchAsync(batch)).AllApplied)
        {
            throw new KvException($"a part of the batch at key number {first} failed");
        }
    }

    private async Task PutAsync()
    {
        int number = Random.Shared.Next(keyCount);
        await client.PutAsync(Rows.KeyOf(number), Rows.ValueOf(number, salt: (ulong)number));
    }

    private async Task GetAsync()
    {
        byte[] key = Rows.KeyOf(Random.Shared.Next(keyCount));
        byte[]? value = await client.GetAsync(key);
        Rows.Check(key, value);
    }

    private async Task ScanAsync()
    {
        var options = new ScanOptions { Start = Rows.KeyOf(Random.Shared.Next(keyCount)), Limit = ScanRows };
        await foreach (KeyValueEntry row in client.ScanAsync(options))
        {
            Rows.Check(row.Key.Span, row.Value.Span);
        }
    }
}
