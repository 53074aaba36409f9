using System.Net;
using System.Text;
using System.Text.Json;
using Kv.Bench.Loads;

namespace Kv.Bench;

/// <summary>HTTP/1.1, to the addresses in turn: this system's API, or puts and gets of etcd's JSON gateway.</summary>
internal sealed class HttpTarget(ITarget native, IReadOnlyList<string> addresses) : PlainTarget(native)
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false, UseCookies = false });
    private uint _next;

    public override Task PutAsync(byte[] key, byte[] value, CancellationToken cancellationToken) => Name == "etcd"
        ? SendAsync(HttpMethod.Post, "v3/kv/put", Json(key, value), cancellationToken)
        : SendAsync(HttpMethod.Put, PathOf(key), value, cancellationToken);

    public override async Task<ReadOnlyMemory<byte>?> GetAsync(byte[] key, CancellationToken cancellationToken) =>
        Name == "etcd"
            ? JsonElement.Parse(await SendAsync(HttpMethod.Post, "v3/kv/range", Json(key, null), cancellationToken))
                .GetProperty("kvs")[0].GetProperty("value").GetBytesFromBase64()
            : await SendAsync(HttpMethod.Get, PathOf(key), null, cancellationToken);

    public override Task UpdateAsync(byte[] key) =>
        SendAsync(HttpMethod.Post, $"v1/add/?key={Escape(key)}", null, CancellationToken.None);

    public override Task PutBothAsync(
        byte[] key, byte[] value, byte[] otherKey, byte[] otherValue, CancellationToken cancellationToken)
    {
        object[] operations = [PutOf(key, value), PutOf(otherKey, otherValue)];
        byte[] body = JsonSerializer.SerializeToUtf8Bytes(new { operations });
        return SendAsync(HttpMethod.Post, "v1/transact?", body, cancellationToken);

        static object PutOf(byte[] key, byte[] value) =>
            new { op = "put", key, key_encoding = "base64", value, value_encoding = "base64" };
    }

    public override async Task<int> ScanAsync(
        byte[] start, byte[] end, int count, Action<ReadOnlySpan<byte>, ReadOnlySpan<byte>> row,
        CancellationToken cancellationToken)
    {
        string path = $"v1/scan?start={Escape(start)}&end={Escape(end)}&limit={count}";
        int rows = 0;
        for (string? more = ""; more is not null && rows < count;)
        {
            var page = JsonElement.Parse(await SendAsync(HttpMethod.Get, path + more, null, cancellationToken));
            foreach (JsonElement one in page.GetProperty("rows").EnumerateArray())
            {
                row(BytesOf(one, "key"), BytesOf(one, "value"));
                rows++;
            }

            more = page.GetProperty("continuation").GetString() is { } token ? $"&continuation={token}" : null;
        }

        return rows;

        static byte[] BytesOf(JsonElement row, string name) => row.TryGetProperty($"{name}_encoding", out _)
            ? row.GetProperty(name).GetBytesFromBase64()
            : Encoding.UTF8.GetBytes(row.GetProperty(name).GetString()!);
    }

    public override ValueTask DisposeAsync()
    {
        _http.Dispose();
        return base.DisposeAsync();
    }

    private static string PathOf(byte[] key) => $"v1/keys/?key={Escape(key)}";

    private static string Escape(byte[] key) =>
        Encoding.ASCII.GetString(WebUtility.UrlEncodeToBytes(key, 0, key.Length));

    private static byte[] Json(byte[] key, byte[]? value) => Encoding.ASCII.GetBytes(value is null
        ? $$"""{"key":"{{Convert.ToBase64String(key)}}"}"""
        : $$"""{"key":"{{Convert.ToBase64String(key)}}","value":"{{Convert.ToBase64String(value)}}"}""");

    private async Task<byte[]> SendAsync(HttpMethod method, string path, byte[]? body, CancellationToken token)
    {
        string address = addresses[(int)(Interlocked.Increment(ref _next) % addresses.Count)];
        path += CallTimeout.Value is { } time ? $"&timeout_ms={time.TotalMilliseconds}" : "";
        using var request = new HttpRequestMessage(method, $"http://{address}/{path}");
        request.Content = body is null ? null : new ByteArrayContent(body);
        using HttpResponseMessage response = await _http.SendAsync(request, token);
        return await response.EnsureSuccessStatusCode().Content.ReadAsByteArrayAsync(token);
    }
}
