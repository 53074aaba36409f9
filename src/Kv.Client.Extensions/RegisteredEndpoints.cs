using System.Net;
using Microsoft.Extensions.ServiceDiscovery;

namespace Kv.Client;

/// <summary>The instances of one service. The framework disposes this while the service is not called.</summary>
internal sealed class RegisteredEndpoints(ServiceDirectory directory, string name) : IServiceEndpointProvider
{
    public async ValueTask PopulateAsync(IServiceEndpointBuilder endpoints, CancellationToken cancellationToken)
    {
        ServiceMirror[] mirrors = await directory.FindAsync(name, cancellationToken).ConfigureAwait(false);
        Array.ForEach(mirrors, mirror => endpoints.AddChangeToken(mirror.ChangeToken));
        ServiceMirror services = mirrors.MaxBy(static mirror => mirror.ConfirmedAt)!;
        foreach (DnsEndPoint instance in services.InstancesOf(name))
        {
            endpoints.Endpoints.Add(ServiceEndpoint.Create(instance));
        }
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
