// Owns the way of the client port's HTTP/1.1 connections. Kestrel's limits hold for a whole server, so these
// connections are served by the HTTP port's Kestrel, which accepts them here. They keep their place in the client
// port's limit, and their TLS session.
using System.IO.Pipelines;
using System.Net;
using System.Threading.Channels;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Server.Ports;

internal sealed class Http1Handover
    : IConnectionListenerFactory, IConnectionListenerFactorySelector, IConnectionListener
{
    private readonly Channel<HandedConnection> _waiting = Channel.CreateUnbounded<HandedConnection>();

    /// <summary>What the HTTP port's Kestrel has to listen on.</summary>
    public EndPoint EndPoint { get; } = new HandoverEndPoint();

    public static bool HasHandedOver(HttpContext http) => http.Features.Get<HandedConnection>() is not null;

    /// <summary>Returns when the connection has been served.</summary>
    public async Task RunAsync(ConnectionContext connection)
    {
        var handed = new HandedConnection(connection);
        CancellationToken closing =
            connection.Features.GetRequiredFeature<IConnectionLifetimeNotificationFeature>().ConnectionClosedRequested;
        await using CancellationTokenRegistration forwarding = closing.Register(
            () => handed.Features.GetRequiredFeature<IConnectionLifetimeNotificationFeature>().RequestClose());
        await (_waiting.Writer.TryWrite(handed) ? handed.Served : Task.CompletedTask);
    }

    public bool CanBind(EndPoint endpoint) => endpoint == EndPoint;

    public ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default) =>
        ValueTask.FromResult<IConnectionListener>(this);

    public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default) =>
        await _waiting.Reader.WaitToReadAsync(cancellationToken) && _waiting.Reader.TryRead(out HandedConnection? next)
            ? next
            : null;

    public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => DisposeAsync();

    public async ValueTask DisposeAsync()
    {
        _waiting.Writer.TryComplete();
        while (_waiting.Reader.TryRead(out HandedConnection? left))
        {
            await left.DisposeAsync();
        }
    }

    private sealed class HandoverEndPoint : EndPoint
    {
        public override string ToString() => "the client port";
    }

    /// <summary>Has features of its own above the connection's, since each Kestrel sets some.</summary>
    private sealed class HandedConnection : ConnectionContext
    {
        private readonly TaskCompletionSource _served = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly ConnectionContext _inner;

        public HandedConnection(ConnectionContext inner)
        {
            _inner = inner;
            (ConnectionId, Items, Transport) = (inner.ConnectionId, inner.Items, inner.Transport);
            (LocalEndPoint, RemoteEndPoint) = (inner.LocalEndPoint, inner.RemoteEndPoint);
            ConnectionClosed = inner.ConnectionClosed;
            Features = new FeatureCollection(inner.Features);
            Features.Set(this);
        }

        public Task Served => _served.Task;

        public override string ConnectionId { get; set; }

        public override IFeatureCollection Features { get; }

        public override IDictionary<object, object?> Items { get; set; }

        public override IDuplexPipe Transport { get; set; }

        public override void Abort(ConnectionAbortedException abortReason) => _inner.Abort(abortReason);

        public override ValueTask DisposeAsync()
        {
            _served.TrySetResult();
            return base.DisposeAsync();
        }
    }
}
