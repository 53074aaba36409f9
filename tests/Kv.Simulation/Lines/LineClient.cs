using Kv.Base;
using Kv.Client;
using Kv.Client.Core;
using Kv.Protocol.Commands;
using Kv.Protocol.V1;
using Kv.Rpc;

namespace Kv.Simulation.Lines;

/// <summary>The shipped client core, whose connections to all stores share one line.</summary>
public sealed class LineClient : IClientTransport
{
    private readonly Dictionary<string, Pipe> _pipes = [];
    private readonly EventQueue _events;
    private readonly SimNetwork _network;
    private readonly SimLine _up;
    private readonly SimLine _down;

    public LineClient(
        IReadOnlyList<string> seeds, SimClock clock, EventQueue events, DeterministicRandom random, SimNetwork network)
    {
        _events = events;
        _network = network;
        _up = new SimLine(events, random);
        _down = new SimLine(events, random);
        var session = new SessionId(random.NextUInt64(), random.NextUInt64());
        Pump = new ClientPump(new KvClientOptions { Seeds = seeds, Clock = clock }, random.Fork(), session);
        Pump.SetTransport(this);
        _ = new SimPump(
            Pump, events, random, "line client", delayNsMax: 20_000, usesDisk: false, new SimMachine(), clock: null,
            e => throw new InvalidOperationException("client", e));
    }

    internal ClientPump Pump { get; }

    public long CarriedBytes => _up.CarriedBytes + _down.CarriedBytes;

    public void Shape(LineShape shape) => _up.Shape = _down.Shape = shape;

    /// <summary>As on a system where TCP takes minutes to give up.</summary>
    public void ForgetConnections()
    {
        foreach (Pipe pipe in _pipes.Values)
        {
            pipe.IsForgotten = true;
        }
    }

    public bool Reconnect(string address) => _pipes.Remove(address);

    public void Send(string address, PipelineRequest message)
    {
        SimStore store = _network.Find(address)!;
        if (!store.IsUp)
        {
            Pump.OnNotSent(address, message, "connection refused");
            return;
        }

        if (!_pipes.TryGetValue(address, out Pipe? pipe))
        {
            _pipes[address] = pipe = new Pipe(this, store);
        }

        pipe.Send(message.Clone());
    }

    /// <summary>Reports slow messages as the real transport and the store's port do.</summary>
    private sealed class Pipe
    {
        private readonly LineClient _client;
        private readonly SimStore _store;
        private readonly SimConnection _up;
        private readonly SimConnection _down;
        private readonly SlowMessage _request;
        private readonly SlowMessage _response;

        public Pipe(LineClient client, SimStore store)
        {
            _client = client;
            _store = store;
            _request = new SlowMessage(() => Respond(new PipelineResponse()), NowMs);
            _response = new SlowMessage(() => Report(new PipelineResponse()), NowMs);
            _up = client._up.Connect(_request.OnBytes);
            _down = client._down.Connect(_response.OnBytes);
        }

        public bool IsForgotten { get; set; }

        public void Send(PipelineRequest message) => Carry(_up, message.CalculateSize(), () =>
        {
            _request.OnComplete();
            foreach (Request request in message.Requests)
            {
                _store.Submit("app", request, response => Respond(new PipelineResponse { Responses = { response } }));
            }
        });

        private void Respond(PipelineResponse message) => Carry(_down, message.CalculateSize(), () =>
        {
            _response.OnComplete();
            Report(message);
        });

        private void Carry(SimConnection connection, int bytes, Action deliver)
        {
            if (!IsForgotten)
            {
                connection.Send(Framing.PrefixBytes + bytes, deliver);
            }
        }

        private void Report(PipelineResponse message) => _client.Pump.OnResponses(_store.Info.ClientAddress, message);

        private long NowMs() => _client._events.Now.MsSince(Instant.Zero);
    }
}
