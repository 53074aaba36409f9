using Kv.Client;

namespace Kv.Recipes;

/// <summary>Jobs in the order of their priority, each taken by one worker.</summary>
public sealed class WorkQueue(IKvClient kv)
{
    /// <summary>Adds a job. The lowest priority is taken first.</summary>
    public async Task AddAsync(long priority, string job, CancellationToken ct = default) =>
        await kv.PutAsync(KvTuple.Pack("job", priority, Guid.CreateVersion7()), job, ct);

    /// <summary>Takes the first job, together with the writes of its work; null if there is none.</summary>
    public Task<string?> TakeAsync(Action<KvTransaction, string> work, CancellationToken ct = default) =>
        kv.TransactAsync<string?>(
            async tx =>
            {
                if (await tx.ScanAsync(KvTuple.Range("job"), limit: 1) is not [var first])
                {
                    return null;
                }

                tx.Delete(first.Key);
                work(tx, first.ValueText);
                return first.ValueText;
            },
            ct);

    /// <summary>The work of this sample: it counts how often each job was done.</summary>
    public static void Count(KvTransaction tx, string job) => tx.Add(KvTuple.Pack("done", job), 1);

    internal static async Task RunAsync(IKvClient kv, TextWriter output)
    {
        var queue = new WorkQueue(kv);
        await queue.AddAsync(10, "invoice");
        await queue.AddAsync(-1, "refund");
        await queue.AddAsync(2, "parcel");
        while (await queue.TakeAsync(Count) is { } job)
        {
            await output.WriteLineAsync(job);
        }
    }

    /// <summary>Takes jobs until the process ends.</summary>
    internal static async Task WorkAsync(IKvClient kv, TextWriter output)
    {
        var queue = new WorkQueue(kv);
        while (true)
        {
            try
            {
                string? job = await queue.TakeAsync(Count);
                await (job is null ? Task.Delay(100) : output.WriteLineAsync(job));
            }
            catch (KvException error)
            {
                await output.WriteLineAsync(error.Message);
            }
        }
    }
}
