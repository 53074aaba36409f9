using Kv.Client;

namespace Kv.Bench.Endurance;

/// <summary>
/// Scans for the oldest jobs, deletes them, and adds as many. A reverse queue has descending keys, so that its scan
/// starts among the deleted rows too.
/// </summary>
internal sealed class JobQueue(IKvClient client, string prefix, bool reverse, bool inTransaction) : ILane
{
    public const int JobsPerStep = 10;

    private const int LiveJobs = 100;

    private readonly Rows _jobs = new(prefix, 100, reverse);

    public Task FillAsync(CancellationToken stop) => _jobs.PutAsync(client, 0, LiveJobs, stop);

    public async Task StepAsync(long step, CancellationToken stop)
    {
        long first = step * JobsPerStep;
        IReadOnlyList<KeyValueEntry> taken = inTransaction
            ? await client.TransactAsync(transaction => TakeAsync(transaction, first + LiveJobs), stop)
            : await TakeAsync(first + LiveJobs, stop);
        _jobs.Check(taken, first, JobsPerStep);
    }

    public async Task VerifyAsync(long steps, CancellationToken stop) =>
        _jobs.Check(await _jobs.ScanAsync(client, null, stop), steps * JobsPerStep, LiveJobs);

    private async Task<IReadOnlyList<KeyValueEntry>> TakeAsync(long next, CancellationToken stop)
    {
        List<KeyValueEntry> taken = await _jobs.ScanAsync(client, JobsPerStep, stop);
        WriteBatch batch = _jobs.Batch(next, JobsPerStep);
        taken.ForEach(job => batch.Delete(job.Key));
        await client.BatchAsync(batch, stop);
        return taken;
    }

    private async Task<IReadOnlyList<KeyValueEntry>> TakeAsync(KvTransaction transaction, long next)
    {
        IReadOnlyList<KeyValueEntry> taken =
            await transaction.ScanAsync(KvRange.Prefix(_jobs.Prefix), JobsPerStep, reverse);
        foreach ((int index, KeyValueEntry job) in taken.Index())
        {
            transaction.Delete(job.Key);
            transaction.Put(_jobs.Key(next + index), _jobs.Value(next + index));
        }

        return taken;
    }
}
