// Owns one call of a worker whose handler runs in the caller. Each reads the job, and writes only if that is unchanged
// and has the attempt's mark (Claim law). So each is safe to repeat, at any store.
using Google.Protobuf;
using Kv.Client;
using Kv.Client.Queues;
using Kv.Protocol.V1;

namespace Kv.Server.Routing;

/// <summary>A job that an attempt holds, with the value that its claim has written.</summary>
internal sealed record ClaimedJob(JobRecord Record, ByteString Value);

internal sealed class RoutedJob(RoutedCall call, JobHandle job)
{
    private readonly JobRules _rules = new(job.Keys, job.Options, call.Clock);
    private readonly JobKey _key = job.Keys.Parse(job.Key.Span)!.Value;

    public string? Id => _key.Id;

    /// <summary>Null = the attempt does not hold the job.</summary>
    public static async ValueTask<ClaimedJob?> FindClaimedAsync(RoutedCall call, JobHandle job) =>
        ClaimedOf(await ReadAsync(call, job), job);

    /// <summary>Returns the claimed job, or else why the attempt does not begin: missed or dead.</summary>
    public async ValueTask<(JobRecord? Claimed, JobOutcome Otherwise)> ClaimAsync(bool isAlone)
    {
        GetResult read = await ReadAsync(call, job);
        if (read.Revision == job.Revision)
        {
            JobRecord? stored = Id is null ? null : JobRecord.Parse(read.Value.Memory);
            JobRecord? record = stored is { Claim: not null } ? JobRules.TakeOver(stored, job.IsExcused) : stored;
            var row = new KeyValueEntry(job.Key.Memory, read.Value.Memory, read.Revision);
            var unchanged = new Expectation { Revision = read.Revision };
            if (record is null || _rules.IsExhausted(new OfferedJob(row, _key, record, job.IsExcused)))
            {
                ByteString dead = record is null ? read.Value : ValueOf(record);
                bool isMoved = await TryMoveAsync(unchanged, ByteString.CopyFromUtf8(_rules.SetAside(_key)), dead);
                return (null, isMoved ? JobOutcome.Dead : JobOutcome.Missed);
            }

            JobRecord claimed = _rules.Claim(record, job.Mark, isAlone);
            if (await TryPutAsync(unchanged, ValueOf(claimed)))
            {
                return (claimed, default);
            }

            read = await ReadAsync(call, job);
        }

        // A copy of this call may have claimed it, but the caller counts the TTL from its first attempt anyway.
        return (ClaimedOf(read, job)?.Record, JobOutcome.Missed);
    }

    /// <summary>False = the attempt does not hold the job.</summary>
    public async ValueTask<bool> RenewAsync() => await FindClaimedAsync(call, job) is { } claimed
        && await TryPutAsync(new Expectation { Value = claimed.Value }, claimed.Value);

    public async ValueTask<JobOutcome> CompleteAsync() => await FindClaimedAsync(call, job) is { } claimed
        && await TryAsync(new() { Kind = MutationKind.CompareAndDelete, Expected = new() { Value = claimed.Value } })
            ? JobOutcome.Completed
            : JobOutcome.Lost;

    public ValueTask<JobOutcome> FailAsync(string error) =>
        EndAsync(claimed => _rules.Fail(Id!, claimed.Failed(error), mayBeLast: true));

    /// <summary>The worker has not renewed the claim in time, and has canceled its handler.</summary>
    public ValueTask<JobOutcome> ExpireAsync() => EndAsync(
        claimed => _rules.Fail(Id!, claimed.Failed(JobRecord.ExpiredError), mayBeLast: JobRules.RunsAlone(claimed)));

    public ValueTask<JobOutcome> ReleaseAsync() =>
        EndAsync(claimed => new JobMove(JobOutcome.Released, job.Key.ToStringUtf8(), JobRules.Unclaim(claimed)));

    public ValueTask<JobOutcome> PostponeAsync() =>
        EndAsync(claimed => _rules.Postpone(Id!, JobRules.Unclaim(claimed)));

    private static async ValueTask<GetResult> ReadAsync(RoutedCall call, JobHandle job) =>
        (await call.GetAsync(new Request { Get = new GetCommand { Key = job.Key } })).Get;

    private static ClaimedJob? ClaimedOf(GetResult read, JobHandle job) =>
        JobRecord.Parse(read.Value.Memory) is { } record && job.Holds(record) ? new(record, read.Value) : null;

    private static ByteString ValueOf(JobRecord record) => UnsafeByteOperations.UnsafeWrap(record.ToBytes());

    private async ValueTask<JobOutcome> EndAsync(Func<JobRecord, JobMove> decide)
    {
        if (Id is null || await FindClaimedAsync(call, job) is not { } claimed)
        {
            return JobOutcome.Lost;
        }

        JobMove move = decide(claimed.Record);
        var held = new Expectation { Value = claimed.Value };
        bool isMoved = await TryMoveAsync(held, ByteString.CopyFromUtf8(move.Key), ValueOf(move.Record));
        return isMoved ? move.Outcome : JobOutcome.Lost;
    }

    private ValueTask<bool> TryPutAsync(Expectation expected, ByteString value) =>
        TryAsync(new Mutation { Kind = MutationKind.CompareAndPut, Expected = expected, Value = value });

    private async ValueTask<bool> TryAsync(Mutation write)
    {
        write.Key = job.Key;
        return (await call.WriteAsync([write], mayRepeat: true)).Write.Outcome == WriteOutcome.Applied;
    }

    private async ValueTask<bool> TryMoveAsync(Expectation expected, ByteString key, ByteString value)
    {
        Mutation[] move =
        [
            new() { Kind = MutationKind.Check, Key = job.Key, Expected = expected },
            new() { Kind = MutationKind.Delete, Key = job.Key },
            new() { Kind = MutationKind.Put, Key = key, Value = value },
        ];
        return (await call.CommitAsync(move, takesKey: false)).Response.Outcome == WriteOutcome.Applied;
    }
}
