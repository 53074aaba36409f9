// Owns the connections of one store to the others. As in kvserver, a store is called at the address that is known of
// it, whatever listens there checks the first message, and a connection that has failed is tried again after a pause.
using Google.Protobuf;
using Grpc.Core;
using Kv.Base;
using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;
using Kv.Server.Peer;
using Kv.Store;

namespace Kv.Simulation.Operators;

internal sealed class SimPeerLinks(OperatorWorld world, SimServer own, StoreIdentity identity) : ITransport
{
    private const int BackOffMsMax = 1_000;

    private readonly Dictionary<StoreId, Link> _links = [];

    public void SetStore(StoreInfo store)
    {
        var id = new StoreId(store.Id);
        if (store.Id == identity.Self.Id)
        {
            return;
        }

        if (_links.TryGetValue(id, out Link? known)
            && (known.Store.Incarnation > store.Incarnation || known.Store.PeerAddress == store.PeerAddress))
        {
            known.RestsUntil = Instant.Zero;
            return;
        }

        _links[id] = new Link(store, world.At(store.PeerAddress));
    }

    public bool TrySend(StoreId to, Lane lane, StoreEnvelope envelope)
    {
        if (!_links.TryGetValue(to, out Link? link))
        {
            return false;
        }

        if (world.Clock.Now >= link.RestsUntil)
        {
            byte[] bytes = envelope.ToByteArray();
            link.LastArrival = Instant.Later(link.LastArrival.PlusNs(1), world.Clock.Now.PlusNs(world.DrawDelayNs()));
            world.Events.At(link.LastArrival, "envelope", () => Deliver(link, lane, bytes));
        }

        return true;
    }

    private void Deliver(Link link, Lane lane, byte[] bytes)
    {
        if (link.Machine.Side != own.Machine.Side || link.Machine.Server is not { } server
            || (server != link.Open && !TryOpen(link, server)))
        {
            link.Open = null;
            link.RestsUntil = world.Clock.Now.PlusMs(link.BackOffMs);
            link.BackOffMs = Math.Min(2 * link.BackOffMs, BackOffMsMax);
            return;
        }

        var from = new StoreId(identity.Self.Id);
        LocalStore receiver = server.Serving!.Store;
        if (lane == Lane.Append)
        {
            receiver.OnAppendBytes(from);
        }

        receiver.OnEnvelope(from, new Incarnation(identity.Self.Incarnation), StoreEnvelope.Parser.ParseFrom(bytes));
    }

    private bool TryOpen(Link link, SimServer server)
    {
        if (own.HasEnded)
        {
            return false;
        }

        Hello hello = identity.Hello(new StoreId(link.Store.Id), Lane.Control);
        LocalStore store = own.Serving!.Store;
        try
        {
            (StoreIdentity other, IEnvelopeReceiver receiver) = server.Exchange.Admit(hello);
            if (receiver.Remembered(new StoreId(hello.FromStoreId)) is { } held)
            {
                store.OnEnvelope(
                    new StoreId(other.Self.Id), new Incarnation(other.Self.Incarnation), new() { Held = held });
            }
        }
        catch (RpcException e)
        {
            link.BackOffMs = e.StatusCode == StatusCode.FailedPrecondition ? BackOffMsMax : link.BackOffMs;
            return false;
        }

        link.Open = server;
        link.BackOffMs = PeerLane.BackOffMsMin;
        return true;
    }

    private sealed class Link(StoreInfo store, Machine machine)
    {
        public StoreInfo Store => store;

        public Machine Machine => machine;

        /// <summary>The process that has accepted the connection; null = none is open.</summary>
        public SimServer? Open { get; set; }

        public Instant LastArrival { get; set; }

        public Instant RestsUntil { get; set; }

        public int BackOffMs { get; set; } = PeerLane.BackOffMsMin;
    }
}
