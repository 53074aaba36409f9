// Owns the course of one attempt: the claim, the handler, and the write that records its outcome.
using System.Diagnostics;
using System.Security.Cryptography;
using Kv.Client.Core;
using Microsoft.Extensions.Logging;

namespace Kv.Client.Queues;

internal enum JobOutcome
{
    /// <summary>Another worker was faster.</summary>
    Missed,
    Completed,
    Retried,
    Dead,

    /// <summary>The job is back as it was, and the attempt does not count.</summary>
    Released,

    /// <summary>This worker no longer has the job.</summary>
    Lost,
}

/// <param name="queue">The jobs' queue.</param>
/// <param name="handler">The application's work.</param>
/// <param name="options">The worker's options.</param>
/// <param name="writes">Reports and retries the failures of the cluster.</param>
/// <param name="log">Receives the failures of jobs.</param>
/// <param name="abort">Canceled when the time for a shutdown has passed.</param>
internal sealed class JobRunner(
    KvQueue queue, Func<KvJob, CancellationToken, Task> handler, KvWorkerOptions options, BackgroundWork writes,
    ILogger? log, CancellationToken abort)
{
    public async Task<JobOutcome> RunAsync(OfferedJob job)
    {
        if (job is not { Record: { } record, Key.Id: { } id })
        {
            return await SetAsideAsync(job).ConfigureAwait(false);
        }

        JobRecord claimed = record with
        {
            Attempts = Math.Min(record.Attempts + 1, JobRecord.AttemptsMax),
            Claim = RandomNumberGenerator.GetHexString(16, lowercase: true),
            ClaimMs = (int)options.ClaimTimeToLive.TotalMilliseconds,
        };
        using var claim = new JobClaim(queue, job.Row.Key, claimed.ToBytes(), options.ClaimTimeToLive);
        try
        {
            if (!await claim.TryTakeAsync(job.Row.Revision).ConfigureAwait(false))
            {
                return JobOutcome.Missed;
            }
        }
        catch (KvException cause) when (cause.MaybeApplied)
        {
            return await ReleaseAsync().ConfigureAwait(false);
        }

        writes.Report(cause: null);
        if (record.Attempts >= options.AttemptsMax)
        {
            return await FailAsync(claim, id, record, failure: null).ConfigureAwait(false);
        }

        if (claim.TimeLeft <= TimeSpan.Zero || abort.IsCancellationRequested)
        {
            return await ReleaseAsync().ConfigureAwait(false);
        }

        QueueMetrics.OnStarted(queue, job.Key);
        Exception? failure = await HandleAsync(claim, id, claimed).ConfigureAwait(false);
        if (claim.IsCompleted)
        {
            if (failure is not null)
            {
                log?.LogWarning(failure, "the handler of {Queue} failed after completing job {Id}", queue.Name, id);
            }

            return JobOutcome.Completed;
        }

        Task<JobOutcome> ending = failure switch
        {
            null => EndAsync(JobOutcome.Completed, claim.TryDeleteAsync),
            _ when abort.IsCancellationRequested => ReleaseAsync(),
            OperationCanceledException when claim.Lost.IsCancellationRequested =>
                FailAsync(claim, id, claimed.Failed(JobRecord.ExpiredError), failure: null),
            _ => FailAsync(claim, id, claimed.Failed(failure.ToString()), failure),
        };
        return await ending.ConfigureAwait(false);

        Task<JobOutcome> ReleaseAsync() =>
            EndAsync(JobOutcome.Released, () => claim.TryMoveAsync(job.Row.Key, record.ToBytes()));
    }

    /// <summary>Returns what the handler threw.</summary>
    private async Task<Exception?> HandleAsync(JobClaim claim, string id, JobRecord record)
    {
        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(claim.Lost, abort);
        using var handled = new CancellationTokenSource();
        Task renewing = claim.RenewAsync(handled.Token);
        using Activity? activity = QueueMetrics.StartActivity(queue, id, record);
        long begun = queue.Clock.GetTimestamp();
        try
        {
            await TransactionFunction.WaitAsync(handler(new KvJob(id, record, claim), cancellation.Token))
                .ConfigureAwait(false);

            // A handler that did not await its completion, or swallowed its failure, must not lose those writes.
            await claim.Completion.ConfigureAwait(false);

            // Nor is the work done if the handler has returned because it was canceled.
            if (!claim.IsCompleted)
            {
                cancellation.Token.ThrowIfCancellationRequested();
            }

            return null;
        }
#pragma warning disable CA1031 // Any failure of the application fails only this attempt.
        catch (Exception failure)
#pragma warning restore CA1031
        {
            activity?.SetStatus(ActivityStatusCode.Error).SetTag("error.type", failure.GetType().FullName);
            return failure;
        }
        finally
        {
            QueueMetrics.OnHandled(queue, queue.Clock.GetElapsedTime(begun));
            await handled.CancelAsync().ConfigureAwait(false);
            await renewing.ConfigureAwait(false);
        }
    }

    private async Task<JobOutcome> FailAsync(JobClaim claim, string id, JobRecord failed, Exception? failure)
    {
        bool isLast = failed.Attempts >= options.AttemptsMax;
        string key = isLast
            ? queue.Keys.Dead(id)
            : queue.Keys.Delayed(id, queue.Clock.GetUtcNow() + options.DelayAfter(failed.Attempts));
        JobOutcome outcome = await EndAsync(
            isLast ? JobOutcome.Dead : JobOutcome.Retried, () => claim.TryMoveAsync(key, failed.ToBytes()))
            .ConfigureAwait(false);
        log?.Log(
            outcome == JobOutcome.Dead ? LogLevel.Error : LogLevel.Warning, failure,
            "attempt {Attempt} at job {Id} of {Queue} failed ({Outcome}): {Reason}",
            failed.Attempts, id, queue.Name, QueueMetrics.NameOf(outcome), failure?.Message ?? failed.Error);
        return outcome;
    }

    /// <summary>A malformed job becomes a dead letter with its value unchanged.</summary>
    private async Task<JobOutcome> SetAsideAsync(OfferedJob job)
    {
        string id = job.Key.Id ?? QueueKeys.NewId(queue.Clock.GetUtcNow());
        using var unchanged = new JobClaim(queue, job.Row.Key, job.Row.Value, options.ClaimTimeToLive);
        if (!await unchanged.TryMoveAsync(queue.Keys.Dead(id), job.Row.Value).ConfigureAwait(false))
        {
            return JobOutcome.Missed;
        }

        log?.LogError("job {Id} of {Queue} is a dead letter: {Reason}", id, queue.Name, JobRecord.MalformedError);
        return JobOutcome.Dead;
    }

    /// <summary>The write is safe to repeat, so an outage does not make the job run again.</summary>
    private async Task<JobOutcome> EndAsync(JobOutcome outcome, Func<Task<bool>> write)
    {
        bool wasHeld = false;
        await writes.RetryAsync(
            async () => wasHeld = await write().ConfigureAwait(false), BackgroundWork.MayPass, abort)
            .ConfigureAwait(false);
        writes.Report(cause: null);
        return wasHeld ? outcome : JobOutcome.Lost;
    }
}
