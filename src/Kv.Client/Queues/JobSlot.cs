// Owns the steps of an offered job: the claim delay, the gate, the attempt, and the report of its outcome.
using Kv.Client.Core;

namespace Kv.Client.Queues;

/// <param name="queue">The jobs' queue.</param>
/// <param name="board">Has offered the jobs.</param>
/// <param name="runner">Runs an attempt.</param>
/// <param name="gate">Keeps other jobs from one that runs alone.</param>
/// <param name="writes">Reports the failures of the cluster.</param>
internal sealed class JobSlot(KvQueue queue, JobBoard board, JobRunner runner, JobGate gate, BackgroundWork writes)
{
    private readonly ClaimDelay _delay = new();

    public async Task RunAsync(OfferedJob job, JobPlace place, CancellationToken stop)
    {
        // A worker with a backlog does not wait.
        bool isIdle = board.UntilNextScan() > TimeSpan.Zero;
        TimeSpan delay = isIdle ? _delay.Next() : TimeSpan.Zero;

        // In real time, so that jobs run while a test's clock stands still.
        await Task.Delay(delay, TimeProvider.System, stop)
            .ConfigureAwait(ConfigureAwaitOptions.ForceYielding | ConfigureAwaitOptions.SuppressThrowing);
        if (board.TryDropTaken(job))
        {
            return;
        }

        JobOutcome outcome = JobOutcome.Lost;
        try
        {
            if (isIdle)
            {
                _delay.OnStillFree(delay);
            }

            long began = TimeProvider.System.GetTimestamp();
            outcome = await gate
                .RunAsync(isAlone => runner.RunAsync(job, place, isAlone), runner.WantsAlone(job), place.Left, stop)
                .ConfigureAwait(false);
            QueueMetrics.OnEnded(queue, outcome);
            if (isIdle && outcome == JobOutcome.Missed)
            {
                _delay.OnMissed(TimeProvider.System.GetElapsedTime(began));
            }
        }
        catch (Exception cause) when (cause is not OutOfMemoryException)
        {
            board.OnOutage(TimeSpan.MaxValue);
            await writes.BackOffAsync(cause, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        finally
        {
            board.OnEnded(job, outcome);
        }
    }
}
