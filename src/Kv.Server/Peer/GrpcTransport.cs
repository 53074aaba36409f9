// Owns the sending side to all stores: one link per known store, each with a connection per lane (Wire law). A newer
// incarnation or another address of a store replaces its link.
using System.Collections.Concurrent;
using Kv.Base;
using Kv.Os;
using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;
using Kv.Rpc.Client;
using Kv.Server.Hosting;
using Kv.Store;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Peer;

internal sealed class GrpcTransport(
    StoreIdentity identity, ILogger log, int backOffMsMin = PeerLane.BackOffMsMin, GrpcChannelTls? tls = null)
    : ITransport, IAsyncDisposable
{
    private static readonly Lane[] Lanes = [Lane.Control, Lane.Append, Lane.Snapshot];

    private readonly ConcurrentDictionary<StoreId, Link> _links = new();
    private readonly Lock _lock = new();
    private readonly List<Task> _closing = [];
    private bool _disposed;

    /// <summary>Who is told what other stores remember of this one; set before anything is sent.</summary>
    public IEnvelopeReceiver? Receiver { get; set; }

    /// <summary>For tests, which take the network away; null in every other life.</summary>
    public HostSwitch? Switch { get; init; }

    /// <summary>Whether appends use a framed stream where the other store speaks it.</summary>
    public bool PrefersFraming { get; init; } = true;

    public bool TrySend(StoreId to, Lane lane, StoreEnvelope envelope) =>
        Switch is not { IsCutOff: true }
        && _links.TryGetValue(to, out Link? link) && link.Lanes[(int)lane].TrySend(envelope);

    public bool IsLossy(StoreId store) => _links.TryGetValue(store, out Link? link) && link.Loss.IsLossy;

    public bool HasStopped(StoreId store) => _links.TryGetValue(store, out Link? link) && link.Stop.IsOn;

    public long UnsentAppendBytes(StoreId store) =>
        _links.TryGetValue(store, out Link? link) ? link.Lanes[(int)Lane.Append].UnsentBytes : 0;

    public void SetStore(StoreInfo store)
    {
        if (store.Id == identity.Self.Id || Placement.PeerAddress.Normalise(store.PeerAddress) is null)
        {
            return;
        }

        lock (_lock)
        {
            if (_disposed)
            {
                return;
            }

            var id = new StoreId(store.Id);
            if (_links.TryGetValue(id, out Link? known)
                && (known.Store.Incarnation > store.Incarnation || known.Store.PeerAddress == store.PeerAddress))
            {
                // The same address in a newer life needs no new link: the broken stream is opened again, at once.
                known.OnAlive(new Incarnation(store.Incarnation));
                return;
            }

            var loss = new PacketLoss(BootTimeProvider.Instance);
            var stop = new PlannedStop();
            PeerLane NewLane(Lane lane) => new(identity, store, lane, log, backOffMsMin, OnWelcome, tls, loss, stop)
            {
                PrefersFraming = PrefersFraming,
            };
            PeerLane[] lanes = [.. Lanes.Select(NewLane)];

            // The heartbeats are the first to notice what has probably ended all connections.
            lanes[(int)Lane.Control].OnLost = lanes[(int)Lane.Append].Reconnect;
            _links[id] = new Link(store, lanes, loss, stop);
            if (known is not null)
            {
                _closing.RemoveAll(static task => task.IsCompleted);
                _closing.Add(CloseAsync(known));
            }
        }
    }

    /// <summary>The store has called by itself, in this life: what waits to be sent there may try again.</summary>
    public void OnCalledBy(StoreId store, Incarnation incarnation)
    {
        if (_links.TryGetValue(store, out Link? link))
        {
            link.OnAlive(incarnation);
        }
    }

    public async ValueTask DisposeAsync()
    {
        Task[] all;
        lock (_lock)
        {
            _disposed = true;
            _closing.AddRange(_links.Values.Select(CloseAsync));
            _links.Clear();
            all = [.. _closing];
        }

        await Task.WhenAll(all);
    }

    private void OnWelcome(Welcome welcome)
    {
        identity.Protocol.Hear(welcome.ProtocolVersion);
        if (welcome.Held is not null)
        {
            Receiver?.OnEnvelope(
                new StoreId(welcome.StoreId),
                new Incarnation(welcome.Incarnation),
                new StoreEnvelope { Held = welcome.Held });
        }
    }

    private static async Task CloseAsync(Link link)
    {
        foreach (PeerLane lane in link.Lanes)
        {
            await lane.DisposeAsync();
        }
    }

    private sealed record Link(StoreInfo Store, PeerLane[] Lanes, PacketLoss Loss, PlannedStop Stop)
    {
        private ulong _incarnation = Store.Incarnation;

        /// <summary>Once for each newer life: its lanes need not sit out what they wait for the one before.</summary>
        public void OnAlive(Incarnation incarnation)
        {
            ulong known = Volatile.Read(ref _incarnation);
            while (incarnation.Value > known)
            {
                ulong seen = Interlocked.CompareExchange(ref _incarnation, incarnation.Value, known);
                if (seen == known)
                {
                    Array.ForEach(Lanes, static lane => lane.TryNow());
                    return;
                }

                known = seen;
            }
        }
    }
}
