// Owns the client inside a simulated store, which ends transactions that nobody else does, as the one in kvserver.
using Google.Protobuf;
using Kv.Base;
using Kv.Client;
using Kv.Client.Core;
using Kv.Protocol.Commands;
using Kv.Protocol.V1;

namespace Kv.Simulation;

/// <summary>Lives as long as its store.</summary>
internal sealed class StoreEnder : IClientTransport
{
    private readonly SimStore _store;
    private readonly SimNetwork _network;

    public StoreEnder(
        SimStore store, IReadOnlyList<string> seeds, StoreClock clock, DeterministicRandom random, SimNetwork network)
    {
        _store = store;
        _network = network;
        Pump = new ClientPump(
            new KvClientOptions { Seeds = seeds, Clock = clock }, random.Fork(),
            new SessionId(random.NextUInt64(), random.NextUInt64()));
        Pump.SetTransport(this);
    }

    public ClientPump Pump { get; }

    void IClientTransport.Send(string address, PipelineRequest message)
    {
        SimStore target = _network.Find(address) ?? throw Invariant.Unreachable(address);
        byte[] bytes = message.ToByteArray();
        string token = _store.Store?.Policy.Current.Message.StoreToken is { Length: > 0 } own ? own : "kvs_";
        int life = _store.Life;
        int from = SimNetwork.EndpointOf(_store.Id);
        int to = SimNetwork.EndpointOf(target.Id);
        _network.ClientMessage(
            from, to, isReply: false,
            () =>
            {
                if (!target.IsUp)
                {
                    ((IClientTransportSink)Pump).OnNotSent(address, message, "connection refused");
                    return;
                }

                foreach (Request request in PipelineRequest.Parser.ParseFrom(bytes).Requests)
                {
                    target.Submit(token, request, response => _network.ClientMessage(
                        to, from, isReply: true, () => Answer(life, address, response), () => Lost(life, address)));
                }
            },
            () => Lost(life, address));
    }

    private void Answer(int life, string address, Response response)
    {
        if (_store.Life == life)
        {
            ((IClientTransportSink)Pump).OnResponses(address, new PipelineResponse { Responses = { response } });
        }
    }

    private void Lost(int life, string address)
    {
        if (_store.Life == life)
        {
            ((IClientTransportSink)Pump).OnDisconnected(address, "connection reset");
        }
    }
}
