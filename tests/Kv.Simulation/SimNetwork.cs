// Owns the network between stores and clients, link by link: what is cut, clogged, lost, doubled, kept back, replayed,
// damaged or refused. Without faults a message takes half a millisecond or so.
using Google.Protobuf;
using Kv.Base;
using Kv.Protocol.Raft.V1;
using Kv.Protocol.V1;
using Kv.Simulation.Checks;
using Kv.Simulation.Faults;
using Kv.Simulation.Lines;
using Kv.Store;

namespace Kv.Simulation;

public sealed class SimNetwork
{
    private const int ReplayMsMax = 8_000;
    private const int ReorderMsMax = 5;
    private const int LaneCount = 3;

    private readonly EventQueue _events;
    private readonly DeterministicRandom _random;
    private readonly FaultLog _faults;
    private readonly SimOptions _options;
    private readonly int _endpoints;
    private readonly int[] _cut;
    private readonly Instant[] _cloggedUntil;
    private readonly long[] _lastArrival;
    private readonly SimConnection?[] _connections;
    private readonly Dictionary<(StoreId From, StoreId To), SimLine> _lines = [];

    /// <summary>They stay dead until their client replaces them, also after the healing.</summary>
    private readonly HashSet<(int Client, int Store)> _forgotten = [];

    private readonly string[] _names;
    private readonly SortedDictionary<ulong, SimStore> _stores = [];
    private readonly Dictionary<string, SimStore> _byAddress = new(StringComparer.Ordinal);

    public SimNetwork(EventQueue events, DeterministicRandom random, FaultLog faults, SimOptions options)
    {
        _events = events;
        _random = random;
        _faults = faults;
        _options = options;
        _endpoints = options.Stores + options.Load.Clients;
        _cut = new int[_endpoints * _endpoints];
        _cloggedUntil = new Instant[_endpoints * _endpoints];
        _lastArrival = new long[_endpoints * _endpoints * LaneCount];
        _connections = new SimConnection[_lastArrival.Length];
        _names = new string[_endpoints * _endpoints];
        for (int from = 0; from < _endpoints; from++)
        {
            for (int to = 0; to < _endpoints; to++)
            {
                _names[(from * _endpoints) + to] = $"{NameOf(from)}>{NameOf(to)}";
            }
        }
    }

    public RepeatBook Repeats { get; } = new();

    public long Sent { get; private set; }

    public long Lost { get; private set; }

    /// <summary>Endpoint of a store, by its place: 0 is store 1.</summary>
    public static int EndpointOf(StoreId store) => (int)store.Value - 1;

    public int EndpointOfClient(int client) => _options.Stores + client;

    public void Attach(SimStore store)
    {
        _stores[store.Id.Value] = store;
        _byAddress[store.Info.ClientAddress] = store;
    }

    public SimStore? Find(string clientAddress) => _byAddress.GetValueOrDefault(clientAddress);

    /// <summary>Faults may still strike.</summary>
    public bool IsDisturbed => _faults.Active;

    /// <summary>A store drawn from all; <paramref name="whenDown"/> if it is down.</summary>
    public SimStore AnyStore(DeterministicRandom random, SimStore whenDown)
    {
        SimStore drawn = _stores[(ulong)(1 + random.Next(_stores.Count))];
        return drawn.IsUp ? drawn : whenDown;
    }

    public ITransport TransportOf(SimStore store) => new Transport(this, store);

    /// <summary>Whether the store hears all others, and they hear it.</summary>
    public bool IsWhole(StoreId store)
    {
        int self = EndpointOf(store);
        return Enumerable.Range(0, _options.Stores).All(other =>
            _cut[(self * _endpoints) + other] == 0 && _cut[(other * _endpoints) + self] == 0
            && _cloggedUntil[(self * _endpoints) + other] <= _events.Now
            && _cloggedUntil[(other * _endpoints) + self] <= _events.Now);
    }

    /// <summary>Cuts or heals one direction of a link; cuts add up.</summary>
    public void Cut(int from, int to, bool cut) => _cut[(from * _endpoints) + to] += cut ? 1 : -1;

    /// <summary>Everything sent on the link until then arrives after then.</summary>
    public void Clog(int from, int to, Instant until)
    {
        ref Instant clogged = ref _cloggedUntil[(from * _endpoints) + to];
        clogged = Instant.Later(clogged, until);
    }

    public void HealAll()
    {
        Array.Clear(_cut);
        Array.Clear(_cloggedUntil);
        foreach (SimLine line in _lines.Values)
        {
            line.Shape = LineShape.Perfect;
        }

        Array.Clear(_connections);
        _lines.Clear();
    }

    public void ShapeLink(StoreId one, StoreId other, LineShape shape) =>
        LineOf(one, other).Shape = LineOf(other, one).Shape = shape;

    public void ShapeLinksOf(StoreId store, LineShape shape)
    {
        foreach (SimStore other in _stores.Values.Where(other => other.Id != store))
        {
            ShapeLink(store, other.Id, shape);
        }
    }

    /// <summary>A firewall forgets the clients' connections to the store, and the store's own of one lane.</summary>
    public void ForgetConnections(StoreId store, Lane lane)
    {
        for (int client = 0; client < _options.Load.Clients; client++)
        {
            _forgotten.Add((EndpointOfClient(client), EndpointOf(store)));
        }

        foreach (SimStore other in _stores.Values.Where(other => other.Id != store))
        {
            LineOf(store, other.Id);
            FindConnection(store, other.Id, lane)!.IsForgotten = true;
        }
    }

    public void Reconnect(int client, string address) =>
        _forgotten.Remove((EndpointOfClient(client), EndpointOf(_byAddress[address].Id)));

    public bool IsCut(int from, int to) => _cut[(from * _endpoints) + to] > 0;

    /// <summary>
    /// A message between a client and a store. Lost means that its connection broke: real ones lose no single message.
    /// </summary>
    public void ClientMessage(int from, int to, bool isReply, Action deliver, Action lost)
    {
        Sent++;
        string name = _names[(from * _endpoints) + to];
        if (_forgotten.Contains((Math.Max(from, to), Math.Min(from, to))))
        {
            Lost++;
            return;
        }

        if (IsCut(from, to))
        {
            // Half of the time nobody is told: the link is a black hole.
            Lost++;
            if (_random.Chance(0.5))
            {
                _events.After(Delay(from, to), name, lost);
            }

            return;
        }

        if (_faults.Strikes(FaultKind.ConnectionReset, _options.Rates.Reset)
            || (isReply && _faults.Strikes(FaultKind.ReplyLost, _options.Rates.ReplyLost)))
        {
            Lost++;
            _events.After(Delay(from, to), name, lost);
            return;
        }

        _events.After(Delay(from, to), name, deliver);
    }

    private string NameOf(int endpoint) =>
        endpoint < _options.Stores ? $"s{endpoint + 1}" : $"c{endpoint - _options.Stores}";

    private bool Send(SimStore from, StoreId to, Lane lane, StoreEnvelope envelope)
    {
        Sent++;
        int source = EndpointOf(from.Id);
        int target = EndpointOf(to);
        if (_faults.Strikes(FaultKind.SendRefused, _options.Rates.Refused))
        {
            Lost++;
            return false;
        }

        from.NoteSent(_stores[to.Value], envelope);
        if (IsCut(source, target) || _faults.Strikes(FaultKind.MessageLoss, _options.Rates.Loss))
        {
            Lost++;
            return true;
        }

        // Through bytes, as on the wire: nothing is shared between stores, and what does not survive encoding shows.
        byte[] bytes = Damage(envelope).ToByteArray();
        var incarnation = new Incarnation(from.Info.Incarnation);
        string name = _names[(source * _endpoints) + target];
        void DeliverAfter(long ns) => _events.After(ns, name, () => Deliver(to, from.Id, incarnation, lane, bytes));

        Repeats.OnSent(from.Id, to, envelope);
        if (FindConnection(from.Id, to, lane) is { IsClear: false } connection)
        {
            connection.Send(bytes.Length, () => DeliverAfter(LaneDelay(source, target, lane)));
            return true;
        }

        DeliverAfter(LaneDelay(source, target, lane));
        if (_faults.Strikes(FaultKind.MessageDuplicate, _options.Rates.Duplicate))
        {
            DeliverAfter(Delay(source, target));
        }

        if (_faults.Strikes(FaultKind.MessageReplay, _options.Rates.Replay))
        {
            long later = 1_000_000L * _faults.RandomOf(FaultKind.MessageReplay).Next(100, ReplayMsMax);
            DeliverAfter(later);
        }

        return true;
    }

    /// <summary>Flips a bit in the payload of an entry: what the entry's own CRC must catch (Bytes law).</summary>
    private StoreEnvelope Damage(StoreEnvelope envelope)
    {
        if (envelope.Appends is not [{ Payloads: [.., { Length: > 0 }] }]
            || !_faults.Strikes(FaultKind.PayloadCorrupt, _options.Rates.Corrupt))
        {
            return envelope;
        }

        DeterministicRandom random = _faults.RandomOf(FaultKind.PayloadCorrupt);
        StoreEnvelope damaged = envelope.Clone();
        IList<ByteString> payloads = damaged.Appends[0].Payloads;
        int at = random.Next(payloads.Count);
        at = payloads[at].IsEmpty ? payloads.Count - 1 : at;
        payloads[at] = WithFlippedBit(payloads[at], random);
        return damaged;
    }

    private static ByteString WithFlippedBit(ByteString payload, DeterministicRandom random)
    {
        byte[] data = payload.ToByteArray();
        data[random.Next(data.Length)] ^= (byte)(1 << random.Next(8));
        return ByteString.CopyFrom(data);
    }

    private void Deliver(StoreId to, StoreId from, Incarnation incarnation, Lane lane, byte[] bytes)
    {
        _events.Mix(Crc32C.Compute(bytes));
        SimStore target = _stores[to.Value];
        StoreEnvelope envelope = StoreEnvelope.Parser.ParseFrom(bytes);
        if (target.IsUp && !target.Machine.IsPaused)
        {
            _stores[from.Value].NoteHeard(target, envelope.Frame);
        }

        OnBytes(from, to, lane);
        target.Receive(from, incarnation, envelope);
    }

    private long Delay(int from, int to)
    {
        long delay = (_options.NetworkDelayMs * 1_000_000L) + 50_000 + _random.Next(500_000);
        if (_faults.Strikes(FaultKind.MessageDelay, _options.Rates.Delay))
        {
            delay += 1_000_000L * _faults.RandomOf(FaultKind.MessageDelay).Next(1, _options.Rates.DelayMsMax);
        }

        if (_faults.Strikes(FaultKind.MessageReorder, _options.Rates.Reorder))
        {
            delay += 1_000_000L * _faults.RandomOf(FaultKind.MessageReorder).Next(1, ReorderMsMax);
        }

        Instant clogged = _cloggedUntil[(from * _endpoints) + to];
        return clogged > _events.Now ? delay + clogged.Nanoseconds - _events.Now.Nanoseconds : delay;
    }

    /// <summary>After the healing, a lane's messages keep their order, as they do on its TCP connection.</summary>
    private long LaneDelay(int from, int to, Lane lane)
    {
        long arrives = _events.Now.Nanoseconds + Delay(from, to);
        if (!IsDisturbed)
        {
            ref long last = ref _lastArrival[PlaceOf(from, to, lane)];
            arrives = last = Math.Max(arrives, last + 1);
        }

        return arrives - _events.Now.Nanoseconds;
    }

    private int PlaceOf(int from, int to, Lane lane) => (((from * _endpoints) + to) * LaneCount) + (int)lane;

    /// <summary>A link gets its line and connections with its first fault of that kind.</summary>
    private SimLine LineOf(StoreId from, StoreId to)
    {
        if (!_lines.TryGetValue((from, to), out SimLine? line))
        {
            _lines[(from, to)] = line = new SimLine(_events, _random);
            foreach (Lane lane in Enum.GetValues<Lane>())
            {
                _connections[PlaceOf(EndpointOf(from), EndpointOf(to), lane)] =
                    line.Connect(() => OnBytes(from, to, lane));
            }
        }

        return line;
    }

    private SimConnection? FindConnection(StoreId from, StoreId to, Lane lane) =>
        _connections[PlaceOf(EndpointOf(from), EndpointOf(to), lane)];

    private void OnBytes(StoreId from, StoreId to, Lane lane)
    {
        if (lane == Lane.Append)
        {
            _stores[to.Value].Store?.OnAppendBytes(from);
        }
    }

    private sealed class Transport(SimNetwork network, SimStore store) : ITransport
    {
        public bool TrySend(StoreId to, Lane lane, StoreEnvelope envelope)
        {
            Preemption.At("send.before");
            bool isSent = network.Send(store, to, lane, envelope);
            Preemption.At("send.after");
            return isSent;
        }

        public long UnsentAppendBytes(StoreId to) =>
            to.IsNone ? 0 : network.FindConnection(store.Id, to, Lane.Append)?.UnsentBytes ?? 0;

        public void SetStore(StoreInfo info)
        {
        }
    }
}
