using Google.Protobuf;
using Kv.Client;
using Kv.Client.Core;
using Kv.Protocol.Scans;
using Kv.Protocol.V1;
using Kv.Server.Routing;

namespace Kv.Server.Http.Api;

/// <summary>The routes that read a range: one page, a stream of pages, and the count.</summary>
internal static class ScanRoutes
{
    private const int RowsDefault = 1_000;
    private const int RowsMax = 10_000;

    public static async Task ScanAsync(ApiRequest request)
    {
        int limit = (int)(request.Number("limit", 1, RowsMax) ?? RowsDefault);
        ScanRequest? asked = RestOf(request);
        asked?.Limit = (uint)(request.Flag("look_ahead") ? limit + 1 : limit);
        RoutedPage page = asked is null ? RoutedPage.Empty : await ReadPageAsync(request, asked);
        using var body = new PooledBuffer();
        Write(body, request, page.Rows.Truncate(limit), hasMore: page.Next is not null || page.Rows.Count > limit);
        string type = request.IsPacked ? ResultLine.PackedMediaType : "application/json";
        await request.Http.BetweenHeartbeatsAsync(() => request.Http.RespondAsync(body.WrittenMemory, type));
    }

    public static Task StreamAsync(ApiRequest request)
    {
        long limit = request.Number("limit", 1) ?? long.MaxValue;
        return RestOf(request) is { } asked
            ? request.Call.StreamAsync(asked, limit, SendAsync)
            : SendAsync(RoutedPage.Empty);

        async Task SendAsync(RoutedPage page)
        {
            using var line = new PooledBuffer();
            Write(line, request, page.Rows, hasMore: page.Next is not null);
            await request.Call.Port.AwaitClientAsync(new ValueTask(request.Http.WriteLinesAsync(line.WrittenMemory)));
        }
    }

    public static async Task CountAsync(ApiRequest request)
    {
        (ByteString start, ByteString end) = request.Range;
        CountResponse counted = await request.Call.CountAsync(
            new CountRequest { StartKey = start, EndKey = end, AllowsPartial = request.Flag("partial") });
        await request.Http.RespondAsync(json =>
        {
            json.WriteNumber("count", counted.Count);
            if (!counted.NextKey.IsEmpty)
            {
                json.WriteBytes("next", counted.NextKey);
            }
        });
    }

    /// <summary>The part of the range that follows the continuation; null = none is left.</summary>
    private static ScanRequest? RestOf(ApiRequest request)
    {
        (ByteString start, ByteString end) = request.Range;
        (bool reverse, bool keysOnly) = (request.Flag("reverse"), request.Flag("keys_only"));
        ByteString prefix = request.Bytes("prefix") ?? ByteString.Empty;
        ByteString delimiter = request.Bytes("delimiter") ?? ByteString.Empty;
        var whole = new ScanOptions { Start = start.Memory, End = end.Memory, Reverse = reverse };
        ScanOptions? rest = PageToken.Continue(
            whole with { Prefix = prefix.Memory, Delimiter = delimiter.Memory }, request.Text("continuation"));
        return rest is null ? null : new ScanRequest
        {
            StartKey = ByteString.CopyFrom(rest.Start.Span),
            EndKey = ByteString.CopyFrom(rest.End.Span),
            Reverse = reverse,
            KeysOnly = keysOnly,
            Delimiter = delimiter,
            PrefixBytes = (uint)prefix.Length,
        };
    }

    private static async ValueTask<RoutedPage> ReadPageAsync(ApiRequest request, ScanRequest asked)
    {
        if (request.Text("view") is not { } view)
        {
            return await request.Call.ScanAsync(asked);
        }

        return asked.Reverse || asked.KeysOnly || !asked.Delimiter.IsEmpty
            ? throw GatewayException.Invalid("the scan of a view takes none of reverse, keys_only and delimiter")
            : await ViewRoutes.ViewOf(request, view).ScanAsync(asked);
    }

    private static void Write(PooledBuffer body, ApiRequest request, ScanRows rows, bool hasMore)
    {
        (int bytes, ReadOnlyMemory<byte> lastKey) = (0, default);
        foreach (ScanRow row in rows)
        {
            (bytes, lastKey) = (bytes + row.Key.Length + row.Value.Length, row.Key);
        }

        string? continuation = hasMore ? PageToken.After(lastKey.Span, request.Flag("reverse")) : null;
        if (request.IsPacked)
        {
            PackedRows.Write(body, rows, bytes, continuation);
            return;
        }

        bool keysOnly = request.Flag("keys_only");
        body.GetSpan(bytes + (rows.Count * ApiJson.RowBytes));
        ApiJson.Write(body, json =>
        {
            json.WriteStartArray("rows"u8);
            foreach (ScanRow row in rows)
            {
                json.WriteRow(row, keysOnly);
            }

            json.WriteEndArray();
            json.WriteString("continuation"u8, continuation);
        });
    }
}
