using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;

namespace Kv.Bench.Table;

/// <summary>HTTP/1.1 calls to the members of a cluster in turn.</summary>
internal sealed class HttpCaller(string[] addresses)
{
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false, UseCookies = false });

    private uint _turn;

    /// <summary>An object with the given fields.</summary>
    public static ReadOnlyMemory<byte> Json(Action<Utf8JsonWriter> fields)
    {
        var body = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(body, new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping }))
        {
            json.WriteStartObject();
            fields(json);
            json.WriteEndObject();
        }

        return body.WrittenMemory;
    }

    public static void WriteObjects<T>(Utf8JsonWriter json, string name, IEnumerable<T> items, Action<T> fields)
    {
        json.WriteStartArray(name);
        foreach (T item in items)
        {
            json.WriteStartObject();
            fields(item);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    public async Task<byte[]> SendAsync(HttpMethod method, string path, ReadOnlyMemory<byte> body = default)
    {
        using HttpResponseMessage response =
            await OpenAsync(method, path, body, HttpCompletionOption.ResponseContentRead);
        return await response.Content.ReadAsByteArrayAsync();
    }

    public async Task<JsonDocument> PostAsync(string path, Action<Utf8JsonWriter> fields) =>
        JsonDocument.Parse(await SendAsync(HttpMethod.Post, path, Json(fields)));

    /// <summary>The values of a response that is a stream of JSON.</summary>
    public async IAsyncEnumerable<JsonElement> StreamAsync(string path, ReadOnlyMemory<byte> body)
    {
        using HttpResponseMessage response =
            await OpenAsync(HttpMethod.Post, path, body, HttpCompletionOption.ResponseHeadersRead);
        var lines = System.IO.Pipelines.PipeReader.Create(
            await response.Content.ReadAsStreamAsync(), new(bufferSize: 64 << 10));
        for (long searched = 0; await lines.ReadAsync() is { IsCompleted: false, Buffer: var rest };)
        {
            while (rest.Slice(searched).PositionOf((byte)'\n') is { } end)
            {
                using var line = JsonDocument.Parse(rest.Slice(0, end));
                yield return line.RootElement;
                (rest, searched) = (rest.Slice(rest.GetPosition(1, end)), 0);
            }

            searched = rest.Length;
            lines.AdvanceTo(rest.Start, rest.End);
        }
    }

    private async Task<HttpResponseMessage> OpenAsync(
        HttpMethod method, string path, ReadOnlyMemory<byte> body, HttpCompletionOption completion)
    {
        string address = addresses[Interlocked.Increment(ref _turn) % addresses.Length];
        using var request = new HttpRequestMessage(method, $"http://{address}/{path}");
        request.Content = body.IsEmpty ? null : new ReadOnlyMemoryContent(body);
        HttpResponseMessage response = await Http.SendAsync(request, completion);
        return response.IsSuccessStatusCode
            ? response
            : throw new HttpRequestException($"{path}: {await response.Content.ReadAsStringAsync()}");
    }
}
