using Google.Protobuf;
using Kv.Base;
using Kv.Client;
using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Simulation.Standby;

/// <summary>
/// One client's network to both sites. At times it loses all responses of one site, so that writes stay in doubt, and
/// the client learns late of a promotion.
/// </summary>
internal sealed class SiteLine(
    KvClientOptions site, SimNetwork network, ModelSite standby, EventQueue events, DeterministicRandom random)
    : ISeedProbe
{
    private const ulong PrimaryId = 1;
    private const long ProbeTimeoutNs = 1_000_000_000;

    /// <summary>The cluster whose responses are lost; 0 = none.</summary>
    public ulong SilentCluster { get; set; }

    public KvClientOptions Site => site;

    public static ulong ClusterAt(string address) => address == ModelSite.Address ? ModelSite.Id : PrimaryId;

    public ValueTask<IReadOnlyList<string>> ListMachinesAsync() => new(site.Seeds);

    public Task<RoutesResponse?> AskAsync(string machine)
    {
        var asked = new TaskCompletionSource<RoutesResponse?>();
        var request = new Request { Routes = new RoutesRequest { StoresOnly = true, FromStore = true } };
        Send(
            machine, request, response => asked.TrySetResult(response.Routes is { RegionError: null } ok ? ok : null),
            () => asked.TrySetResult(null));
        events.After(ProbeTimeoutNs, "probe timeout", () => asked.TrySetResult(null));
        return asked.Task;
    }

    public IClientTransport Connect(IClientTransportSink sink) => new Transport(this, sink);

    public void Dispose()
    {
    }

    private void Send(string address, Request request, Action<Response> onResponse, Action onRefused)
    {
        ulong cluster = ClusterAt(address);
        Request sent = Request.Parser.ParseFrom(request.ToByteArray());
        Travel(() =>
        {
            if (sent.ClusterId != 0 && sent.ClusterId != cluster)
            {
                Respond(new Response { Id = sent.Id, Error = new RegionError { NotReady = new NotReady() } });
            }
            else if (cluster == ModelSite.Id)
            {
                Respond(standby.Serve(sent));
            }
            else if (network.Find(address) is { IsUp: true } store)
            {
                store.Submit("app", sent, Respond);
            }
            else
            {
                onRefused();
            }
        });

        void Respond(Response response)
        {
            response = response.Clone();
            response.Routes?.ClusterId = cluster;
            if (cluster != SilentCluster)
            {
                Travel(() => onResponse(response));
            }
        }
    }

    private void Travel(Action arrive) => events.After(random.Next(50_000, 2_000_000), "site message", arrive);

    private sealed class Transport(SiteLine line, IClientTransportSink sink) : IClientTransport
    {
        public void Send(string address, PipelineRequest message)
        {
            foreach (Request request in message.Requests)
            {
                line.Send(
                    address,
                    request,
                    response => sink.OnResponses(
                        address, new PipelineResponse { ClusterId = ClusterAt(address), Responses = { response } }),
                    () => sink.OnNotSent(address, new PipelineRequest { Requests = { request } }, "refused"));
            }
        }
    }
}
