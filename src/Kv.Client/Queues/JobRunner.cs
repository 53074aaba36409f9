// Owns the course of one attempt: the claim, the handler, and the write that records its outcome.
using System.Diagnostics;
using Kv.Client.Core;
using Kv.Client.Hosting;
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

    /// <summary>Its completion was rejected. It returns after a delay, and the attempt does not count.</summary>
    Postponed,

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
    /// <summary>A handler is logged when it has run for so many TTLs of its claim, and at each doubling.</summary>
    private const int LongRunTimes = 10;

    private readonly JobRules _rules = new(queue.Keys, options, queue.Clock);

    /// <inheritdoc cref="JobRules.WantsAlone"/>
    public bool WantsAlone(OfferedJob job) => _rules.WantsAlone(job);

    public async Task<JobOutcome> RunAsync(OfferedJob job, JobPlace place, bool isAlone)
    {
        if (job is not { Record: { } record, Key.Id: { } id })
        {
            return await SetAsideAsync(job).ConfigureAwait(false);
        }

        JobRecord claimed = _rules.Claim(record, ClientSeed.NextUInt64(), isAlone);
        using var claim = new JobClaim(queue, job.Row.Key, claimed.ToBytes(), options.ClaimTimeToLive);
        var attempt = new Attempt(id, claim, place);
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
        if (_rules.IsExhausted(job))
        {
            return await FailAsync(attempt, record, failure: null, mayBeLast: true).ConfigureAwait(false);
        }

        if (claim.TimeLeft <= TimeSpan.Zero || abort.IsCancellationRequested)
        {
            return await ReleaseAsync().ConfigureAwait(false);
        }

        QueueMetrics.OnStarted(queue, job.Key);
        return await HandleInTimeAsync(attempt, claimed, RecordAsync).ConfigureAwait(false);

        Task<JobOutcome> RecordAsync(Exception? failure) => failure switch
        {
            _ when claim.IsCompleted => Task.FromResult(OnCompleted(id, failure)),
            null => EndAsync(JobOutcome.Completed, place, claim.TryDeleteAsync),
            _ when abort.IsCancellationRequested || claim.IsCutOff => ReleaseAsync(),
            _ when claim.IsPostponed => PostponeAsync(attempt, record, failure),
            OperationCanceledException when claim.Lost.IsCancellationRequested =>
                FailAsync(attempt, claimed.Failed(JobRecord.ExpiredError), failure: null, mayBeLast: isAlone),
            _ => FailAsync(attempt, claimed.Failed(JobError.Describe(failure)), failure, mayBeLast: true),
        };

        Task<JobOutcome> ReleaseAsync() =>
            EndAsync(JobOutcome.Released, place, () => claim.TryMoveAsync(job.Row.Key, record.ToBytes()));
    }

    /// <summary>
    /// At the timeout the attempt fails at once. A handler that continues only keeps its slot. One whose completion
    /// waits has done its work, and has no timeout any more.
    /// </summary>
    private async Task<JobOutcome> HandleInTimeAsync(
        Attempt attempt, JobRecord claimed, Func<Exception?, Task<JobOutcome>> record)
    {
        using var cancellation = CancellationTokenSource.CreateLinkedTokenSource(attempt.Claim.Lost, abort);
        if (options.HandlerTimeout is not { } timeout)
        {
            Exception? failure = await HandleAsync(attempt, claimed, cancellation.Token).ConfigureAwait(false);
            return await record(failure).ConfigureAwait(false);
        }

        Task<Exception?> handling = Task.Run(() => HandleAsync(attempt, claimed, cancellation.Token));
        Task waiting = Task.WhenAny(handling, attempt.Place.Left).WaitAsync(timeout, queue.Clock);
        await waiting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (handling.IsCompleted || attempt.Place.Left.IsCompleted)
        {
            return await record(await handling.ConfigureAwait(false)).ConfigureAwait(false);
        }

        Task canceling = cancellation.CancelAsync();
        try
        {
            var late = new TimeoutException($"the handler did not end within its timeout of {timeout.TotalSeconds} s");
            return await record(late).ConfigureAwait(false);
        }
        finally
        {
            await Task.WhenAll(canceling, handling).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Returns what the handler threw.</summary>
    private async Task<Exception?> HandleAsync(Attempt attempt, JobRecord record, CancellationToken cancellationToken)
    {
        (string id, JobClaim claim, JobPlace place) = attempt;
        long begun = queue.Clock.GetTimestamp();
        using var handled = new CancellationTokenSource();
        Task renewing = claim.RenewAsync(LongRunLog(id, begun), handled.Token);
        using Activity? activity = QueueMetrics.StartActivity(queue, id, record);
        try
        {
            var job = new KvJob(id, record, new JobCompletion(queue.Client, claim, place, writes, cancellationToken));
            await TransactionFunction.WaitAsync(handler(job, cancellationToken)).ConfigureAwait(false);

            // A handler that did not await its completion, or swallowed its failure, must not lose those writes.
            await claim.Completion.ConfigureAwait(false);

            // Nor is the work done if the handler has returned because it was canceled.
            if (!claim.IsCompleted)
            {
                cancellationToken.ThrowIfCancellationRequested();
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

    private Action LongRunLog(string id, long begun)
    {
        TimeSpan due = options.ClaimTimeToLive * LongRunTimes;
        return () =>
        {
            TimeSpan time = queue.Clock.GetElapsedTime(begun);
            if (time >= due)
            {
                due = 2 * time;
                log?.LogWarning(
                    "job {Id} of {Queue} has been running for {Seconds:F0} s", id, queue.Name, time.TotalSeconds);
            }
        };
    }

    private JobOutcome OnCompleted(string id, Exception? failure)
    {
        if (failure is not null)
        {
            log?.LogWarning(failure, "the handler of {Queue} failed after completing job {Id}", queue.Name, id);
        }

        return JobOutcome.Completed;
    }

    private Task<JobOutcome> PostponeAsync(Attempt attempt, JobRecord unclaimed, Exception rejection)
    {
        JobMove move = _rules.Postpone(attempt.Id, unclaimed);
        log?.LogWarning(
            "job {Id} of {Queue} runs again in {Seconds:F0} s, since {Count} others wait to complete: {Reason}",
            attempt.Id, queue.Name, move.Record.PostponedDelay.TotalSeconds, WaitingJobs.CountMax, rejection.Message);
        return MoveAsync(attempt, move);
    }

    private Task<JobOutcome> MoveAsync(Attempt attempt, JobMove move) =>
        EndAsync(move.Outcome, attempt.Place, () => attempt.Claim.TryMoveAsync(move.Key, move.Record.ToBytes()));

    private async Task<JobOutcome> FailAsync(Attempt attempt, JobRecord failed, Exception? failure, bool mayBeLast)
    {
        string id = attempt.Id;
        JobOutcome outcome = await MoveAsync(attempt, _rules.Fail(id, failed, mayBeLast)).ConfigureAwait(false);
        string? reason = outcome == JobOutcome.Lost && failure is null
            ? "the job was canceled, or another worker has taken it"
            : failure?.Message ?? failed.Error;
        log?.Log(
            outcome == JobOutcome.Dead ? LogLevel.Error : LogLevel.Warning, failure,
            "attempt {Attempt} at job {Id} of {Queue} failed ({Outcome}): {Reason}",
            failed.Attempts, id, queue.Name, QueueMetrics.NameOf(outcome), reason);
        return outcome;
    }

    /// <summary>A malformed job becomes a dead letter with its value unchanged.</summary>
    private async Task<JobOutcome> SetAsideAsync(OfferedJob job)
    {
        string dead = _rules.SetAside(job.Key);
        using var unchanged = new JobClaim(queue, job.Row.Key, job.Row.Value, options.ClaimTimeToLive);
        if (!await unchanged.TryMoveAsync(dead, job.Row.Value).ConfigureAwait(false))
        {
            return JobOutcome.Missed;
        }

        string id = dead[queue.Keys.Dead("").Length..];
        log?.LogError("job {Id} of {Queue} is a dead letter: {Reason}", id, queue.Name, JobRecord.MalformedError);
        return JobOutcome.Dead;
    }

    /// <summary>The write is safe to repeat, so an outage does not make the job run again.</summary>
    private async Task<JobOutcome> EndAsync(JobOutcome outcome, JobPlace place, Func<Task<bool>> write)
    {
        bool wasHeld = false;
        await writes.RetryAsync(WriteAsync, BackgroundWork.MayPass, abort).ConfigureAwait(false);
        writes.Report(cause: null);
        return wasHeld ? outcome : JobOutcome.Lost;

        async Task WriteAsync()
        {
            while (true)
            {
                try
                {
                    wasHeld = await write().ConfigureAwait(false);
                    return;
                }
                catch (KvException cause) when (WaitingJobs.IsRejection(cause))
                {
                    if (!await place.TryWaitAsync(cause, abort).ConfigureAwait(false))
                    {
                        throw;
                    }
                }
            }
        }
    }

    private sealed record Attempt(string Id, JobClaim Claim, JobPlace Place);
}
