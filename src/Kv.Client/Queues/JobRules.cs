// Owns what becomes of a job at its claim and after an attempt, for the .NET worker and the gateway alike. No IO.
namespace Kv.Client.Queues;

/// <summary>The key and the value that a job gets when an attempt ends.</summary>
internal readonly record struct JobMove(JobOutcome Outcome, string Key, JobRecord Record);

internal sealed class JobRules(QueueKeys keys, KvWorkerOptions options, TimeProvider clock)
{
    /// <summary>The job without a claim that has expired. An excused attempt does not count.</summary>
    public static JobRecord TakeOver(JobRecord claimed, bool isExcused) =>
        isExcused ? Unclaim(claimed) : claimed.Failed(JobRecord.ExpiredError);

    /// <summary>The job as it was before its claim.</summary>
    public static JobRecord Unclaim(JobRecord claimed) =>
        claimed with { Attempts = Math.Max(0, claimed.Attempts - 1), Claim = null, ClaimMs = 0 };

    public static bool RunsAlone(JobRecord? claimed) =>
        claimed?.Claim?.StartsWith(JobRecord.AloneMark, StringComparison.Ordinal) == true;

    /// <summary>
    /// A crash also ends the jobs beside the one that causes it. So after a crash, a job's last attempt runs alone, and
    /// only the crash of such an attempt makes a dead letter.
    /// </summary>
    public bool WantsAlone(OfferedJob job) =>
        job.Record is { Error: JobRecord.ExpiredError } record && record.Attempts >= options.AttemptsMax - 1
        && (job.IsExcused || !RunsAlone(JobRecord.Parse(job.Row.Value)));

    /// <summary>Whether the job becomes a dead letter without another attempt.</summary>
    public bool IsExhausted(OfferedJob job) => job.Record?.Attempts >= options.AttemptsMax && !WantsAlone(job);

    public JobRecord Claim(JobRecord record, ulong mark, bool isAlone) => record with
    {
        Attempts = Math.Min(record.Attempts + 1, JobRecord.AttemptsMax),
        Claim = $"{(isAlone ? JobRecord.AloneMark : "")}{mark:x16}",
        ClaimMs = (int)options.ClaimTimeToLive.TotalMilliseconds,
    };

    public JobMove Fail(string id, JobRecord failed, bool mayBeLast) =>
        mayBeLast && failed.Attempts >= options.AttemptsMax
            ? new(JobOutcome.Dead, keys.Dead(id), failed)
            : new(JobOutcome.Retried, DelayedBy(id, options.DelayAfter(failed.Attempts)), failed);

    /// <summary>The job is as it was before its claim, so a quota never makes it a dead letter.</summary>
    public JobMove Postpone(string id, JobRecord unclaimed)
    {
        JobRecord postponed = unclaimed with { Postponed = Math.Min(unclaimed.Postponed + 1, JobRecord.AttemptsMax) };
        return new(JobOutcome.Postponed, DelayedBy(id, postponed.PostponedDelay), postponed);
    }

    /// <summary>The key of a malformed job as a dead letter.</summary>
    public string SetAside(JobKey key) => keys.Dead(key.Id ?? QueueKeys.NewId(clock.GetUtcNow()));

    private string DelayedBy(string id, TimeSpan delay) => keys.Delayed(id, clock.GetUtcNow() + delay);
}
