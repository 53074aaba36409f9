using Google.Protobuf;
using Kv.Client.Core;
using Kv.Client.Hosting;
using Kv.Rpc;

namespace Kv.Client.Admin;

/// <summary>Sends all calls to one site, which it chooses before the first of them (Site law).</summary>
/// <param name="sites">Their options, with open credentials.</param>
/// <param name="searchTimeout">See <see cref="AdminCalls.SearchTimeout"/>.</param>
internal sealed class SiteAdminCalls(KvClientOptions[] sites, TimeSpan? searchTimeout) : IAdminCalls
{
    private readonly Lock _lock = new();
    private volatile AdminCalls? _chosen;
    private bool _isClosed;

    public async ValueTask<TResponse> CallAsync<TRequest, TResponse>(
        GrpcMethod<TRequest, TResponse> method, TRequest request, AdminRoute route, CancellationToken cancellationToken)
        where TRequest : class, IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>
    {
        AdminCalls calls = _chosen
            ?? Choose(await SiteSurvey.ChooseOnceAsync(sites, searchTimeout, cancellationToken).ConfigureAwait(false));
        return await calls.CallAsync(method, request, route, cancellationToken).ConfigureAwait(false);
    }

    public ValueTask DisposeAsync()
    {
        lock (_lock)
        {
            _isClosed = true;
            return _chosen?.DisposeAsync() ?? ValueTask.CompletedTask;
        }
    }

    private AdminCalls Choose(KvClientOptions site)
    {
        lock (_lock)
        {
            if (_isClosed)
            {
                throw KvUnavailableException.Closed();
            }

            var credentials = ClientCredentials.Open(site);
            return _chosen ??= new AdminCalls([.. site.Seeds], site.OperationTimeout, site.Clock, credentials.Tls)
            {
                Token = credentials.Token,
                SearchTimeout = searchTimeout,
            };
        }
    }
}
