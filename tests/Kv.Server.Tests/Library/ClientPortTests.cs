using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Grpc.Core;
using Kv.Client;
using Kv.Protocol.V1;

namespace Kv.Server.Tests.Library;

/// <summary>Whom the client port serves over HTTP, and what it tells a library.</summary>
public sealed class ClientPortTests(LibraryStore store) : IClassFixture<LibraryStore>
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("client", "1.1", "Sec-Kv-Client: a", 204)]
    [InlineData("client", "2.0", "Sec-Kv-Client: a", 204)]
    [InlineData("client", "1.1", "Sec-Kv-Client: a|Host: any.example", 204)]
    [InlineData("client", "1.1", "Sec-Kv-Client: a|Origin: null", 403)]
    [InlineData("client", "1.1", "Sec_Kv_Client: a", 403)]
    [InlineData("client", "1.1", "Sec-Kv-Client: ", 403)]
    [InlineData("client", "2.0", "Accept: */*", 403)]
    [InlineData("client", "1.1", "Host: any.example", 421)]
    [InlineData("http", "1.1", "Sec-Kv-Client: a", 400)]
    [InlineData("http", "1.1", "Sec-Kv-Client: a|Host: any.example", 421)]
    public async Task Put_WithDefaultSettings_IsServedOnlyForALibraryAtTheClientPort(
        string port, string version, string headers, int status)
    {
        string address = port == "client" ? store.Server.Options.ClientAddress : store.Server.Options.HttpAddress;
        string key = $"{Guid.NewGuid()}";
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using var request = new HttpRequestMessage(HttpMethod.Put, $"http://{address}/v1/keys/{key}");
        (request.Version, request.VersionPolicy) = (Version.Parse(version), HttpVersionPolicy.RequestVersionExact);
        foreach (string[] header in headers.Split('|').Select(static header => header.Split(": ")))
        {
            request.Headers.TryAddWithoutValidation(header[0], header[1]);
        }

        using HttpResponseMessage response = await http.SendAsync(request, Token);

        Assert.Equal((status, status == 204), ((int)response.StatusCode, await store.Kv.ExistsAsync(key, Token)));
    }

    [Theory]
    [InlineData("add/ignored", "by=5", "Accept", "takes no body")]
    [InlineData("batch", """{"calls":[{"op":"add","key":"ignored"}]}""", "Kv-First-Sent", "in place of headers")]
    public async Task InputThatWouldBeIgnored_IsRejected_AlsoOverHttp2(
        string route, string body, string header, string cause)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, route) { Content = new StringContent(body) };
        (request.Version, request.VersionPolicy) = (new Version(2, 0), HttpVersionPolicy.RequestVersionExact);
        request.Content.Headers.ContentLength = null;
        request.Headers.TryAddWithoutValidation(header, "1");

        using HttpResponseMessage response = await store.Http.SendAsync(request, Token);

        Assert.Contains(cause, await response.Content.ReadAsStringAsync(Token));
        Assert.False(await store.Kv.ExistsAsync("ignored", Token));
    }

    [Fact]
    public async Task Http1_KeepsItsOwnLimitOfTheUrl()
    {
        string key = string.Concat(Enumerable.Repeat("%FF", Protocol.Limits.KeyBytesCeiling));

        JsonNode? page = await store.Http.GetFromJsonAsync<JsonNode>($"scan?start={key}&end={key}", Token);

        Assert.Empty(page!["rows"]!.AsArray());
    }

    [Fact]
    public async Task Cluster_NamesItsIdSiteLimitsAndCalls()
    {
        JsonNode cluster = (await store.Http.GetFromJsonAsync<JsonNode>("cluster", Token))!;

        Assert.Equal($"{new Base.ClusterId((await store.Server.StatusAsync()).ClusterId)}", $"{cluster["id"]}");
        Assert.Equal(
            """{"is_primary":true,"why_not_primary":null,"is_read_only":false,"term":"0","partners":[]}""",
            cluster["site"]!.ToJsonString());
        Assert.Equal(1 << 20, (int)cluster["limits"]!["value_bytes"]!);
        Assert.Contains("read", cluster["calls"]!.AsArray().GetValues<string>());
    }

    [Fact]
    public async Task Problems_SayWhereToRetry()
    {
        using var elsewhere = new HttpRequestMessage(HttpMethod.Get, "cluster") { Headers = { { "Kv-Cluster", "7" } } };
        using HttpResponseMessage response = await store.Http.SendAsync(elsewhere, Token);

        JsonNode other = (await response.Content.ReadFromJsonAsync<JsonNode>(Token))!;
        JsonNode invalid = (await store.PostAsync("read", "{}")).Lines[0];

        Assert.Equal(("elsewhere", false), ($"{other["retry"]}", (bool)other["in_doubt"]!));
        Assert.Equal("never", $"{invalid["retry"]}");
    }

    [Fact]
    public async Task QuietWatches_GetHeartbeats()
    {
        var asked = new WatchRequest { StartKey = ByteString.CopyFromUtf8("zz"), HeartbeatMs = 500 };
        var watch = new Method<WatchRequest, WatchResponse>(
            MethodType.ServerStreaming, "kv.v1.Gateway", "Watch",
            Marshallers.Create(static one => one.ToByteArray(), WatchRequest.Parser.ParseFrom),
            Marshallers.Create(static one => one.ToByteArray(), WatchResponse.Parser.ParseFrom));
        using var grpc = store.Server.Channel.Invoker.AsyncServerStreamingCall(watch, host: null, default, asked);
        using var events = new StreamReader(await store.Http.GetStreamAsync("watch?start=zz&heartbeat_ms=500", Token));

        WatchResponse? last = null;
        while (await grpc.ResponseStream.MoveNext(Token) && !grpc.ResponseStream.Current.IsHeartbeat)
        {
            last = grpc.ResponseStream.Current;
        }

        WatchResponse next = grpc.ResponseStream.Current;
        Assert.True(next.IsHeartbeat);
        Assert.Equal((last!.Cursor, last.IsCurrent, 0), (next.Cursor, next.IsCurrent, next.Changes.Count));
        await Wait.UntilAsync(async () => await events.ReadLineAsync(Token) is var line and not ":" ? $"{line}" : null);
    }
}
