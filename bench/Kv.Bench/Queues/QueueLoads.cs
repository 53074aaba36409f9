using System.Diagnostics;
using System.Threading.Channels;
using Kv.Client;
using Kv.Client.Queues;

namespace Kv.Bench.Queues;

/// <summary>The loads of the queue benchmark. Rates are per second.</summary>
internal sealed class QueueLoads(IKvClient kv)
{
    public const int Callers = 64;

    private const int IdleSamples = 301;

    private readonly byte[] _payload = new byte[100];

    public Task<double> PutAsync(int count) =>
        RepeatAsync(count, () => kv.PutAsync($"plain/{Random.Shared.Next(100_000)}", _payload));

    public Task<double> EnqueueAsync(string name, int count)
    {
        var queue = new KvQueue(kv, name);
        return RepeatAsync(count, () => queue.EnqueueAsync(_payload));
    }

    public async Task<int> CountAsync(string name) => (int)(await new KvQueue(kv, name).GetStatusAsync()).Ready;

    /// <summary>Producers and a worker run together.</summary>
    public async Task<double> PassAsync(string name, int count) =>
        (await Task.WhenAll(WorkAsync(name, count, workers: 1, Callers, jobMs: 0), EnqueueAsync(name, count)))[0];

    /// <summary>The time includes the start of the workers, and the last completion.</summary>
    public async Task<double> WorkAsync(string name, int count, int workers, int concurrency, int jobMs)
    {
        using var stop = new CancellationTokenSource();
        int started = 0;
        var time = Stopwatch.StartNew();
        await Task.WhenAll(Enumerable.Range(0, workers).Select(_ =>
            new KvQueue(kv, name).RunWorkerAsync(HandleAsync, new() { Concurrency = concurrency }, stop.Token)));
        return started / time.Elapsed.TotalSeconds;

        async Task HandleAsync(KvJob job, CancellationToken cancellationToken)
        {
            if (Interlocked.Increment(ref started) == count)
            {
                await stop.CancelAsync();
            }

            await Task.Delay(jobMs, cancellationToken);
        }
    }

    /// <summary>Medians from the call of a put to its end, and from the call of an enqueue to the handler.</summary>
    public async Task<(double StartMs, double PutMs, long Writes)> IdleAsync(string name)
    {
        var queue = new KvQueue(kv, name);
        var starts = Channel.CreateUnbounded<long>();
        using var stop = new CancellationTokenSource();
        Task worker = queue.RunWorkerAsync(
            (_, token) => starts.Writer.WriteAsync(Stopwatch.GetTimestamp(), token).AsTask(), null, stop.Token);
        double[] startMs = new double[IdleSamples];
        double[] putMs = new double[IdleSamples];
        for (int sample = 0; sample < IdleSamples; sample++)
        {
            await Task.Delay(20);
            long begun = Stopwatch.GetTimestamp();
            await queue.EnqueueAsync(_payload);
            startMs[sample] = Stopwatch.GetElapsedTime(begun, await starts.Reader.ReadAsync()).TotalMilliseconds;
            await Task.Delay(20);
            begun = Stopwatch.GetTimestamp();
            await kv.PutAsync("plain/0", _payload);
            putMs[sample] = Stopwatch.GetElapsedTime(begun).TotalMilliseconds;
        }

        // Each write in the queue's region, also a failed one, takes a revision.
        ulong before = (await kv.PutAsync(name, "")).Revision;
        await Task.Delay(TimeSpan.FromSeconds(12));
        long writes = (long)((await kv.PutAsync(name, "")).Revision - before) - 1;
        await stop.CancelAsync();
        await worker;
        return (startMs.Order().ElementAt(IdleSamples / 2), putMs.Order().ElementAt(IdleSamples / 2), writes);
    }

    private static async Task<double> RepeatAsync<T>(int count, Func<ValueTask<T>> call)
    {
        int left = count;
        var time = Stopwatch.StartNew();
        await Task.WhenAll(Enumerable.Range(0, Callers).Select(async _ =>
        {
            while (Interlocked.Decrement(ref left) >= 0)
            {
                await call();
            }
        }));
        return count / time.Elapsed.TotalSeconds;
    }
}
