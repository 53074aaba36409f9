using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;
using Google.Protobuf;
using Kv.Protocol;
using Kv.Protocol.Scans;
using Kv.Protocol.V1;
using Kv.Server.Admission;
using Kv.Server.Routing;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.WebUtilities;

namespace Kv.Server.Http.Api;

/// <summary>Writes the JSON of responses: one object on one line.</summary>
internal static class ApiJson
{
    /// <summary>A usual row takes so much besides its key and value.</summary>
    public const int RowBytes = 80;

    /// <summary>Control characters other than tab and line ends. Each would take six bytes as text.</summary>
    private static readonly SearchValues<byte> Binary = SearchValues.Create(
        [.. Enumerable.Range(0, ' ').Except(['\t', '\n', '\r']).Append(0x7F).Select(static one => (byte)one)]);

    private static readonly JsonEncodedText Key = JsonEncodedText.Encode("key");
    private static readonly JsonEncodedText Value = JsonEncodedText.Encode("value");

    /// <summary>No response is ever served as HTML.</summary>
    public static Utf8JsonWriter NewWriter(IBufferWriter<byte> target) =>
        new(target, new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, SkipValidation = true });

    public static void Write(IBufferWriter<byte> target, Action<Utf8JsonWriter> fields)
    {
        using Utf8JsonWriter json = NewWriter(target);
        json.WriteStartObject();
        new ResultLine(fields).Finish(json, target);
    }

    public static Task RespondAsync(this HttpContext http, Action<Utf8JsonWriter> fields) =>
        http.BetweenHeartbeatsAsync(() => SendAsync(http, fields, "application/json"));

    public static Task RespondAsync(this HttpContext http, ReadOnlyMemory<byte> body, string type)
    {
        if (!http.Response.HasStarted)
        {
            (http.Response.ContentType, http.Response.ContentLength) = (type, body.Length);
        }

        return PortCall.Of(http).AwaitClientAsync(http.Response.Body.WriteAsync(body, CancellationToken.None)).AsTask();
    }

    /// <summary>Responds with 204, or after a heartbeat with an empty object.</summary>
    public static Task RespondEmptyAsync(this HttpContext http) => http.BetweenHeartbeatsAsync(() =>
    {
        if (http.Response.HasStarted)
        {
            return SendAsync(http, static _ => { }, "");
        }

        http.Response.StatusCode = StatusCodes.Status204NoContent;
        return Task.CompletedTask;
    });

    /// <summary>Responds with problem details (RFC 9457). In a stream of lines, they are the field problem.</summary>
    public static Task FailAsync(
        this HttpContext http, GatewayException failure, Action<Utf8JsonWriter>? more = null) =>
        http.BetweenHeartbeatsAsync(() =>
        {
            if (http.Response.HasStarted)
            {
                return SendAsync(http, json => json.WriteObject("problem", Problem(failure) + more), "");
            }

            IHeaderDictionary headers = http.Response.Headers;
            int status = http.Response.StatusCode = failure.Status.Http;
            headers.WWWAuthenticate = status == 401 ? "Bearer" : null;
            headers.RetryAfter = status is 429 or 503 ? $"{(failure.RetryAfterMs / 1_000) + 1}" : null;
            headers[GatewayException.ReadOnlyHeader] = failure.IsReadOnly ? "true" : null;
            headers[GatewayException.NotPrimaryHeader] = failure.IsNotPrimary ? "true" : null;
            headers["Kv-Time"] = failure.UnixMs > 0 ? $"{failure.UnixMs}" : null;
            return SendAsync(http, Problem(failure) + more, "application/problem+json");
        });

    public static void WriteObject(this Utf8JsonWriter json, string name, Action<Utf8JsonWriter> fields)
    {
        json.WriteStartObject(name);
        fields(json);
        json.WriteEndObject();
    }

    public static Action<Utf8JsonWriter> Problem(GatewayException failure) => json =>
    {
        json.WriteString("title", ReasonPhrases.GetReasonPhrase(failure.Status.Http));
        json.WriteNumber("status", failure.Status.Http);
        json.WriteString("kind", RequestNames.Of(failure.Kind));
        json.WriteString("detail", failure.Message);
        json.WriteString("retry", failure.Retry);
        json.WriteBoolean("in_doubt", failure.Kind == Failure.InDoubt);

        // A call of a batch, and a stream that has begun, have no headers for these.
        if (failure.IsReadOnly)
        {
            json.WriteString("site", failure.IsNotPrimary ? "not_primary" : "read_only");
        }

        if (failure.RetryAfterMs > 0)
        {
            json.WriteNumber("retry_after_ms", failure.RetryAfterMs);
        }

        if (failure.UnixMs > 0)
        {
            json.WriteNumber("cluster_unix_ms", failure.UnixMs);
        }

        if (failure.OwnCluster != 0)
        {
            json.WriteString("cluster", new Base.ClusterId(failure.OwnCluster).ToString());
        }
    };

    public static void WriteBytes(this Utf8JsonWriter json, string name, ByteString bytes) =>
        json.WriteBytes(JsonEncodedText.Encode(name), bytes.Span);

    public static void WriteObjects<T>(this Utf8JsonWriter json, string name, IEnumerable<T?> items, Action<T> fields)
    {
        json.WriteStartArray(name);
        foreach (T? item in items)
        {
            if (item is null)
            {
                json.WriteNullValue();
                continue;
            }

            json.WriteStartObject();
            fields(item);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    public static void WriteTexts(this Utf8JsonWriter json, string name, IEnumerable<string> texts)
    {
        json.WriteStartArray(name);
        foreach (string text in texts)
        {
            json.WriteStringValue(text);
        }

        json.WriteEndArray();
    }

    public static void WriteRows(this Utf8JsonWriter json, IEnumerable<KeyValue?> rows, bool keysOnly) =>
        json.WriteObjects("rows", rows, row =>
        {
            json.WriteBytes(Key, row.Key.Span);
            json.WriteState(keysOnly ? null : row.Value, row.Revision, row.TtlMs);
        });

    /// <summary>A level below a delimiter has no revision, and is only a key.</summary>
    public static void WriteRow(this Utf8JsonWriter json, in ScanRow row, bool keysOnly)
    {
        json.WriteStartObject();
        json.WriteBytes(Key, row.Key.Span);
        if (row.Revision > 0)
        {
            if (!keysOnly)
            {
                json.WriteBytes(Value, row.Value.Span);
            }

            json.WriteState(value: null, row.Revision, row.TtlMs);
        }

        json.WriteEndObject();
    }

    /// <summary>The fields of a key that exists.</summary>
    public static void WriteState(this Utf8JsonWriter json, ByteString? value, ulong revision, ulong ttlMs)
    {
        if (value is not null)
        {
            json.WriteBytes(Value, value.Span);
        }

        json.WriteRevision(revision);
        if (ttlMs > 0)
        {
            json.WriteNumber("ttl_ms"u8, ttlMs);
        }
    }

    private static void WriteBytes(this Utf8JsonWriter json, JsonEncodedText name, ReadOnlySpan<byte> bytes)
    {
        if (Utf8.IsValid(bytes) && !bytes.ContainsAny(Binary))
        {
            json.WriteString(name, bytes);
        }
        else
        {
            json.WriteBase64String(name, bytes);
            json.WriteString(name.Value + "_encoding", "base64"u8);
        }
    }

    private static async Task SendAsync(HttpContext http, Action<Utf8JsonWriter> fields, string type)
    {
        using var body = new PooledBuffer();
        Write(body, fields);
        await http.RespondAsync(body.WrittenMemory, type);
    }
}
