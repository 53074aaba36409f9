using System.Collections.Concurrent;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Client.Core;
using Kv.Client.Hosting;
using Kv.Protocol.Access;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;
using Kv.Server.Hosting;
using Kv.Server.Options;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Server.Tests;

/// <summary>Each kind of rejection begins between two attempts of a write, on every port (Once law).</summary>
public sealed class RejectedRetryTests : IAsyncDisposable
{
    /// <summary>Each is added to once. Those with "z" are in the second region.</summary>
    private static readonly string[] Counters =
        ["p/http", "p/http-txn", "p/z-http", "p/grpc", "p/grpc-txn", "p/net", "p/net-txn", "p/z-net"];

    private readonly TestFolder _folder = new();
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly List<IAsyncDisposable> _clients = [];
    private readonly TaskCompletionSource _hearing = new();
    private readonly ServerOptions _options;
    private readonly EmbeddedStore _store;
    private readonly GrpcChannel _channel;
    private readonly KvClientOptions _anonymous;
    private readonly KvClient _kv;
    private readonly KvAdmin _admin;
    private ulong _policyVersion;

    public RejectedRetryTests()
    {
        RunningServer.SkipWithoutRocksDb();
        string[] settings = ["--set", "cluster.initialSplitKeys=p/y", "--set", "http.api=true"];
        _options = RunningServer.ReadOptions(_folder.Path, TestPorts.Addresses(3), settings) with { ListenFirstMs = 0 };
        _store = EmbeddedStore.Start(_options, NullLoggerFactory.Instance);
        _channel = GrpcChannel.ForAddress($"http://{_options.ClientAddress}", new() { HttpClient = _http });
        _anonymous = new() { Seeds = [_options.ClientAddress], OperationTimeout = TimeSpan.FromMinutes(2) };
        _kv = new KvClient(_anonymous with { Token = "ann", AnySite = true });
        _admin = new KvAdmin(_anonymous with { Token = "ann" });
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>A limit or a denial needs no lookup. After those, only a later retry gets the first outcome.</summary>
    [Theory]
    [InlineData("quota", "disk_full", true)]
    [InlineData("disk", "disk_full", true)]
    [InlineData("read-only", "denied", true)]
    [InlineData("demotion", "denied", true)]
    [InlineData("limit", "limited", false)]
    [InlineData("right", "unauthenticated", false)]
    [Sweep(QuickRows = 1)]
    public async Task Retry_AfterARejectionHasBegun_GetsItsFirstOutcome(string cause, string kind, bool looksUp)
    {
        await _kv.BatchAsync(new WriteBatch().Put("p/text", "x").Put("p/z", "x"), Token);
        await SetAccessAsync(AccessMode.Off);
        await SetAccessAsync();
        Dictionary<string, Func<string, Task<string>>> writes = KeyedWrites();
        var first = new Dictionary<string, string>();
        foreach ((string name, var send) in writes)
        {
            first[name] = await send("first");
            Assert.Matches(name.Contains("failed") ? "^condition_failed" : "^ok", first[name]);
        }

        Task<bool>[] routed =
        [
            await LoseResponseAsync(async kv => await kv.AddAsync("p/net", 1) == 1),
            await LoseResponseAsync(async kv => await kv.TryLockAsync("p/net-lock", TimeSpan.FromHours(1)) is not null),
            await LoseResponseAsync(kv => kv.TransactAsync(async tx =>
            {
                tx.Add("p/net-txn", 1);
                tx.Add("p/z-net", 1);
                return await tx.GetAsync("p/text") is not null;
            })),
        ];

        await SwitchAsync(cause, isOn: true, kind);
        _hearing.SetResult();
        foreach ((string name, var send) in writes)
        {
            string retry = await send("first");
            Assert.True(retry == first[name] || (!looksUp && retry == kind), $"{name}: {first[name]}, then {retry}");
            if (looksUp && !name.Contains("lock") && !name.Contains("match"))
            {
                Assert.Equal((name, kind), (name, await send("second")));
            }
        }

        foreach (Task<bool> write in routed)
        {
            // A denied lock call learns by a read that it has the key, but may not renew it.
            Exception? failure = await Record.ExceptionAsync(async () => Assert.True(await write));
            bool isDenial =
                write == routed[1] ? failure is KvAccessDeniedException : failure is KvUndeterminedException;
            Assert.True(failure is null || (cause == "right" && isDenial), $"{failure}");
        }

        await SwitchAsync(cause, isOn: false, "ok");
        foreach ((string name, var send) in writes)
        {
            Assert.Equal((name, first[name]), (name, await send("first")));
        }

        foreach (string counter in Counters)
        {
            Assert.Equal((counter, "1"), (counter, await _kv.GetTextAsync(counter)));
        }

        // A rejection is no outcome.
        Assert.StartsWith("ok", await writes["http transaction"]("second"));
        Assert.Equal("2", await _kv.GetTextAsync("p/http-txn"));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (IAsyncDisposable one in _clients.Concat([_kv, _admin, _store]))
        {
            await one.DisposeAsync();
        }

        _channel.Dispose();
        _http.Dispose();
        _folder.Dispose();
    }

    private static Mutation Add(string key) =>
        new() { Kind = MutationKind.Add, Key = ByteString.CopyFromUtf8(key), Number = 1 };

    /// <summary>Each takes an idempotency key, and returns "ok" with the response, or the kind of its error.</summary>
    private Dictionary<string, Func<string, Task<string>>> KeyedWrites()
    {
        const string Adds = "{'op':'add','key':'p/http-txn'},{'op':'add','key':'p/z-http'}";
        const string Failing = "{'op':'put','key':'p/new','value':''},{'op':'check','key':'p/z','absent':true}";
        return new()
        {
            ["http add"] = key => HttpAsync("POST", "add/p/http", key),
            ["http failed put"] = key => HttpAsync("PUT", "keys/p/text", key, "y", ("If-None-Match", "*")),
            ["http match"] = key => HttpAsync("PUT", "keys/p/z", key, "y", ("If-Match", "*")),
            ["http transaction"] = key => HttpAsync("POST", "transact", key, $"{{'operations':[{Adds}]}}"),
            ["http failed transaction"] = key => HttpAsync("POST", "transact", key, $"{{'operations':[{Failing}]}}"),
            ["http lock"] = key => HttpAsync("POST", "locks/p/lock?ttl_ms=3600000", key),
            ["http fair lock"] = key => HttpAsync("POST", "locks/p/fair?ttl_ms=3600000&fair", key),
            ["grpc add"] = key => GrpcAsync("Write", new WriteRequest { Mutations = { Add("p/grpc") } }, key),
            ["grpc transaction"] = key =>
                GrpcAsync("Transact", new TransactRequest { Mutations = { Add("p/grpc-txn") } }, key),
        };
    }

    private async Task SwitchAsync(string cause, bool isOn, string kind)
    {
        switch (cause)
        {
            case "quota":
                var quota = new SetQuotaRequest { Prefix = ByteString.CopyFromUtf8("p/"), BytesMax = isOn ? 1UL : 0 };
                await _admin.SetQuotaAsync(quota, Token);
                break;
            case "disk":
                _store.SetDiskFull(isOn);
                break;
            case "read-only" or "demotion":
                var mode = new WriteMode { Epoch = isOn ? 1UL : 2 };
                mode.Kind = !isOn ? WriteModeKind.Writable
                    : cause == "demotion" ? WriteModeKind.Demoted
                    : WriteModeKind.Maintenance;
                mode.PrimaryClusterId = mode.Kind == WriteModeKind.Demoted ? 7UL : 0;
                await _kv.RunAsync(new WriteModeOperation(mode, KeyInterval.All), Token);
                break;
            case "limit":
                await SetAccessAsync(requestsPerSecond: isOn ? 1UL : 0);
                break;
            default:
                await SetAccessAsync(right: isOn ? AccessRight.Read : AccessRight.Write);
                break;
        }

        await Wait.UntilAsync(async () =>
            await HttpAsync("PUT", "keys/p/probe", key: null) is var got && got.StartsWith(kind) ? null : got);
    }

    private async Task SetAccessAsync(
        AccessMode mode = AccessMode.On, AccessRight right = AccessRight.Write, ulong requestsPerSecond = 0)
    {
        var policy = new AccessPolicy { Version = _policyVersion++, Mode = mode };
        policy.Roles.Add(new AccessRole { Name = "app", Grants = { new AccessGrant { Right = right } } });
        policy.Users.Add(new AccessUser { Name = "anonymous", Roles = { "app" } });
        policy.Users[0].RequestsPerSecond = requestsPerSecond;
        policy.Users.Add(new AccessUser { Name = "ann", Roles = { "admin" } });
        policy.Users[1].Tokens.Add(Tokens.Of(Tokens.Hash("ann")));
        await _admin.SetPolicyAsync(new() { Policy = policy }, Token);
    }

    private async Task<string> HttpAsync(
        string method, string path, string? key, string body = "", params (string Name, string Value)[] headers)
    {
        using var request = new HttpRequestMessage(new HttpMethod(method), $"http://{_options.HttpAddress}/v1/{path}");
        request.Content = new StringContent(body.Replace('\'', '"'));
        foreach ((string name, string value) in key is null ? headers : [.. headers, ("Idempotency-Key", key)])
        {
            request.Headers.TryAddWithoutValidation(name, value);
        }

        using HttpResponseMessage response = await _http.SendAsync(request, Token);
        string text = await response.Content.ReadAsStringAsync(Token);
        return response.IsSuccessStatusCode
            ? $"ok {response.Headers.ETag} {text}"
            : $"{System.Text.Json.Nodes.JsonNode.Parse(text)!["kind"]}";
    }

    private async Task<string> GrpcAsync(string name, IMessage request, string key)
    {
        Marshaller<byte[]> bytes = Marshallers.Create<byte[]>(static sent => sent, static received => received);
        var method = new Method<byte[], byte[]>(MethodType.Unary, Gateway.Descriptor.FullName, name, bytes, bytes);
        var options = new CallOptions(new Metadata { { "idempotency-key", key } }, cancellationToken: Token);
        try
        {
            using AsyncUnaryCall<byte[]> call =
                _channel.CreateCallInvoker().AsyncUnaryCall(method, host: null, options, request.ToByteArray());
            byte[] response = await call;
            return name == "Write"
                ? $"ok {WriteResponse.Parser.ParseFrom(response).Revision}"
                : $"ok {TransactResponse.Parser.ParseFrom(response).Outcome}";
        }
        catch (RpcException failure)
        {
            return failure.Trailers.GetValue("kv-error") ?? failure.Message;
        }
    }

    /// <summary>Returns when the write is applied. Its client keeps retrying, and hears no result yet.</summary>
    private async Task<Task<bool>> LoseResponseAsync(Func<KvClient, Task<bool>> write)
    {
        var line = new LossyLine(_hearing.Task);
        var client = KvClient.Create(_anonymous, line.Open);
        _clients.Add(client);
        Task<bool> writing = write(client);
        await await Task.WhenAny(line.HasLost, writing);
        return writing;
    }

    /// <summary>Loses the results of writes and of the steps that commit, until <paramref name="hearing"/>.</summary>
    private sealed class LossyLine(Task hearing) : IClientTransport, IClientTransportSink
    {
        private readonly ConcurrentDictionary<ulong, bool> _deciding = [];
        private readonly TaskCompletionSource _hasLost = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private IClientTransportSink _sink = null!;
        private IClientTransport _transport = null!;

        public Task HasLost => _hasLost.Task;

        public KvClient.OwnedTransport Open(KvClientOptions options, IClientTransportSink sink)
        {
            _sink = sink;
            KvClient.OwnedTransport real = GrpcClientTransport.Open(options, this);
            _transport = real.Transport;
            return real with { Transport = this };
        }

        public void Send(string address, PipelineRequest message)
        {
            foreach (Request request in message.Requests)
            {
                _deciding[request.Id] = request.Step?.Kind is null or StepKind.Decide or StepKind.Ask;
            }

            _transport.Send(address, message);
        }

        public void OnResponses(string address, PipelineResponse message)
        {
            foreach (Response response in message.Responses.ToArray())
            {
                if (!hearing.IsCompleted && response.Write is not null && _deciding[response.Id])
                {
                    message.Responses.Remove(response);
                    _hasLost.TrySetResult();
                }
            }

            _sink.OnResponses(address, message);
        }

        public void OnNotSent(string address, PipelineRequest message, string reason) =>
            _sink.OnNotSent(address, message, reason);

        public void OnDisconnected(string address, string reason) => _sink.OnDisconnected(address, reason);
    }
}
