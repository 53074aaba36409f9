using System.Collections.Concurrent;
using Kv.Client.Admin;
using Kv.Client.Core;
using Kv.Protocol.V1;
using Kv.Rpc;
using Kv.Rpc.Client;

namespace Kv.Client.Hosting;

/// <summary>
/// Asks seeds on connections of its own, since a pump talks to one cluster only. It connects to nothing before that.
/// </summary>
internal sealed class SeedProbe(KvClientOptions site) : ISeedProbe
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    private static readonly GrpcMethod<RoutesRequest, RoutesResponse> Routes =
        new(Grpc.Core.MethodType.Unary, "kv.v1.Kv", "Routes", RoutesRequest.Parser, RoutesResponse.Parser);

    private readonly ConcurrentDictionary<string, GrpcChannel> _channels = new(StringComparer.Ordinal);
    private readonly SeedMachines _machines = new([.. site.Seeds], site.Clock);
    private readonly ClientCredentials _credentials = ClientCredentials.Open(site);
    private volatile bool _isClosed;

    public KvClientOptions Site => site;

    public ValueTask<IReadOnlyList<string>> ListMachinesAsync() =>
        _machines.ListAsync(Patience, CancellationToken.None);

    public async Task<RoutesResponse?> AskAsync(string machine)
    {
        try
        {
            var request = new RoutesRequest { StoresOnly = true, FromStore = true };
            var options = new CallOptions { Timeout = Patience, Token = _credentials.Token?.Invoke() };
            RoutesResponse routes =
                await ChannelTo(machine).CallUnaryAsync(Routes, request, options).ConfigureAwait(false);
            return routes is { RegionError: null, ClusterId: not 0 } ? routes : null;
        }
        catch (Exception cause) when (cause is RpcException or KvException)
        {
            return null;
        }
    }

    public void Dispose()
    {
        _isClosed = true;
        foreach (GrpcChannel channel in _channels.Values)
        {
            channel.Dispose();
        }
    }

    private GrpcChannel ChannelTo(string machine)
    {
        GrpcChannel channel = _channels.GetOrAdd(machine, Open);
        if (_isClosed)
        {
            channel.Dispose();
        }

        return channel;
    }

    private GrpcChannel Open(string text)
    {
        var machine = SeedMachine.Parse(text);
        return GrpcChannel.To(machine.Address, new GrpcChannelOptions
        {
            Machine = machine.Index,
            ConnectTimeout = 2 * Patience,
            AcknowledgeTimeout = 4 * Patience,
            Tls = _credentials.Tls,
        });
    }
}
