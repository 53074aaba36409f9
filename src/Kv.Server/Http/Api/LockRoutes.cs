using System.Globalization;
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
    public static readonly string[] HolderFields = ["key", "key_encoding", "owner", "holder"];

    private const int TtlMsDefault = 10_000;
    private const int TtlMsMax = 7 * 86_400_000;

    public static async Task AcquireAsync(ApiRequest request)
    {
        RoutedCall call = request.Call;
        string user = call.User.Identity.User.Name;
        var put = new Mutation { Kind = MutationKind.PutLease, Key = request.Key };
        put.TtlMs = TtlOf(request) ?? TtlMsDefault;
        ulong mark = IdempotencyKeys.SequenceOf(user, call.IdempotencyKey ?? $"{Guid.NewGuid()}", put);
        put.Value = ByteString.CopyFromUtf8(LockProtocol.ValueOf(request.Text("owner") ?? user, mark));
        using RoutedLockQueue? queue = QueueOf(request, put, request.Flag("fair"), ticket: null);
        await AcquireAsync(request, put, queue, stays: false);
    }

    /// <summary>
    /// One of the requests of a caller that waits for as long as it likes. They all put the same value.
    /// </summary>
    public static async Task PollAsync(ApiRequest request)
    {
        JsonFields body = await request.JsonAsync([.. HolderFields, "ttl_ms", "fair", "ticket", "stays"]);
        var put = new Mutation { Kind = MutationKind.PutLease, Key = body.RequiredBytes("key"), Value = ValueOf(body) };
        put.TtlMs = (ulong)(body.Number("ttl_ms", 1) ?? TtlMsDefault);
        if (request.Call.IdempotencyKey is null)
        {
            throw GatewayException.Invalid("give each such request a new Idempotency-Key");
        }

        using RoutedLockQueue? queue = QueueOf(request, put, body.Flag("fair"), body.Text("ticket"));

        // If this request fails, the caller's next attempt has the same ticket.
        queue?.KeepsTicket = queue.Ticket is not null;
        await AcquireAsync(request, put, queue, body.Flag("stays"));
    }

    /// <summary>The renewal or the release of a lock, as one of the calls of a request.</summary>
    public static IndependentCall<ResultLine> ToCall(string op, JsonFields fields)
    {
        (ByteString key, var own) = (fields.RequiredBytes("key"), new Expectation { Value = ValueOf(fields) });
        long ttlMs = fields.Number("ttl_ms", 1) ?? TtlMsDefault;
        return ttlMs > TtlMsMax ? throw fields.Error($"ttl_ms is at most {TtlMsMax}") : new(op, async call =>
        {
            bool isHeld = await (op == "unlock"
                ? RoutedLock.ReleaseAsync(call, key, own)
                : RoutedLock.RenewAsync(call, key, own, (ulong)ttlMs));
            return (new ResultLine(json => json.WriteBoolean("applied", isHeld)), 0);
        });
    }

    public static async Task RenewAsync(ApiRequest request)
    {
        ulong token = TokenOf(request);
        ulong ttlMs = TtlOf(request) ?? await StoredTtlAsync(request, token) ?? TtlMsDefault;
        var own = new Expectation { Revision = token };
        await RespondAsync(request, await RoutedLock.RenewAsync(request.Call, request.Key, own, ttlMs));
    }

    public static async Task ReleaseAsync(ApiRequest request)
    {
        var own = new Expectation { Revision = TokenOf(request) };
        await RespondAsync(request, await RoutedLock.ReleaseAsync(request.Call, request.Key, own));
    }

    private static async Task AcquireAsync(ApiRequest request, Mutation put, RoutedLockQueue? queue, bool stays)
    {
        using CancellationTokenSource patience = request.NewPatience();

        // The ticket of a fair request would expire during a long retry.
        request.Call.WaitMs = queue is null ? request.WaitMs : 0;
        var wanted = new RoutedLock(request.Call, put, queue);
        ulong? token = await wanted.AcquireAsync(patience.Token);
        queue?.KeepsTicket = token is null && stays;
        if (token is not null)
        {
            await request.Http.RespondAsync(json => json.WriteToken(token.Value));
            return;
        }

        string why = wanted.Owner is { } owner ? $"the lock is held by {owner}" : "the lock was another caller's";
        await request.Http.FailAsync(
            new GatewayException(Failure.Locked, why),
            stays ? json => json.WriteString("ticket", queue?.Ticket) : null);
    }

    /// <summary>Null = the request is not fair, or the lock's name leaves no room for tickets.</summary>
    private static RoutedLockQueue? QueueOf(ApiRequest request, Mutation put, bool isFair, string? ticket) =>
        isFair && RoutedLockQueue.Fits(put.Key, request.Limits)
            ? new RoutedLockQueue(request.Call, put.Key, put.Value) { Ticket = ticket }
            : null;

    private static ByteString ValueOf(JsonFields fields) =>
        fields.RequiredText("holder") is { Length: 16 } digits
        && ulong.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong mark)
            ? ByteString.CopyFromUtf8(LockProtocol.ValueOf(fields.RequiredText("owner"), mark))
            : throw fields.Error("holder is 16 random hex digits");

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
