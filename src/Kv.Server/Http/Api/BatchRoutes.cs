using Google.Protobuf;
using Kv.Protocol.V1;
using Kv.Server.Routing;
using Microsoft.AspNetCore.Http;

namespace Kv.Server.Http.Api;

/// <summary>The routes of several keys.</summary>
internal static class BatchRoutes
{
    public static async Task DeleteRangeAsync(ApiRequest request)
    {
        // An unset variable in a script must not widen the range.
        string[] names = ["prefix", "start", "end", "all"];
        if (Array.Find(names, name => request.Bytes(name) is { IsEmpty: true }) is { } empty)
        {
            throw GatewayException.Invalid($"{empty} is empty; give it a value, or leave it out");
        }

        (ByteString start, ByteString end) = request.Range;
        bool isAll = request.Flag("all");
        if (isAll != (start.IsEmpty && end.IsEmpty))
        {
            throw GatewayException.Invalid("give prefix, start or end; to delete every key, give only all=true");
        }

        await request.Call.WriteAsync(
            [new Mutation { Kind = MutationKind.DeleteRange, Key = start, EndKey = end, All = isAll }]);
        request.Http.Response.StatusCode = StatusCodes.Status204NoContent;
    }

    public static async Task MultiGetAsync(ApiRequest request)
    {
        JsonFields body = await request.JsonAsync("keys", "key_encoding", "max_staleness_ms", "view");
        body.RequireNotNull("view");
        var asked = new MultiGetRequest { Keys = { body.BytesList("key") } };
        if (body.Number("max_staleness_ms", 0) is { } staleness)
        {
            (asked.Mode, asked.MaxStalenessMs) = (ReadMode.ReadIndex, uint.CreateSaturating(staleness));
        }

        KeyValue?[] rows = body.Text("view") is { } view
            ? await ViewRoutes.ViewOf(request, view).GetAsync(asked.Keys, request.Limits)
            : [.. asked.Keys.Zip((await request.Call.MultiGetAsync(asked)).Results, RoutedReads.RowOf)];
        await request.Http.RespondAsync(json =>
        {
            json.WriteRows(rows, keysOnly: false);
            json.WriteBoolean("more", rows.Length < asked.Keys.Count);
        });
    }

    public static async Task MultiPutAsync(ApiRequest request)
    {
        JsonFields body = await request.CommitJsonAsync("keys", "key_encoding", "values", "value_encoding", "ttl_ms");
        (List<ByteString> keys, List<ByteString> values) = (body.BytesList("key"), body.BytesList("value"));
        if (keys.Count != values.Count)
        {
            throw body.Error($"it has {keys.Count} keys and {values.Count} values");
        }

        ulong ttlMs = (ulong)(body.Number("ttl_ms", 1) ?? 0);
        MutationKind kind = ttlMs > 0 ? MutationKind.PutExpiring : MutationKind.Put;
        IEnumerable<Mutation> puts =
            keys.Zip(values, (key, value) => new Mutation { Kind = kind, Key = key, Value = value, TtlMs = ttlMs });
        await request.Call.MultiWriteAsync([.. puts]);
        await request.Http.RespondEmptyAsync();
    }

    public static async Task MultiDeleteAsync(ApiRequest request)
    {
        JsonFields body = await request.CommitJsonAsync("keys", "key_encoding");
        await request.Call.MultiWriteAsync(
            body.BytesList("key").ConvertAll(static key => new Mutation { Kind = MutationKind.Delete, Key = key }));
        await request.Http.RespondEmptyAsync();
    }
}
