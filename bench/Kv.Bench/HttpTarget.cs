using System.Net;
using System.Text;
using System.Text.Json;
using Kv.Bench.Loads;

namespace Kv.Bench;

/// <summary>Puts and gets by HTTP/1.1, to the addresses in turn: this system's API, or etcd's JSON gateway.</summary>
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

    public override ValueTask DisposeAsync()
    {
        _http.Dispose();
        return base.DisposeAsync();
    }

    private static string PathOf(byte[] key) =>
        "v1/keys/?key=" + Encoding.ASCII.GetString(WebUtility.UrlEncodeToBytes(key, 0, key.Length));

    private static byte[] Json(byte[] key, byte[]? value) => Encoding.ASCII.GetBytes(value is null
        ? $$"""{"key":"{{Convert.ToBase64String(key)}}"}"""
        : $$"""{"key":"{{Convert.ToBase64String(key)}}","value":"{{Convert.ToBase64String(value)}}"}""");

    private async Task<byte[]> SendAsync(HttpMethod method, string path, byte[]? body, CancellationToken token)
    {
        string address = addresses[(int)(Interlocked.Increment(ref _next) % addresses.Count)];
        using var request = new HttpRequestMessage(method, $"http://{address}/{path}");
        request.Content = body is null ? null : new ByteArrayContent(body);
        using HttpResponseMessage response = await _http.SendAsync(request, token);
        return await response.EnsureSuccessStatusCode().Content.ReadAsByteArrayAsync(token);
    }
}
