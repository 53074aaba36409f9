// Owns one request for a lock, by the protocol of the client library (docs/clients/grpc.md).
using Google.Protobuf;
using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Server.Routing;

/// <param name="call">Of the request.</param>
/// <param name="put">Acquires the lock. Copies of the request put the same value.</param>
/// <param name="queue">Null = the request is not fair.</param>
internal sealed class RoutedLock(RoutedCall call, Mutation put, RoutedLockQueue? queue)
{
    /// <summary>A copy of the request may be ahead in the queue, and acquire the lock for both.</summary>
    private const int CopyCheckMs = 500;

    private readonly WriteAttempts _attempts = new(call, put.Key, [put]);

    /// <summary>The other holder that was seen last; null = none.</summary>
    public string? Owner { get; private set; }

    /// <summary>Always executes: a remembered outcome would promise time that the lease does not have.</summary>
    public static async Task<bool> RenewAsync(RoutedCall call, ByteString key, Expectation own, ulong ttlMs)
    {
        var touch = new Mutation { Kind = MutationKind.Touch, Key = key, Expected = own, TtlMs = ttlMs };
        return (await call.WriteAsync([touch], mayRepeat: true)).Write.Outcome == WriteOutcome.Applied;
    }

    /// <summary>False = the lock had expired or was released.</summary>
    public static async Task<bool> ReleaseAsync(RoutedCall call, ByteString key, Expectation own)
    {
        var delete = new Mutation { Kind = MutationKind.CompareAndDelete, Key = key, Expected = own };
        return (await call.WriteAsync([delete])).Write.Outcome == WriteOutcome.Applied;
    }

    /// <summary>Returns the fencing token; null = the lock was not acquired before the patience ended.</summary>
    public Task<ulong?> AcquireAsync(CancellationToken patience) => _attempts.RunAsync(
        () => WaitAndTakeAsync(patience),
        static first => first.Outcome == WriteOutcome.Applied ? first.Revision : null);

    private async Task<ulong?> WaitAndTakeAsync(CancellationToken patience)
    {
        if (call.IdempotencyKey is not null && await FindOwnAsync() is { } earlier)
        {
            return earlier;
        }

        await (queue?.ResumeAsync() ?? Task.CompletedTask);
        do
        {
            ByteString? before = queue is null ? null : await queue.FindBeforeAsync();
            if (before is null && await TryAsync(patience) is { Outcome: not WriteOutcome.ConditionFailed } decided)
            {
                return decided.Outcome == WriteOutcome.Applied ? decided.Revision : null;
            }

            if (await FindOwnAsync() is { } token)
            {
                return token;
            }

            // Callers that have joined together do not know their order yet.
            if (!patience.IsCancellationRequested && (queue is null || !await queue.TryJoinAsync()))
            {
                await WaitUntilAbsentAsync(before ?? put.Key, patience);
            }
        }
        while (!patience.IsCancellationRequested);

        return await _attempts.GiveUpAsync();
    }

    /// <summary>A release wakes all waiters without a ticket. Only one of this store needs to write.</summary>
    private async Task<WriteResult> TryAsync(CancellationToken patience)
    {
        bool wasWoken = Owner is not null && queue is null;
        using KeyTurns.Turn? turn = wasWoken ? await call.TakeTurnAsync(put.Key, patience) : null;
        if (turn is { HasWaited: true })
        {
            call.RestartTimeout();
            if ((await call.GetAsync(new Request { Get = new GetCommand { Key = put.Key } })).Get.Found)
            {
                return new WriteResult { Outcome = WriteOutcome.ConditionFailed };
            }
        }

        WriteResult result = await _attempts.TryAsync(put);
        result.Results.Clear();
        call.Port.ForgetAll();
        return result;
    }

    /// <summary>If a copy of the request holds the lock, renews it and returns its token.</summary>
    private async Task<ulong?> FindOwnAsync()
    {
        GetResult held = (await call.GetAsync(new Request { Get = new GetCommand { Key = put.Key } })).Get;
        bool isOwn = held.Value == put.Value;
        if (held.Found && !isOwn)
        {
            Owner = Http.Api.JsonFields.Shorten(LockProtocol.OwnerOf(held.Value.Span));
        }

        call.Port.ForgetAll();
        var own = new Expectation { Revision = held.Revision };
        return isOwn && await RenewAsync(call, put.Key, own, put.TtlMs) ? held.Revision : null;
    }

    /// <summary>Also ends with the patience, and at a new holder, which may be a copy of the request.</summary>
    private async Task WaitUntilAbsentAsync(ByteString key, CancellationToken patience)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(patience);
        if (key != put.Key && call.IdempotencyKey is not null)
        {
            ending.CancelAfter(CopyCheckMs);
        }

        ByteString end = ByteString.CopyFrom([.. key.Span, 0]);
        var watch = new WatchRequest { StartKey = key, EndKey = end, KeysOnly = true };
        bool isFirst = true;

        // It buffers no values for a slow reader, so it costs no more than a poll.
        Task watching = call.WatchAsync(watch, call.Port.Admission.Shares.Polls, OnBatchAsync, ending.Token);
        try
        {
            await (queue?.RenewDuringAsync(watching) ?? Task.CompletedTask);
            await watching;
        }
        catch (OperationCanceledException) when (ending.IsCancellationRequested)
        {
            call.RestartTimeout();
        }
        finally
        {
            await ending.CancelAsync();
            await watching.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        Task OnBatchAsync(WatchResponse batch, CancellationToken cancellationToken)
        {
            bool hasChanged = batch.Changes is [.., var last] && (last.Kind != ChangeKind.Put || !isFirst);
            isFirst = false;
            return hasChanged ? ending.CancelAsync() : Task.CompletedTask;
        }
    }
}
