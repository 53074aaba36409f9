using System.Net;
using System.Net.Sockets;
using Kv.Protocol.V1;
using Kv.Rpc;

namespace Kv.Server.Tests;

/// <summary>What probes, scrapers and log readers see of a store.</summary>
public sealed class OperatorViewTests : IDisposable
{
    private static readonly GrpcMethod<ConfigSetRequest, ConfigSetResponse> ConfigSet =
        new(AdminReflection.Descriptor.Services[0], "ConfigSet");

    private static readonly GrpcMethod<WriteRequest, WriteResponse> Write =
        new(KvReflection.Descriptor.Services[0], "Write");

    private readonly TestFolder _folder = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task ChangesByAnAdministrator_AreLoggedWithTheirCaller_AndQueriesAreNot()
    {
        await using RunningServer server = Start();
        await server.StatusAsync();

        await server.Channel.CallUnaryAsync(
            ConfigSet,
            new ConfigSetRequest { Name = "placement.peerMovesMax", Value = "12" },
            cancellationToken: Token);
        await server.Channel.CallUnaryAsync(
            Write,
            new WriteRequest { Mutations = { new Mutation { Kind = MutationKind.DeleteRange } } },
            cancellationToken: Token);
        await server.StopAsync();
        await server.EndAsync();

        Assert.Matches("""ConfigSet .*"placement.peerMovesMax".*"12".* from ipv4:127.0.0.1:\d+: done""", server.Said);
        Assert.Contains("a client asks to delete all its keys", server.Said, StringComparison.Ordinal);
        Assert.DoesNotContain("ClusterStatus", server.Said, StringComparison.Ordinal);
    }

    [Fact]
    public async Task IdleConnections_DoNotBlockHealthChecks()
    {
        await using RunningServer server = Start();
        await server.StatusAsync();
        var idle = new List<TcpClient>();
        try
        {
            while (idle.Count < 300)
            {
                idle.Add(new TcpClient());
                await idle[^1].ConnectAsync(IPEndPoint.Parse(server.Options.HttpAddress), Token);
            }

            Assert.Equal((200, "ok\n"), await server.HttpAsync("/healthz"));
        }
        finally
        {
            idle.ForEach(static client => client.Dispose());
        }
    }

    private RunningServer Start() => new(_folder["data"], TestPorts.Addresses(3), "--engine", "memory");
}
