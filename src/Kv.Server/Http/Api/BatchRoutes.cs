using Google.Protobuf;
using Kv.Client;
using Kv.Client.Core;
using Kv.Protocol.V1;
using Kv.Server.Routing;
using Microsoft.AspNetCore.Http;

namespace Kv.Server.Http.Api;

/// <summary>The routes of several keys.</summary>
internal static class BatchRoutes
{
    private const int RowsDefault = 1_000;
    private const int RowsMax = 10_000;

    public static async Task ScanAsync(ApiRequest request)
    {
        (ByteString start, ByteString end) = request.Range;
        (bool reverse, bool keysOnly) = (request.Flag("reverse"), request.Flag("keys_only"));
        ByteString prefix = request.Bytes("prefix") ?? ByteString.Empty;
        ByteString delimiter = request.Bytes("delimiter") ?? ByteString.Empty;
        var whole = new ScanOptions { Start = start.Memory, End = end.Memory, Reverse = reverse };
        ScanOptions? rest = PageToken.Continue(
            whole with { Prefix = prefix.Memory, Delimiter = delimiter.Memory }, request.Text("continuation"));
        int limit = (int)(request.Number("limit", 1, RowsMax) ?? RowsDefault);
        ScanResponse page = rest is null ? new() : await ReadPageAsync(request, new ScanRequest
        {
            StartKey = ByteString.CopyFrom(rest.Start.Span),
            EndKey = ByteString.CopyFrom(rest.End.Span),
            Reverse = reverse,
            KeysOnly = keysOnly,
            Delimiter = delimiter,
            PrefixBytes = (uint)prefix.Length,
            Limit = (uint)(request.Flag("look_ahead") ? limit + 1 : limit),
        });
        if (page.Rows.Count > limit)
        {
            page.Rows.RemoveAt(limit);
            page.More = true;
        }

        string? continuation = page.More ? PageToken.After(page.Rows[^1].Key.Span, reverse) : null;
        if (request.IsPacked)
        {
            await request.Http.BetweenHeartbeatsAsync(() =>
                request.Http.RespondAsync(PackedRows.ToBody(page.Rows, continuation), ResultLine.PackedMediaType));
            return;
        }

        await request.Http.RespondAsync(json =>
        {
            // Only a level below a delimiter has no revision.
            json.WriteRows(page.Rows, keysOnly, isLevel: static row => row.Revision == 0);
            json.WriteString("continuation", continuation);
        });
    }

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
        var asked = new MultiGetRequest { Keys = { body.List("keys").Select(key => body.Decode(key, "key")) } };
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

    private static async ValueTask<ScanResponse> ReadPageAsync(ApiRequest request, ScanRequest asked)
    {
        if (request.Text("view") is not { } view)
        {
            return await request.Call.ScanAsync(asked);
        }

        return asked.Reverse || asked.KeysOnly || !asked.Delimiter.IsEmpty
            ? throw GatewayException.Invalid("the scan of a view takes none of reverse, keys_only and delimiter")
            : await ViewRoutes.ViewOf(request, view).ScanAsync(asked);
    }
}
