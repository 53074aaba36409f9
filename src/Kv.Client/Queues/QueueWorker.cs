// Owns the slots of one worker, and its shutdown. A job is claimed only when a slot is free for it.
using System.Diagnostics;
using Kv.Client.Core;
using Microsoft.Extensions.Logging;

namespace Kv.Client.Queues;

internal static class QueueWorker
{
    /// <summary>After <c>stop</c> no job starts. After <c>abort</c> or the timeout, handlers are canceled.</summary>
    public static async Task RunAsync(
        KvQueue queue, Func<KvJob, CancellationToken, Task> handler, KvWorkerOptions options, ILogger? log,
        CancellationToken stop, CancellationToken abort)
    {
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        Activity.Current = null;
        using var slots = new SemaphoreSlim(options.Concurrency);
        using var aborting = CancellationTokenSource.CreateLinkedTokenSource(abort);
        using var reads = new BackgroundWork(queue.Client, "queue reader", queue.Name);
        using var writes = new BackgroundWork(queue.Client, "queue worker", queue.Name);
        using var waiting = new WaitingJobs(new BackgroundWork(queue.Client, "job completion", queue.Name));
        var board = new JobBoard(queue.Keys, options, queue.Clock);
        var runner = new JobRunner(queue, handler, options, writes, log ?? writes.Log, aborting.Token);
        var jobs = new JobSlot(queue, board, runner, JobGate.Of(queue.Client), writes);
        await using var finder = new JobFinder(queue, board, options.Concurrency, reads, writes);
        try
        {
            while (true)
            {
                await slots.WaitAsync(stop).ConfigureAwait(false);
                try
                {
                    _ = RunInSlotAsync(await finder.NextAsync(stop).ConfigureAwait(false));
                }
                catch
                {
                    slots.Release();
                    throw;
                }
            }
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // This is how a worker ends.
        }
        finally
        {
            aborting.CancelAfter(stop.IsCancellationRequested ? options.ShutdownTimeout : TimeSpan.Zero);
            for (int slot = 0; slot < options.Concurrency; slot++)
            {
                await slots.WaitAsync(CancellationToken.None).ConfigureAwait(false);
            }

            await waiting.DrainAsync().ConfigureAwait(false);
        }

        async Task RunInSlotAsync(OfferedJob job)
        {
            using var place = new JobPlace(waiting);
            Task running = jobs.RunAsync(job, place, stop);
            await Task.WhenAny(running, place.Left).ConfigureAwait(false);
            board.OnLeftSlot(job);
            finder.Wake();
            slots.Release();
            await running.ConfigureAwait(false);
            if (place.Left.IsCompleted)
            {
                finder.Wake();
            }
        }
    }
}
