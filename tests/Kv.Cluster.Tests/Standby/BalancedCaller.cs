using System.Text;
using System.Text.Json;
using Google.Protobuf;
using Grpc.Core;
using Kv.Cluster.Tests.Overload;
using Kv.Cluster.Tests.Races;
using Kv.Protocol.V1;

namespace Kv.Cluster.Tests.Standby;

/// <summary>Single attempts of a gRPC or HTTP caller at a load balancer's address, on a connection that it keeps.
/// </summary>
internal sealed class BalancedCaller(string address, bool speaksGrpc) : IDisposable
{
    public const string Succeeded = "ok";
    public const string NotPrimary = "not_primary";
    public const string InDoubt = "in_doubt";

    private readonly HttpClient _http = Flood.NewClient();
    private readonly Grpc.Net.Client.GrpcChannel _channel = Grpc.Net.Client.GrpcChannel.ForAddress(
        $"http://{address}", new() { HttpHandler = new SocketsHttpHandler { UseProxy = false } });

    /// <summary>Returns the kind of the result, and the value.</summary>
    public Task<(string Kind, string Body)> GetAsync(string key) => speaksGrpc
        ? CallAsync<GetRequest, GetResponse>("Get", new() { Key = Bytes(key) }, [], read => read.Value.ToStringUtf8())
        : SendAsync(HttpMethod.Get, $"keys/{key}", body: null, []);

    /// <summary>Adds one to each key, in a transaction if there are several. Returns the kind of the result.</summary>
    public async Task<string> AddAsync(string[] keys, string idempotencyKey, long firstSent)
    {
        Metadata headers = new() { { "idempotency-key", idempotencyKey }, { "kv-first-sent", $"{firstSent}" } };
        Mutation[] adds =
            [.. keys.Select(key => new Mutation { Kind = MutationKind.Add, Key = Bytes(key), Number = 1 })];
        string json =
            JsonSerializer.Serialize(new { operations = keys.Select(key => new { op = "add", key, by = 1 }) });
        (string kind, _) = await ((speaksGrpc, keys.Length) switch
        {
            (true, 1) => CallAsync<WriteRequest, WriteResponse>(
                "Write", new() { Mutations = { adds } }, headers, _ => ""),
            (true, _) => CallAsync<TransactRequest, TransactResponse>(
                "Transact", new() { Mutations = { adds } }, headers, _ => ""),
            (false, 1) => SendAsync(HttpMethod.Post, $"add/{keys[0]}", body: null, headers),
            (false, _) => SendAsync(HttpMethod.Post, "transact", json, headers),
        });
        return kind;
    }

    public void Dispose()
    {
        _http.Dispose();
        _channel.Dispose();
    }

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    private async Task<(string Kind, string Body)> CallAsync<TRequest, TResponse>(
        string name, TRequest request, Metadata headers, Func<TResponse, string> bodyOf)
        where TRequest : class, IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>
    {
        try
        {
            Method<TRequest, TResponse> method = Connections.Method<TRequest, TResponse>("Gateway", name).Method;
            using AsyncUnaryCall<TResponse> call =
                _channel.CreateCallInvoker().AsyncUnaryCall(method, host: null, new CallOptions(headers), request);
            return (Succeeded, bodyOf(await call));
        }
        catch (RpcException failure)
        {
            bool isNotPrimary = failure.Trailers.Get("kv-not-primary") is not null;
            return (isNotPrimary ? NotPrimary : failure.Trailers.GetValue("kv-error") ?? InDoubt, "");
        }
    }

    private async Task<(string Kind, string Body)> SendAsync(
        HttpMethod method, string route, string? body, Metadata headers)
    {
        using var request = new HttpRequestMessage(method, $"http://{address}/v1/{route}");
        request.Content = body is null ? null : new StringContent(body, Encoding.UTF8, "application/json");
        foreach (Metadata.Entry header in headers)
        {
            request.Headers.Add(header.Key, header.Value);
        }

        try
        {
            using HttpResponseMessage response = await _http.SendAsync(request);
            string text = await response.Content.ReadAsStringAsync();
            if (response.IsSuccessStatusCode || response.Headers.Contains("Kv-Not-Primary"))
            {
                return (response.IsSuccessStatusCode ? Succeeded : NotPrimary, text);
            }

            // The balancer's own errors have no kind.
            bool isProblem = response.Content.Headers.ContentType?.MediaType == "application/problem+json";
            return (isProblem ? JsonDocument.Parse(text).RootElement.GetProperty("kind").GetString()! : InDoubt, "");
        }
        catch (HttpRequestException)
        {
            return (InDoubt, "");
        }
    }
}
