using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Messaging;

namespace Kv.Orleans.Clustering;

/// <summary>The gateways of the active silos, for Orleans clients.</summary>
internal sealed class GatewayList(MembershipTable table, IOptions<GatewayOptions> options) : IGatewayListProvider
{
    public TimeSpan MaxStaleness => options.Value.GatewayListRefreshPeriod;

    public bool IsUpdatable => true;

    public Task InitializeGatewayListProviderAsync(CancellationToken cancellationToken = default) =>
        table.InitializeMembershipTableAsync(tryInitTableVersion: false, cancellationToken);

    public async Task<IList<Uri>> GetGatewaysAsync(CancellationToken cancellationToken = default)
    {
        List<Uri> gateways = [];
        foreach ((MembershipEntry silo, _) in (await table.ReadAllAsync(cancellationToken)).Members)
        {
            if (silo.Status == SiloStatus.Active && silo.ProxyPort > 0)
            {
                SiloAddress address = silo.SiloAddress;
                gateways.Add(
                    SiloAddress.New(address.Endpoint.Address, silo.ProxyPort, address.Generation).ToGatewayUri());
            }
        }

        return gateways;
    }

    Task IGatewayListProvider.InitializeGatewayListProvider() => InitializeGatewayListProviderAsync();

    Task<IList<Uri>> IGatewayListProvider.GetGateways() => GetGatewaysAsync();
}
