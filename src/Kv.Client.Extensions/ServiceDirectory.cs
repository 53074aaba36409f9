// Owns the mirrors of service discovery, for the life of the host. One mirror of all services knows, also in an outage,
// which names are registered and which are not. A user who may not read all of them gets a mirror for each name.
using System.Diagnostics.CodeAnalysis;
using Kv.Client.Core;
using Microsoft.Extensions.ServiceDiscovery;

namespace Kv.Client;

internal sealed class ServiceDirectory : IServiceEndpointProviderFactory, IDisposable
{
    /// <summary>Host names may come from outside. Further ones are left to configuration and DNS.</summary>
    private const int MirrorsMax = 1_000;

    private readonly IKvClient _client;
    private readonly string _prefix;

    /// <summary>Null = the prefix would cover all keys.</summary>
    private readonly ServiceMirror? _all;

    // Locked.
    private readonly Dictionary<string, ServiceMirror> _byName = [];

    public ServiceDirectory(IKvClient client, string prefix)
    {
        _client = client;
        _prefix = prefix;
        _all = prefix.Length == 0 ? null : new ServiceMirror(client, prefix, prefix);
    }

    public bool TryCreateProvider(
        ServiceEndpointQuery query, [NotNullWhen(true)] out IServiceEndpointProvider? provider)
    {
        string name = ServiceNames.HostOf(query.ServiceName, query.EndpointName);
        lock (_byName)
        {
            bool hasRoom = _byName.Count < MirrorsMax || _byName.ContainsKey(name);
            provider = hasRoom && ServiceNames.IsOwned(query.ServiceName) ? new RegisteredEndpoints(this, name) : null;
            return provider is not null;
        }
    }

    /// <summary>The mirrors that may have the instances of a service.</summary>
    public async ValueTask<ServiceMirror[]> FindAsync(string name, CancellationToken cancellationToken)
    {
        if (_all is not null)
        {
            await _all.WaitForAsync(name, cancellationToken).ConfigureAwait(false);
            if (!_all.IsDenied)
            {
                return [_all];
            }
        }

        ServiceMirror own = MirrorOf(name);
        await own.WaitForAsync(name, cancellationToken).ConfigureAwait(false);
        return _all is null ? [own] : [_all, own];
    }

    public void Dispose()
    {
        _all?.Dispose();
        lock (_byName)
        {
            foreach (ServiceMirror mirror in _byName.Values)
            {
                mirror.Dispose();
            }
        }
    }

    private ServiceMirror MirrorOf(string name)
    {
        lock (_byName)
        {
            if (!_byName.TryGetValue(name, out ServiceMirror? mirror))
            {
                mirror = new ServiceMirror(_client, _prefix, $"{_prefix}{name}/");
                _byName.Add(name, mirror);
            }

            return mirror;
        }
    }
}
