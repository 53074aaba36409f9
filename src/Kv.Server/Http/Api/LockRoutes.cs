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
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(request.Http.RequestAborted);
        patience.CancelAfter(waitMs);
        string user = call.User.Identity.User.Name;
        var put = new Mutation { Kind = MutationKind.PutLease, Key = request.Key };
        put.TtlMs = TtlOf(request) ?? TtlMsDefault;
        ulong mark = IdempotencyKeys.SequenceOf(user, call.IdempotencyKey ?? $"{Guid.NewGuid()}", put);
        put.Value = ByteString.CopyFromUtf8(LockProtocol.ValueOf(request.Text("owner") ?? user, mark));
        using RoutedLockQueue? queue = request.Flag("fair") ? new RoutedLockQueue(call, put.Key, put.Value) : null;

        // The ticket of a fair request would expire during a long retry.
        call.WaitMs = queue is null ? waitMs : 0;
        var wanted = new RoutedLock(call, put, queue);
        if (await wanted.AcquireAsync(waitMs == 0 ? new CancellationToken(true) : patience.Token) is { } token)
        {
            await request.Http.RespondAsync(json => json.WriteToken(token));
            return;
        }

        string why = wanted.Owner is { } owner ? $"the lock is held by {owner}" : "the lock was another caller's";
        await request.Http.FailAsync(new GatewayException(Failure.Locked, why));
    }

    public static async Task RenewAsync(ApiRequest request)
    {
        ulong token = TokenOf(request);
        ulong ttlMs = TtlOf(request) ?? await StoredTtlAsync(request, token) ?? TtlMsDefault;
        await RespondAsync(request, await RoutedLock.RenewAsync(request.Call, request.Key, token, ttlMs));
    }

    public static async Task ReleaseAsync(ApiRequest request)
    {
        var expected = new Expectation { Revision = TokenOf(request) };
        Response released = await request.Call.WriteAsync(
            [new() { Kind = MutationKind.CompareAndDelete, Key = request.Key, Expected = expected }]);
        await RespondAsync(request, released.Write.Outcome == WriteOutcome.Applied);
    }

    /// <summary>A read of a lease returns its full TTL. Null = the key is absent, or has another token.</summary>
    private static async Task<ulong?> StoredTtlAsync(ApiRequest request, ulong token)
    {
        var read = new Request { Get = new GetCommand { Key = request.Key, ExistsOnly = true } };
        GetResult held = (await request.Call.GetAsync(read)).Get;
        if (held.Revision != token)
        {
            return null;
        }

        // A caller without the right to renew gets that error first.
        var touch = new Mutation { Kind = MutationKind.Touch, Key = request.Key };
        await request.Call.AdmitAsync(new Request { Write = new() { Mutations = { touch } } });

        return held.TtlMs > 0
            ? held.TtlMs
            : throw new GatewayException(Failure.ConditionFailed, "the key has no TTL, so it is no lock");
    }

    private static ulong? TtlOf(ApiRequest request) => (ulong?)request.Number("ttl_ms", 1, TtlMsMax);

    private static ulong TokenOf(ApiRequest request) =>
        (ulong)(RevisionText.Parse(
            request.Text("token") ?? throw GatewayException.Invalid("the parameter token is missing"))
            ?? throw GatewayException.Invalid($"token must be a whole number from 1 to {long.MaxValue}"));

    private static Task RespondAsync(ApiRequest request, bool wasHeld)
    {
        request.Http.Response.StatusCode = StatusCodes.Status204NoContent;
        return wasHeld ? Task.CompletedTask : request.Http.FailAsync(
            new GatewayException(Failure.ConditionFailed, "the lock with this token has expired or was released"));
    }
}
