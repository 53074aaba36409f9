using System.Buffers;
using System.Net;
using System.Text;
using Google.Protobuf;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Server.Admission;

namespace Kv.Server.Tests;

/// <summary>Mutated requests give a result or a clear error.</summary>
[Seeded]
[Sweep]
public sealed class ParserFuzzTests(HttpApiTests.Store store) : IClassFixture<HttpApiTests.Store>, IDisposable
{
    private static readonly byte[] Pipeline = new PipelineRequest
    {
        Token = "token",
        Requests =
        {
            new Request { Id = 1, MultiGet = new() { Keys = { ByteString.CopyFromUtf8("a"), ByteString.Empty } } },
            new Request { Id = 300, Write = new() { Mutations = { new Mutation { Expected = new() } } } },
            new Request { Id = 3, RegionId = 2, Step = new() { Kind = StepKind.Ask } },
        },
    }.ToByteArray();

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false, MaxResponseDrainSize = 0 });

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _http.Dispose();

    [Theory]
    [InlineData("GET", "keys/a%2Fb+c", "scan?start=a&end=%7A&limit=2&reverse&continuation=", "watch?prefix=a&cursor=")]
    [InlineData("POST", "add/n?by=-5&ttl_ms=1000", "sequences/?key=s%00&count=3", "locks/l?ttl_ms=5&owner=%C3%A9")]
    public Task Urls(string method, params string[] targets) => Fuzzer.RunAsync(
        Array.ConvertAll(targets, Encoding.UTF8.GetBytes), count: 200,
        input => SendAsync(method, string.Concat(input.Select(InRequestLine)), body: null));

    [Theory]
    [InlineData("multi-get", """{"keys":["6162","\u0036\u0031"],"key_encoding":"hex"}""")]
    [InlineData("transact", """
        {"operations":[{"op":"check","key":"c","absent":true},{"op":"add","key":"n","by":-3,"ttl_ms":50},
        {"op":"put","key":"\u00e9","value":"YQ==","value_encoding":"base64"}]}
        """)]
    public Task JsonBodies(string route, string body) =>
        Fuzzer.RunAsync([Encoding.UTF8.GetBytes(body)], count: 200, input => SendAsync("POST", route, input));

    [Fact]
    public Task ItemCount_IsNeverBelowWhatIsDecoded()
    {
        var shape = MessageShape.Of(PipelineRequest.Descriptor, Limits.Default, []);
        return Fuzzer.RunAsync([Pipeline], input =>
        {
            long counted = shape.Count(new ReadOnlySequence<byte>(input)).Items;
            var message = new PipelineRequest();
            _ = Record.Exception(() => message.MergeFrom(input));

            int decoded =
                message.Requests.Sum(one => 1 + (one.MultiGet?.Keys.Count ?? one.Write?.Mutations.Count ?? 0));
            Assert.InRange(decoded, 0, counted);
        });
    }

    [Fact]
    public Task IdsOfARejectedMessage_AreTheSameHoweverItArrives()
    {
        Assert.Equal("(1, False) (300, False) (3, True) token", Read([Pipeline]));
        return Fuzzer.RunAsync([Pipeline], static input => Assert.Equal(Read([input]), Read(input.Chunk(1))));

        static string Read(IEnumerable<byte[]> parts)
        {
            var ids = new PipelineIds(countMax: 100);
            try
            {
                parts.ToList().ForEach(part => ids.Feed(part));
                return $"{string.Join(' ', ids.Requests)} {ids.Token}";
            }
            catch (Exception e) when (e is InvalidDataException or InvalidProtocolBufferException)
            {
                return "malformed";
            }
        }
    }

    private static string InRequestLine(byte one) => one is > 0x20 and < 0x7F ? $"{(char)one}" : $"%{one:X2}";

    private async Task SendAsync(string method, string target, byte[]? body)
    {
        var url = new Uri(
            $"http://{store.Server.Options.HttpAddress}/v1/{target}",
            new UriCreationOptions { DangerousDisablePathAndQueryCanonicalization = true });
        using var request = new HttpRequestMessage(new HttpMethod(method), url);
        request.Content = body is null ? null : new ByteArrayContent(body);

        using HttpResponseMessage response =
            await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Token);

        Assert.True(response.StatusCode != HttpStatusCode.InternalServerError, $"{target}\n{store.Server.Said}");

        // Kestrel itself rejects a zero byte in a path.
        if (!response.IsSuccessStatusCode && !target.Split('?')[0].Contains("%00"))
        {
            Assert.Contains("\"detail\":", await response.Content.ReadAsStringAsync(Token));
        }
    }
}
