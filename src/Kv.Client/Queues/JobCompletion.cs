using Kv.Client.Core;

namespace Kv.Client.Queues;

/// <summary>
/// Retries the transaction that completes a job, so that neither an outage nor a quota fails work that is done.
/// </summary>
/// <param name="client">The queue's client.</param>
/// <param name="claim">The job's claim.</param>
/// <param name="place">Lets the job wait outside its slot.</param>
/// <param name="writes">Reports the failures, and spaces the retries.</param>
/// <param name="attempt">The handler's token, which ends the retries.</param>
internal sealed class JobCompletion(
    IKvClient client, JobClaim claim, JobPlace place, BackgroundWork writes, CancellationToken attempt)
{
    public Task RunAsync(Func<KvTransaction, Task> work, CancellationToken cancellationToken) =>
        claim.Completion = RetryAsync(work, cancellationToken);

    private async Task RetryAsync(Func<KvTransaction, Task> work, CancellationToken cancellationToken)
    {
        var caller = new CallerContext(client);
        KvException? doubt = null;
        while (true)
        {
            try
            {
                Task commit = await caller.CallAsync(CommitAsync, cancellationToken).ConfigureAwait(false);
                await commit.ConfigureAwait(false);
                writes.Report(cause: null);
                return;
            }
            catch (KvException cause)
            {
                doubt ??= cause.MaybeApplied ? cause : null;
                if (await MayRetryAsync(cause, cancellationToken).ConfigureAwait(false))
                {
                    continue;
                }

                // If the job is gone now, the run that is in doubt may have completed it.
                if (doubt is not null && doubt != cause)
                {
                    throw new KvUndeterminedException($"{doubt.Message}; then its retry failed", cause);
                }

                throw;
            }
        }

        Task CommitAsync() => claim.CommitAsync(work, cancellationToken);
    }

    private async Task<bool> MayRetryAsync(KvException cause, CancellationToken cancellationToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(attempt, cancellationToken);
        try
        {
            if (WaitingJobs.IsRejection(cause))
            {
                claim.IsPostponed = !await place.TryWaitAsync(cause, stop.Token).ConfigureAwait(false);
                return !claim.IsPostponed;
            }

            if (BackgroundWork.IsOutage(cause))
            {
                await writes.BackOffAsync(cause, stop.Token).ConfigureAwait(false);
                return true;
            }
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            // The caller gets the cause.
        }

        return false;
    }
}
