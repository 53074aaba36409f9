using Google.Protobuf;
using Kv.Client.Core;
using Kv.Protocol.Commands;
using Kv.Protocol.V1;
using Kv.Server.Routing;
using Microsoft.AspNetCore.Http;

namespace Kv.Server.Http.Api;

/// <summary>
/// The locks of the client library: a key under a lease, whose revision is the fencing token. Its value ends with a
/// mark of the call, by which a retry recognizes its own lock.
/// </summary>
internal static class LockRoutes
{
    private const int TtlMsDefault = 10_000;
    private const int TtlMsMax = 7 * 86_400_000;

    public static async Task AcquireAsync(ApiRequest request)
    {
        RoutedCall call = request.Call;
        int waitMs = (int)(request.Number("wait_ms", 0, RoutedCall.TimeoutMsMax) ?? 0);
        call.TimeoutMs += waitMs;
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(request.Http.RequestAborted);
        patience.CancelAfter(waitMs);
        string user = call.User.Identity.User.Name;
        var put = new Mutation { Kind = MutationKind.PutLease, Key = request.Key, TtlMs = TtlOf(request) };
        ulong mark = IdempotencyKeys.SequenceOf(user, call.IdempotencyKey ?? $"{Guid.NewGuid()}", put);
        put.Value = ByteString.CopyFromUtf8($"{request.Text("owner") ?? user} #{mark:x16}");
        while (true)
        {
            (ulong? token, string? owner) = await TryAcquireAsync(request, put);
            call.Port.ForgetAll();
            if (token is not null)
            {
                await request.Http.RespondAsync(json => json.WriteNumber("token", token.Value));
                return;
            }

            if (owner is not null && (waitMs == 0 || !await WaitUntilAbsentAsync(request, patience.Token)))
            {
                await request.Http.FailAsync(new GatewayException(Failure.Locked, $"the lock is held by {owner}"));
                return;
            }
        }
    }

    public static async Task RenewAsync(ApiRequest request) =>
        await RespondAsync(request, await TouchAsync(request, TokenOf(request)));

    public static async Task ReleaseAsync(ApiRequest request)
    {
        var expected = new Expectation { Revision = TokenOf(request) };
        Response released = await request.Call.WriteAsync(
            [new() { Kind = MutationKind.CompareAndDelete, Key = request.Key, Expected = expected }]);
        await RespondAsync(request, released.Write.Outcome == WriteOutcome.Applied);
    }

    /// <summary>Returns the token, or the other owner, or neither if the lock has become free meanwhile.</summary>
    private static async Task<(ulong? Token, string? Owner)> TryAcquireAsync(ApiRequest request, Mutation put)
    {
        RoutedCall call = request.Call;
        WriteResult taken = (await call.WriteAsync([put], mayRepeat: true)).Write;
        if (taken.Outcome == WriteOutcome.Applied)
        {
            return (taken.Revision, null);
        }

        taken.Results.Clear();
        call.Port.ForgetAll();
        GetResult held = (await call.GetAsync(new Request { Get = new GetCommand { Key = put.Key } })).Get;
        if (held.Value == put.Value && await TouchAsync(request, held.Revision))
        {
            return (held.Revision, null);
        }

        return (null, held.Found ? JsonFields.Shorten(LockProtocol.OwnerOf(held.Value.Span)) : null);
    }

    private static ulong TtlOf(ApiRequest request) => (ulong)(request.Number("ttl_ms", 1, TtlMsMax) ?? TtlMsDefault);

    private static ulong TokenOf(ApiRequest request) =>
        (ulong)(request.Number("token", 1) ?? throw GatewayException.Invalid("the parameter token is missing"));

    private static Task RespondAsync(ApiRequest request, bool wasHeld)
    {
        request.Http.Response.StatusCode = StatusCodes.Status204NoContent;
        return wasHeld ? Task.CompletedTask : request.Http.FailAsync(
            new GatewayException(Failure.ConditionFailed, "the lock with this token has expired or was released"));
    }

    /// <summary>Always executes: a remembered outcome would promise time that the lease does not have.</summary>
    private static async Task<bool> TouchAsync(ApiRequest request, ulong token)
    {
        var touch = new Mutation { Kind = MutationKind.Touch, Key = request.Key, TtlMs = TtlOf(request) };
        touch.Expected = new Expectation { Revision = token };
        return (await request.Call.WriteAsync([touch], mayRepeat: true)).Write.Outcome == WriteOutcome.Applied;
    }

    private static async Task<bool> WaitUntilAbsentAsync(ApiRequest request, CancellationToken patience)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(patience);
        ByteString end = ByteString.CopyFrom([.. request.Key.Span, 0]);
        try
        {
            await request.Call.WatchAsync(
                new() { StartKey = request.Key, EndKey = end, KeysOnly = true },
                (batch, _) => batch.Changes is [.., { Kind: not ChangeKind.Put }]
                    ? ending.CancelAsync()
                    : Task.CompletedTask,
                ending.Token);
        }
        catch (OperationCanceledException)
        {
            // The key is absent, or the wait is over.
        }

        return !patience.IsCancellationRequested;
    }
}
