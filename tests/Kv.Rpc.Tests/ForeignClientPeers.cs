using System.Text.Json.Nodes;
using Grpc.Health.V1;
using Grpc.HealthCheck;
using Kv.Server.Ports;

namespace Kv.Rpc.Tests;

/// <summary>One foreign process and one server for the whole class.</summary>
public abstract class ForeignClientPeers : IAsyncLifetime
{
    internal const string Echo = "/kv.rpc.tests.Echo/";

    private ForeignPeer? _peer;
    private EchoServer? _server;

    internal EchoServer Server => _server!;

    /// <summary>Why there is no such client here; null when there is.</summary>
    protected abstract string? Missing { get; }

    public async ValueTask InitializeAsync()
    {
        HealthServiceImpl health = new();
        health.SetStatus("", HealthCheckResponse.Types.ServingStatus.Serving);
        var service = new GrpcService(Health.Descriptor, binder => Health.BindService(binder, health));
        _server = await EchoServer.StartAsync(
            port => port with { Services = [.. port.Services, service], HasReflection = true });
        if (Missing is null)
        {
            _peer = await StartAsync();
            Assert.Equal("ready", await _peer.ReadLineAsync());
        }
    }

    public async ValueTask DisposeAsync()
    {
        _peer?.Dispose();
        if (_server is not null)
        {
            await _server.DisposeAsync();
        }

        GC.SuppressFinalize(this);
    }

    internal async Task<Answer> CallAsync(
        string kind, string method, JsonObject[] requests, Action<JsonObject>? adjust = null)
    {
        OptionalTool.Require(_peer is not null, Missing);
        JsonObject command = new()
        {
            ["target"] = Server.EndPoint.ToString(),
            ["kind"] = kind,
            ["path"] = Echo + method,
            ["request_type"] = "kv.rpc.tests.EchoRequest",
            ["response_type"] = "kv.rpc.tests.EchoResponse",
            ["requests"] = new JsonArray([.. requests]),
        };
        adjust?.Invoke(command);
        JsonObject answer = JsonNode.Parse(await _peer.AskAsync(command.ToJsonString()))!.AsObject();
        string code = (string)answer["code"]!;
        Assert.True(code != "PEER", (string?)answer["details"]);
        return new Answer(
            code,
            (string)answer["details"]!,
            answer["responses"]!.AsArray(),
            answer["initial"]!.AsArray(),
            answer["trailing"]!.AsArray());
    }

    private protected abstract Task<ForeignPeer> StartAsync();
}
