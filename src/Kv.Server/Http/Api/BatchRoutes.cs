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
        bool isPacked = request.Flag("packed");
        int limit = (int)(request.Number("limit", 1, RowsMax) ?? RowsDefault);
        ScanResponse page = rest is null ? new() : await request.Call.ScanAsync(new ScanRequest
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

        await request.Http.RespondAsync(json =>
        {
            if (isPacked)
            {
                PackedRows.Write(json, page.Rows);
            }
            else
            {
                json.WriteRows(page.Rows, keysOnly);
            }

            json.WriteString("continuation", page.More ? PageToken.After(page.Rows[^1].Key.Span, reverse) : null);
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
        JsonFields body = await request.JsonAsync("keys", "key_encoding", "max_staleness_ms");
        var asked = new MultiGetRequest { Keys = { body.List("keys").Select(key => body.Decode(key, "key")) } };
        if (body.Number("max_staleness_ms", 0) is { } staleness)
        {
            (asked.Mode, asked.MaxStalenessMs) = (ReadMode.ReadIndex, uint.CreateSaturating(staleness));
        }

        MultiGetResponse read = await request.Call.MultiGetAsync(asked);
        await request.Http.RespondAsync(json =>
        {
            json.WriteRows(RowsOf(asked.Keys, read.Results), keysOnly: false);
            json.WriteBoolean("more", read.Results.Count < asked.Keys.Count);
        });
    }

    /// <summary>The rows of the first keys; null = the key is absent.</summary>
    public static IEnumerable<KeyValue?> RowsOf(IEnumerable<ByteString> keys, IEnumerable<GetResult> results) =>
        keys.Zip(results, static (key, one) => one.Found
            ? new KeyValue { Key = key, Value = one.Value, Revision = one.Revision, TtlMs = one.TtlMs }
            : null);
}
