using System.Buffers;
using System.Text;
using System.Text.Json;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Server.Routing;
using Microsoft.AspNetCore.Http;

namespace Kv.Server.Http.Api;

/// <summary>A watch as server-sent events, one for each batch with the cursor as its id, or as lines.</summary>
internal static class WatchRoute
{
    private const string MediaType = "text/event-stream";

    public static async Task RunAsync(ApiRequest request)
    {
        HttpContext http = request.Http;
        WatchRequest asked = WatchOf(request);
        string? lastEvent = http.Request.Headers["Last-Event-ID"];
        asked.Cursor = string.IsNullOrEmpty(lastEvent) ? asked.Cursor : lastEvent;
        TimeSpan interval = Heartbeats.IntervalOf(request.Number("heartbeat_ms", 1) ?? 0);
        SetHeaders(http.Response);
        if (HttpMethods.IsHead(http.Request.Method))
        {
            await RoutedWatch.AdmitAsync(request.Call, asked);
            return;
        }

        using var heartbeats = new Heartbeats(interval, request.Call.Clock);
        await heartbeats.RunAsync(
            until => request.Call.WatchAsync(asked, SendBatchAsync, until),
            () => SendAsync(http, ":\n", data: null),
            http.RequestAborted);

        Task SendBatchAsync(WatchResponse batch, CancellationToken until) => heartbeats.WriteAsync(
            () => SendAsync(http, $"id: {batch.Cursor}\ndata: ", json => Write(json, batch, asked.KeysOnly)));
    }

    /// <summary>One line of JSON for each batch, with its cursor.</summary>
    public static Task RunAsLinesAsync(ApiRequest request)
    {
        WatchRequest asked = WatchOf(request);
        return request.Call.WatchAsync(asked, SendBatchAsync, request.Http.RequestAborted);

        Task SendBatchAsync(WatchResponse batch, CancellationToken until)
        {
            var line = new ArrayBufferWriter<byte>();
            ApiJson.Write(line, json =>
            {
                Write(json, batch, asked.KeysOnly);
                json.WriteString("cursor", batch.Cursor);
            });
            return request.Http.WriteLinesAsync(line.WrittenMemory);
        }
    }

    /// <summary>
    /// Whether the caller is an EventSource that should try again. It does so after the end of a stream, but never
    /// after an error status.
    /// </summary>
    public static bool Reconnects(HttpContext http, GatewayException failure) =>
        (failure.Kind is Failure.Unavailable or Failure.Limited || failure.IsNotPrimary)
        && $"{http.Request.Headers.Accept}".Contains(MediaType, StringComparison.OrdinalIgnoreCase);

    public static Task FailAsync(HttpContext http, GatewayException failure)
    {
        if (!http.Response.HasStarted)
        {
            SetHeaders(http.Response);
        }

        return SendAsync(http, "event: problem\ndata: ", ApiJson.Problem(failure));
    }

    private static WatchRequest WatchOf(ApiRequest request) => new()
    {
        StartKey = request.Range.Start,
        EndKey = request.Range.End,
        FromNow = request.Flag("from_now"),
        KeysOnly = request.Flag("keys_only"),
        Cursor = request.Text("cursor") ?? "",
    };

    private static void SetHeaders(HttpResponse response)
    {
        response.ContentType = MediaType + "; charset=utf-8";
        response.Headers["X-Accel-Buffering"] = "no";

        // A load balancer can give the next connection to another store.
        response.Headers.Connection = "close";
    }

    private static async Task SendAsync(HttpContext http, string head, Action<Utf8JsonWriter>? data)
    {
        var bytes = new ArrayBufferWriter<byte>();
        Encoding.UTF8.GetBytes(head, bytes);
        if (data is not null)
        {
            ApiJson.Write(bytes, data);
        }

        bytes.Write("\n"u8);
        await http.Response.Body.WriteAsync(bytes.WrittenMemory, CancellationToken.None);
    }

    private static void Write(Utf8JsonWriter json, WatchResponse batch, bool keysOnly)
    {
        json.WriteObjects("changes", batch.Changes, change =>
        {
            json.WriteString("kind", RequestNames.Of(change.Kind));
            json.WriteBytes("key", change.Key);
            if (change.Kind is ChangeKind.Reset or ChangeKind.RangeDeleted)
            {
                json.WriteBytes("end", change.EndKey);
            }
            else if (change.Kind == ChangeKind.Put && !keysOnly)
            {
                json.WriteBytes("value", change.Value);
            }

            json.WriteRevision(change.Revision);
        });
        json.WriteBoolean("is_current", batch.IsCurrent);
        json.WriteBoolean("is_folded", batch.IsFolded);
    }
}
