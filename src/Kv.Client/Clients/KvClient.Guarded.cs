using Kv.Client.Core;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Client;

// Conditions, values handed back, ranges, sequences. All of them are writes: undetermined outcomes as for a put.
public sealed partial class KvClient
{
    /// <inheritdoc/>
    public ValueTask<ConditionalReceipt> PutIfAbsentAsync(
        KvBytes key, KvBytes value, PutOptions? options = null, CancellationToken cancellationToken = default)
    {
        Mutation put = NewMutation(MutationKind.PutIfAbsent, key, value);
        if (options?.TimeToLive is not { } time)
        {
            return RunConditionalAsync(put, cancellationToken);
        }

        put.TtlMs = TimeToLive.ToMs(time);
        put.Kind = options.IsLease ? MutationKind.PutLease : MutationKind.PutExpiring;
        return RunConditionalAsync(
            options.IsLease ? WriteOperation.Of(put) : WriteOperation.IfAbsent(put), cancellationToken);
    }

    /// <inheritdoc/>
    public ValueTask<ConditionalReceipt> TouchAsync(
        KvBytes key, KvExpectation expected, TimeSpan timeToLive, CancellationToken cancellationToken = default)
    {
        Mutation mutation = NewMutation(MutationKind.Touch, key);
        mutation.Expected = expected.ToMessage();
        mutation.TtlMs = TimeToLive.ToMs(timeToLive);
        return RunConditionalAsync(mutation, cancellationToken);
    }

    /// <inheritdoc/>
    public ValueTask<ConditionalReceipt> CompareAndPutAsync(
        KvBytes key, KvExpectation expected, KvBytes value, CancellationToken cancellationToken = default)
    {
        Mutation mutation = NewMutation(MutationKind.CompareAndPut, key, value);
        mutation.Expected = expected.ToMessage();
        return RunConditionalAsync(mutation, cancellationToken);
    }

    /// <inheritdoc/>
    public ValueTask<ConditionalReceipt> CompareAndDeleteAsync(
        KvBytes key, KvExpectation expected, CancellationToken cancellationToken = default)
    {
        Mutation mutation = NewMutation(MutationKind.CompareAndDelete, key);
        mutation.Expected = expected.ToMessage();
        return RunConditionalAsync(mutation, cancellationToken);
    }

    /// <inheritdoc/>
    public async ValueTask<ValueWithRevision?> GetAndPutAsync(
        KvBytes key, KvBytes value, CancellationToken cancellationToken = default)
    {
        var write = WriteOperation.Of(NewMutation(MutationKind.GetAndPut, key, value));
        await RunAsync(write, cancellationToken).ConfigureAwait(false);
        MutationResult result = Results.Told(write, KeyText.Of(key.Span));
        return Results.ToValue(result);
    }

    /// <inheritdoc/>
    public async ValueTask<long> AddAsync(
        KvBytes key, long by = 1, PutOptions? options = null, CancellationToken cancellationToken = default)
    {
        Mutation mutation = NewMutation(MutationKind.Add, key);
        mutation.Number = by;
        mutation.TtlMs = options?.TimeToLive is { } time ? TimeToLive.ToMs(time) : 0;
        var write = WriteOperation.Of(mutation);
        await RunAsync(write, cancellationToken).ConfigureAwait(false);
        return DecimalText.TryParse(Results.Told(write, KeyText.Of(key.Span)).Value.Span, out long sum)
            ? sum
            : throw new KvException($"the store added to key {KeyText.Of(key.Span)} but did not return the sum");
    }

    /// <inheritdoc/>
    public async ValueTask<long> AppendAsync(KvBytes key, KvBytes more, CancellationToken cancellationToken = default)
    {
        Mutation mutation = NewMutation(MutationKind.Append, key);
        mutation.Value = more.ToByteString();
        var write = WriteOperation.Of(mutation);
        await RunAsync(write, cancellationToken).ConfigureAwait(false);
        return Results.Told(write, KeyText.Of(key.Span)).Start;
    }

    /// <inheritdoc/>
    public async ValueTask<DeleteRangeResult> DeleteRangeAsync(
        KvRange range, CancellationToken cancellationToken = default)
    {
        range.RequireBounds();

        // The caller's bytes may change once this has returned its task.
        byte[] last = range.End.ToArray();
        ReadOnlyMemory<byte> next = range.Start;
        int regions = 0;
        while (true)
        {
            var slice = new DeleteRangeOperation(next.Span, last);
            try
            {
                await RunAsync(slice, cancellationToken).ConfigureAwait(false);
            }
            catch (Exception cause) when (regions + slice.AppliedCount > 0)
            {
                var done = new DeleteRangeResult
                {
                    RegionCount = regions + slice.AppliedCount,
                    Next = next.ToArray(),
                    Finished = false,
                };
                var error = new KvDeleteRangeException(
                    $"the range was deleted in {done.RegionCount} regions, then the delete failed at key "
                        + $"{KeyText.Of(done.Next.Span)}: {cause.Message}",
                    done,
                    cause);
                throw cause is KvOperationCanceledException
                    ? new KvOperationCanceledException(error.Message, maybeApplied: true, error, cancellationToken)
                    : error;
            }

            regions += slice.AppliedCount;
            next = slice.RestStart.Memory;
            if (slice.Finished)
            {
                return new DeleteRangeResult { RegionCount = regions, Next = next, Finished = true };
            }
        }
    }

    /// <inheritdoc/>
    public async ValueTask<SequenceBlock> NextSequenceAsync(
        KvBytes key, long count = 1, CancellationToken cancellationToken = default)
    {
        if (count < 1)
        {
            throw new KvInvalidRequestException("count", $"count: {count}, must be 1 or more");
        }

        long start = await RunSequenceAsync(MutationKind.Sequence, key, count, cancellationToken).ConfigureAwait(false);
        return new SequenceBlock(start, start + count);
    }

    /// <inheritdoc/>
    public ValueTask<long> GetSequenceAsync(KvBytes key, CancellationToken cancellationToken = default) =>
        RunSequenceAsync(MutationKind.Sequence, key, 0, cancellationToken);

    /// <inheritdoc/>
    public ValueTask<long> ResetSequenceAsync(
        KvBytes key, long next = 0, CancellationToken cancellationToken = default) =>
        RunSequenceAsync(MutationKind.SequenceReset, key, next, cancellationToken);

    private ValueTask<ConditionalReceipt> RunConditionalAsync(Mutation mutation, CancellationToken cancellationToken) =>
        RunConditionalAsync(WriteOperation.Of(mutation), cancellationToken);

    private async ValueTask<ConditionalReceipt> RunConditionalAsync(
        WriteOperation write, CancellationToken cancellationToken)
    {
        await RunAsync(write, cancellationToken).ConfigureAwait(false);
        MutationResult? result = write.Result;
        return new ConditionalReceipt
        {
            Applied = write.Applied,
            Revision = write.Revision,
            RegionId = write.RegionId,
            Current = result is null ? null : Results.ToValue(result),
            CurrentDropped = write.ResultsDropped || result is { ValueDropped: true },
        };
    }

    private async ValueTask<long> RunSequenceAsync(
        MutationKind kind, KvBytes key, long number, CancellationToken cancellationToken)
    {
        var write = WriteOperation.Of(new Mutation { Kind = kind, Key = key.ToByteString(), Number = number });
        await RunAsync(write, cancellationToken).ConfigureAwait(false);
        return Results.Told(write, KeyText.Of(key.Span)).Start;
    }
}
