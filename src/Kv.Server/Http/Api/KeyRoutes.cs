using System.Globalization;
using Google.Protobuf;
using Kv.Protocol.V1;
using Kv.Server.Routing;
using Microsoft.AspNetCore.Http;

namespace Kv.Server.Http.Api;

/// <summary>The routes of one key. Its revision is its entity tag.</summary>
internal static class KeyRoutes
{
    public static async Task GetAsync(ApiRequest request)
    {
        HttpContext http = request.Http;
        GetResult read = (await request.Call.GetAsync(new Request { Get = new GetCommand { Key = request.Key } })).Get;
        if (!read.Found)
        {
            await http.FailAsync(new GatewayException(Failure.NotFound, "the key does not exist"));
            return;
        }

        http.Response.Headers.ETag = $"\"{read.Revision}\"";
        http.Response.Headers["Kv-Ttl-Ms"] = read.TtlMs > 0 ? $"{read.TtlMs}" : null;
        var conditions = new Preconditions(http.Request.Headers);
        if (!conditions.IfMatchHolds(read.Revision))
        {
            await http.FailAsync(new GatewayException(Failure.ConditionFailed, "the key has another revision"));
        }
        else if (!conditions.IfNoneMatchHolds(read.Revision))
        {
            http.Response.StatusCode = StatusCodes.Status304NotModified;
        }
        else
        {
            await http.RespondAsync(read.Value.Memory, "application/octet-stream");
        }
    }

    public static async Task PutAsync(ApiRequest request)
    {
        var put = new Mutation { Key = request.Key, TtlMs = TtlOf(request), Value = await request.ValueAsync() };
        put.Kind = put.TtlMs > 0 ? MutationKind.PutExpiring : MutationKind.Put;
        await WriteAsync(request, put);
    }

    public static Task DeleteAsync(ApiRequest request) =>
        WriteAsync(request, new Mutation { Kind = MutationKind.Delete, Key = request.Key });

    public static async Task AddAsync(ApiRequest request)
    {
        long by = request.Number("by", long.MinValue) ?? 1;
        Response added = await request.Call.WriteAsync(
            [new() { Kind = MutationKind.Add, Key = request.Key, Number = by, TtlMs = TtlOf(request) }]);
        await request.Http.RespondAsync(json =>
        {
            json.WriteNumber("value", long.Parse(added.Write.Results[0].Value.Span, CultureInfo.InvariantCulture));
            json.WriteRevision(added.Write.Revision);
        });
    }

    public static async Task SequenceAsync(ApiRequest request)
    {
        Response taken = await request.Call.WriteAsync(
            [new() { Kind = MutationKind.Sequence, Key = request.Key, Number = request.Number("count", 0) ?? 1 }]);
        await request.Http.RespondAsync(json => json.WriteNumber("start", taken.Write.Results[0].Start));
    }

    private static async Task WriteAsync(ApiRequest request, Mutation write)
    {
        var conditions = new Preconditions(request.Http.Request.Headers);
        WriteResult written = conditions is { Exist: true, Expectation: null }
            ? await ReadAndWriteAsync(request.Call, write, conditions)
            : (await request.Call.WriteAsync(Guarded(write, conditions.Expectation))).Write;
        if (written.Outcome != WriteOutcome.Applied)
        {
            await request.Http.FailAsync(new GatewayException(Failure.ConditionFailed, written.Results switch
            {
                [{ Found: true } held] => $"the key has revision {held.Revision}",
                [_] => "the key does not exist",
                _ => "the key did not meet the condition",
            }));
            return;
        }

        request.Http.Response.StatusCode = StatusCodes.Status204NoContent;
        request.Http.Response.Headers.ETag = request.Http.Request.Method == "PUT" ? $"\"{written.Revision}\"" : null;
    }

    /// <summary>Evaluates the conditions here, and writes if the key still has the revision that met them.</summary>
    private static async Task<WriteResult> ReadAndWriteAsync(RoutedCall call, Mutation write, Preconditions conditions)
    {
        var asText = new Expectation { Value = ByteString.CopyFromUtf8(conditions.ToString()) };
        var attempts = new WriteAttempts(call, write.Key, Guarded(write, asText));
        return await attempts.RunAsync(() => TryUntilDecidedAsync(call, write, conditions, attempts), first => first);
    }

    private static async Task<WriteResult> TryUntilDecidedAsync(
        RoutedCall call, Mutation write, Preconditions conditions, WriteAttempts attempts)
    {
        var read = new Request { Get = new GetCommand { Key = write.Key, ExistsOnly = true } };
        while (call.LeftMs > Math.Max(1, call.TimeoutMs / 10))
        {
            GetResult held = (await call.GetAsync(read)).Get;
            if (!conditions.IfMatchHolds(held.Revision) || !conditions.IfNoneMatchHolds(held.Revision))
            {
                var found = new MutationResult { Found = held.Found, Revision = held.Revision };
                return await attempts.GiveUpAsync() is { } revision
                    ? new WriteResult { Revision = revision }
                    : new WriteResult { Outcome = WriteOutcome.ConditionFailed, Results = { found } };
            }

            WriteResult result = await attempts.TryAsync(Guarded(write, Preconditions.ExpectationOf(held.Revision)));
            if (result.Outcome != WriteOutcome.ConditionFailed)
            {
                return result;
            }

            call.Port.ForgetAll();
        }

        throw new GatewayException(Failure.Unavailable, "other writes kept changing the key until the timeout");
    }

    private static Mutation[] Guarded(Mutation write, Expectation? expected) => expected switch
    {
        null => [write],
        { Absent: false } when write.Kind == MutationKind.Delete =>
            [new Mutation { Kind = MutationKind.CompareAndDelete, Key = write.Key, Expected = expected }],
        _ => [new Mutation { Kind = MutationKind.Check, Key = write.Key, Expected = expected }, write],
    };

    private static ulong TtlOf(ApiRequest request) => (ulong)(request.Number("ttl_ms", 1) ?? 0);
}
