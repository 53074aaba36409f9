using Google.Protobuf;
using Kv.Client;
using Kv.Client.Core;
using Kv.Protocol;
using Kv.Protocol.Commands;
using Kv.Protocol.V1;
using Kv.Store.Requests;

namespace Kv.Server.Routing;

/// <summary>Writes over any regions. Each returns "applied" or "condition failed", or throws.</summary>
internal static class RoutedWrites
{
    /// <summary>So many fit a recorded outcome.</summary>
    private const int FailedKeysMax = 21;

    /// <summary>Applies the mutations once for the call's idempotency key, unless they are safe to repeat.</summary>
    public static async ValueTask<Response> WriteAsync(
        this RoutedCall call, IList<Mutation> mutations, bool mayRepeat = false)
    {
        var request = new Request { Write = new WriteCommand { Mutations = { mutations } } };
        await call.AdmitAsync(request);
        if (mutations.Count == 0)
        {
            throw GatewayException.Invalid("the write holds no mutation");
        }

        if (mutations.Any(static one => one.Kind == MutationKind.DeleteRange))
        {
            return await DeleteRangeAsync(call, mutations);
        }

        Response response = await RelayAsync(call, request, mayRepeat ? null : call.OnceOf(request));
        call.User.Charge(response);
        return WrongValue(response.Write.Outcome) is { } wrong ? throw wrong : response;
    }

    /// <summary>
    /// Sends each region its puts and deletes, all at once. A copy of the request would meet other regions after a
    /// split or merge, and could not find the outcomes of its parts. So it takes no idempotency key.
    /// </summary>
    public static async ValueTask<MultiWriteResponse> MultiWriteAsync(this RoutedCall call, IList<Mutation> mutations)
    {
        await call.AdmitAsync(new Request { Write = new WriteCommand { Mutations = { mutations } } });
        if (call.IdempotencyKey is not null)
        {
            throw GatewayException.Invalid(
                "a write that is not atomic takes no idempotency key; use a transaction to retry it safely");
        }

        // Before any part is sent, since each leader would reject only its own.
        foreach ((int index, Mutation one) in mutations.Index())
        {
            string? fault = one.Kind is MutationKind.Put or MutationKind.PutExpiring or MutationKind.Delete
                ? MutationChecks.Check(one, call.Port.Admission.Limits)?.Message
                : $"a write that is not atomic takes puts and deletes, not {one.Kind}";
            if (fault is not null)
            {
                throw GatewayException.Invalid($"at index {index}: {fault}");
            }
        }

        try
        {
            await call.RunAsync(WriteOperation.Batch(mutations, call.LeftMs));
            return new MultiWriteResponse();
        }
        catch (KvBatchException cause)
        {
            throw cause.Result.Parts.All(static part => part.Outcome == BatchPartOutcome.NotApplied)
                ? cause.InnerException!
                : new GatewayException(Failure.InDoubt, $"the keys may be written in part: {cause.Message}");
        }
    }

    public static async ValueTask<TransactResponse> TransactAsync(
        this RoutedCall call, IList<Mutation> mutations, CommitReceipt? receipt = null)
    {
        (TransactResponse response, Exception? wrongValue) =
            await call.CommitAsync(mutations, takesKey: true, receipt: receipt);
        return wrongValue is null ? response : throw wrongValue;
    }

    /// <summary>A value that does not allow an add or an append is both an outcome and an exception.</summary>
    /// <param name="call">Of the transaction.</param>
    /// <param name="mutations">In any regions.</param>
    /// <param name="takesKey">Whether the call's idempotency key counts.</param>
    /// <param name="turn">How it waits for contended keys.</param>
    /// <param name="expiringRows">Rows of its ranges that are known to have a TTL.</param>
    /// <param name="receipt">Gets the revisions and sums, if this copy of the request commits.</param>
    public static async ValueTask<(TransactResponse Response, Exception? WrongValue)> CommitAsync(
        this RoutedCall call, IList<Mutation> mutations, bool takesKey, CommitTurn turn = default,
        IEnumerable<ByteString>? expiringRows = null, CommitReceipt? receipt = null)
    {
        var request = new Request { Step = new TransactionStep { Kind = StepKind.Decide, Mutations = { mutations } } };
        await call.AdmitAsync(request);
        TransactionId? once = takesKey ? call.OnceOf(request) : null;
        var commit = new CommitOperation(request.Step.Mutations)
        {
            Once = once,
            Turn = turn,
            ExpiringRows = expiringRows ?? [],
            Receipt = receipt,
            TimeoutMs = call.LeftMs,
        };
        try
        {
            await call.RunAsync(commit);
        }
        catch (KvValueException)
        {
            // The value may be the work of an earlier copy.
        }
        catch (KvException cause) when (RejectsOnlyNewWrites(cause))
        {
            if (await call.FindOutcomeAsync(commit.LastKey, once) is not { } first
                || first.Outcome == WriteOutcome.TransactionAborted)
            {
                throw;
            }

            receipt?.BeginAttempt();
            return (ResponseOf(first, mutations), WrongValue(first.Outcome));
        }

        if (commit.Committed)
        {
            return (new TransactResponse(), null);
        }

        receipt?.BeginAttempt();
        var response = new TransactResponse
        {
            Outcome = commit.Error is null ? WriteOutcome.ConditionFailed : commit.Outcome,
            FailedKeys = { commit.Conflicts.Select(static key => ByteString.CopyFrom(key.Span)) },
        };
        if (once is not null)
        {
            response = await FirstOutcomeAsync(call, commit, mutations, response);
        }

        return (response, WrongValue(response.Outcome));
    }

    /// <summary>Records this copy's failure, unless another copy has an outcome. None commits later.</summary>
    private static async ValueTask<TransactResponse> FirstOutcomeAsync(
        RoutedCall call, CommitOperation commit, IList<Mutation> mutations, TransactResponse own)
    {
        var ask = new TransactionStep { Kind = StepKind.Ask, Key = commit.LastKey, Failure = own.Outcome };
        List<ByteString> keys = [.. mutations.Select(static mutation => mutation.Key)];
        ask.FailedIndexes.Add(own.FailedKeys.Take(FailedKeysMax).Select(key => (uint)keys.IndexOf(key)));
        WriteResult first = (await call.RelayAsync(new Request { Step = ask }, commit.Once)).Write;
        IEnumerable<uint> failed = first.Results.Select(static result => result.Index);

        // Before protocol 8, a region records only that the transaction has failed.
        bool isOwn = first.Outcome == own.Outcome && failed.SequenceEqual(ask.FailedIndexes);
        return isOwn || first.Outcome == WriteOutcome.TransactionAborted ? own : ResponseOf(first, mutations);
    }

    private static TransactResponse ResponseOf(WriteResult recorded, IList<Mutation> mutations) => new()
    {
        Outcome = recorded.Outcome,
        FailedKeys =
        {
            recorded.Results.Where(one => one.Index < mutations.Count).Select(one => mutations[(int)one.Index].Key),
        },
    };

    /// <summary>Whether the cause is a quota, a full disk or a mode. A retry gets its first outcome instead.</summary>
    public static bool RejectsOnlyNewWrites(Exception cause) =>
        GatewayException.From(cause) is { Kind: Failure.DiskFull } or { IsReadOnly: true };

    /// <summary>
    /// Finds the outcome of a request whose writes have other identities than its own, and records none. Null = it has
    /// no outcome, or no idempotency key.
    /// </summary>
    public static async ValueTask<WriteResult?> FindOutcomeAsync(
        this RoutedCall call, ByteString key, TransactionId? once)
    {
        if (once is null)
        {
            return null;
        }

        WriteResult found = (await call.RelayAsync(new Request { Write = OutcomeLookup.Of([key]) }, once)).Write;
        return OutcomeLookup.FoundNothing(found) ? null : found;
    }

    /// <summary>Null = the outcome is "applied" or "condition failed".</summary>
    private static GatewayException? WrongValue(WriteOutcome outcome)
    {
        string? wrong = outcome switch
        {
            WriteOutcome.Applied or WriteOutcome.ConditionFailed => null,
            WriteOutcome.NotANumber => "the key's value is not a 64-bit decimal integer, which an add needs",
            WriteOutcome.NumberOverflow => "the sum would overflow 64 bits",
            WriteOutcome.SequenceExhausted => "the sequence has too few numbers left",
            WriteOutcome.ValueTooLarge => $"the value would have more than {StoredValue.AppendedBytesMax} bytes",
            _ => $"the write's outcome is {outcome}",
        };
        return wrong is null ? null : new GatewayException(Failure.WrongValue, wrong);
    }

    /// <summary>Sends a request that was admitted.</summary>
    public static async ValueTask<Response> RelayAsync(this RoutedCall call, Request request, TransactionId? once)
    {
        const string Why = "the region remembers no write from the time in Kv-First-Sent: the retry is too late, "
            + "this site was promoted since then, or the caller's clock is wrong";
        RelayOperation relay = await call.RunAsync(new RelayOperation(request, once) { TimeoutMs = call.LeftMs });
        return relay.Response!.Error?.StampTooOld is { } late
            ? throw new GatewayException(Failure.FirstSent, Why) { UnixMs = (late.RegionTime / 1_000) + 1 }
            : relay.Response;
    }

    private static async ValueTask<Response> DeleteRangeAsync(RoutedCall call, IList<Mutation> mutations)
    {
        if (call.IdempotencyKey is not null
            || mutations is not [{ Expected: null, Value.IsEmpty: true, Number: 0, TtlMs: 0 } range])
        {
            throw GatewayException.Invalid(
                "a range delete runs region by region: send it alone, with only its bounds and no idempotency key");
        }

        // A message cannot tell an empty bound from a missing one, so only the widest delete has to be named.
        if (range.All != (range.Key.IsEmpty && range.EndKey.IsEmpty))
        {
            throw GatewayException.Invalid("a range delete needs key or end_key; to delete every key, set only all");
        }

        for (ByteString next = range.Key; ;)
        {
            var slice = new DeleteRangeOperation(next.Span, range.EndKey.Span) { TimeoutMs = call.LeftMs };
            try
            {
                await call.RunAsync(slice);
            }
            catch (KvException cause) when (next != range.Key || slice.AppliedCount > 0)
            {
                throw new GatewayException(Failure.InDoubt, $"the range was deleted in part: {cause.Message}");
            }

            next = slice.RestStart;
            if (slice.Finished)
            {
                return new Response { Write = new WriteResult() };
            }
        }
    }
}
