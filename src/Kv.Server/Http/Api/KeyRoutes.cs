using System.Globalization;
using Kv.Protocol.V1;
using Kv.Server.Routing;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;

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
        if (http.Request.Headers.IfMatch is { Count: > 0 } wanted && !Lists(wanted, read.Revision))
        {
            await http.FailAsync(new GatewayException(Failure.ConditionFailed, "the key has another revision"));
        }
        else if (http.Request.Headers.IfNoneMatch is { Count: > 0 } known && Lists(known, read.Revision))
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
        Expectation? expected = ConditionOf(request.Http.Request.Headers);
        var put = new Mutation { Key = request.Key, TtlMs = TtlOf(request), Value = await request.ValueAsync() };
        put.Kind = put.TtlMs > 0 ? MutationKind.PutExpiring : MutationKind.Put;
        await WriteAsync(
            request,
            expected is null ? [put] : [new() { Kind = MutationKind.Check, Key = put.Key, Expected = expected }, put]);
    }

    public static Task DeleteAsync(ApiRequest request)
    {
        var delete = new Mutation { Key = request.Key, Expected = ConditionOf(request.Http.Request.Headers) };
        delete.Kind = delete.Expected is null ? MutationKind.Delete : MutationKind.CompareAndDelete;
        return WriteAsync(request, [delete]);
    }

    public static async Task AddAsync(ApiRequest request)
    {
        long by = request.Number("by", long.MinValue) ?? 1;
        Response added = await request.Call.WriteAsync(
            [new() { Kind = MutationKind.Add, Key = request.Key, Number = by, TtlMs = TtlOf(request) }]);
        await request.Http.RespondAsync(json =>
        {
            json.WriteNumber("value", long.Parse(added.Write.Results[0].Value.Span, CultureInfo.InvariantCulture));
            json.WriteNumber("revision", added.Write.Revision);
        });
    }

    public static async Task SequenceAsync(ApiRequest request)
    {
        Response taken = await request.Call.WriteAsync(
            [new() { Kind = MutationKind.Sequence, Key = request.Key, Number = request.Number("count", 0) ?? 1 }]);
        await request.Http.RespondAsync(json => json.WriteNumber("start", taken.Write.Results[0].Start));
    }

    private static async Task WriteAsync(ApiRequest request, Mutation[] mutations)
    {
        WriteResult written = (await request.Call.WriteAsync(mutations)).Write;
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

    private static ulong TtlOf(ApiRequest request) => (ulong)(request.Number("ttl_ms", 1) ?? 0);

    /// <summary>0 = not a revision. A proxy that compresses responses marks their tags as weak.</summary>
    private static ulong RevisionOf(string tag) => ulong.TryParse(
        tag.AsSpan(tag.StartsWith("W/", StringComparison.Ordinal) ? 2 : 0).Trim('"'), CultureInfo.InvariantCulture,
        out ulong revision) ? revision : 0;

    private static bool Lists(StringValues tags, ulong revision) =>
        $"{tags}".Split(',', StringSplitOptions.TrimEntries).Any(tag => tag == "*" || RevisionOf(tag) == revision);

    private static Expectation? ConditionOf(IHeaderDictionary headers) =>
        ((string?)headers.IfMatch, (string?)headers.IfNoneMatch) switch
        {
            (null, null) => null,
            (null, "*") => new Expectation { Absent = true },
            ({ } tag, null) when RevisionOf(tag) is > 0 and var revision => new Expectation { Revision = revision },
            _ => throw GatewayException.Invalid("a write takes If-Match with one ETag, or If-None-Match: *"),
        };
}
