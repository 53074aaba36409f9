using Kv.Os;
using Kv.Server.Access;
using Kv.Server.Admission;
using Kv.Server.Options;
using Kv.Store.Sharing;

namespace Kv.Server.Hosting;

/// <summary>What the three ports admit their calls by: one memory account, and each port's own connections.</summary>
internal sealed class PortAdmissions(ServerOptions options)
{
    private readonly FairPool _client = Listeners.ConnectionPool(options, Resource.ClientConnections);
    private readonly FairPool _http = Listeners.ConnectionPool(options, Resource.HttpConnections);

    public CallAdmission Peer { get; } =
        CallAdmission.For(new Shares(options.Store, BootTimeProvider.Instance), options.Store.Limits);

    public Shares Shares => Peer.Shares;

    public SlowClients Slow => Peer.Slow;

    public IEnumerable<FairPool> Pools => [.. Shares.Pools, _client, _http];

    public CallAdmission Client(Callers callers) => Peer with { Callers = callers, Connections = _client };

    public CallAdmission Http(Callers callers) => Peer with { Callers = callers, Connections = _http };
}
