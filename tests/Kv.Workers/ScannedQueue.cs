using Kv.Client;

namespace Kv.Workers;

/// <summary>A load for scans in transactions: all workers compete for the first row of a range.</summary>
public sealed class ScannedQueue(IKvClient kv)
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

    /// <summary>Counts how often each job was done.</summary>
    public static void Count(KvTransaction tx, string job) => tx.Add(KvTuple.Pack("done", job), 1);

    /// <summary>Takes jobs until the process ends.</summary>
    internal static async Task WorkAsync(IKvClient kv, TextWriter output)
    {
        var queue = new ScannedQueue(kv);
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
