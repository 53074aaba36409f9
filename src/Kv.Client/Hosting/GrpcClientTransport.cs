// Owns one pipeline stream per store address. Invariants: a message is either written to the stream, after which only
// an answer or the loss of the stream ends its doubt, or it is given back as not sent; both are told to the sink
// exactly once. On a retired stream, the pump's timers end the doubt.
using Grpc.Core;
using Kv.Client.Core;
using Kv.Protocol.V1;
using Kv.Rpc;
using Kv.Rpc.Client;
using Microsoft.Extensions.Logging;

namespace Kv.Client.Hosting;

internal sealed class GrpcClientTransport : IClientTransport, IAsyncDisposable
{
    private const int EagerSeedsMax = 5;

    internal static readonly GrpcMethod<PipelineRequest, PipelineResponse> Pipeline =
        new(MethodType.DuplexStreaming, "kv.v1.Kv", "Pipeline", PipelineRequest.Parser, PipelineResponse.Parser);

    // Only the pump uses these until it has stopped, and it keeps a bounded number of addresses.
    private readonly Dictionary<string, StoreConnection> _connections = new(StringComparer.Ordinal);
    private readonly Dictionary<string, StoreConnection> _retired = new(StringComparer.Ordinal);
    private readonly List<Task> _closing = [];
    private readonly KvClientOptions _options;
    private readonly GrpcChannelTls? _tls;
    private readonly IClientTransportSink _sink;
    private readonly ILogger? _log;
    private ITimer? _storeLookups;

    public GrpcClientTransport(KvClientOptions options, IClientTransportSink sink)
    {
        var credentials = ClientCredentials.Open(options);
        _options = options with { TokenSource = credentials.Token };
        _tls = credentials.Tls;
        _sink = sink;
        _log = options.LoggerFactory?.CreateLogger("Kv.Client");
    }

    /// <summary>Whether the first message also connects to the other seeds, which will be needed next.</summary>
    public bool ConnectsEagerly { get; init; }

    /// <summary>Creates the transport of an application's client.</summary>
    public static KvClient.OwnedTransport Open(KvClientOptions options, IClientTransportSink sink)
    {
        var transport = new GrpcClientTransport(options, sink) { ConnectsEagerly = true };
        transport._storeLookups = sink is ClientPump pump ? StoreListLookup.Start(pump) : null;
        return new KvClient.OwnedTransport(transport, transport);
    }

    public void Send(string address, PipelineRequest message)
    {
        bool isFirst = _connections.Count == 0;
        ConnectionTo(address).Send(message);
        if (isFirst && ConnectsEagerly)
        {
            foreach (string seed in _options.Seeds.Take(EagerSeedsMax))
            {
                ConnectEarly(seed);
            }
        }
    }

    public bool Reconnect(string address)
    {
        if (_connections.GetValueOrDefault(address) is not { IsOpen: true } suspect)
        {
            return false;
        }

        Retire(address, suspect);
        _connections[address] = NewConnection(address);
        return true;
    }

    public async ValueTask DisposeAsync()
    {
        if (_storeLookups is not null)
        {
            await _storeLookups.DisposeAsync().ConfigureAwait(false);
        }

        foreach (StoreConnection connection in _connections.Values.Concat(_retired.Values))
        {
            await connection.DisposeAsync().ConfigureAwait(false);
        }

        await Task.WhenAll(_closing).ConfigureAwait(false);
    }

    private StoreConnection NewConnection(string address) => new(address, _options, _tls, _sink, _log);

    private void ConnectEarly(string address)
    {
        if (!_connections.ContainsKey(address))
        {
            ConnectionTo(address).Send(new PipelineRequest());
        }
    }

    private StoreConnection ConnectionTo(string address)
    {
        if (!_connections.TryGetValue(address, out StoreConnection? connection))
        {
            return _connections[address] = NewConnection(address);
        }

        // On a congested network, the old connection may work while no new one comes about.
        if (!connection.IsOpen && _retired.TryGetValue(address, out StoreConnection? old) && old.TryResume())
        {
            _retired.Remove(address);
            Retire(address, connection);
            return _connections[address] = old;
        }

        return connection;
    }

    private void Retire(string address, StoreConnection connection)
    {
        if (_retired.Remove(address, out StoreConnection? older))
        {
            _closing.RemoveAll(static task => task.IsCompleted);
            _closing.Add(older.DisposeAsync().AsTask());
        }

        connection.Retire();
        _retired.Add(address, connection);
    }
}
