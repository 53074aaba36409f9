using System.Diagnostics.CodeAnalysis;
using System.Net;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.ServiceDiscovery;

namespace Kv.Client;

/// <summary>The instances of one service, from a mirror of their keys.</summary>
internal sealed class RegisteredEndpoints(IKvClient client, string prefix) : IServiceEndpointProvider
{
    private KvMirror? _mirror;
    private ConfigurationReloadToken _changed = new();

    public async ValueTask PopulateAsync(IServiceEndpointBuilder endpoints, CancellationToken cancellationToken)
    {
        if (_mirror is not { Completion.IsCompleted: false })
        {
            _mirror = await client.MirrorAsync(prefix, cancellationToken: cancellationToken).ConfigureAwait(false);
            _mirror.Changed += (_, _) => Interlocked.Exchange(ref _changed, new ConfigurationReloadToken()).OnReload();
        }

        endpoints.AddChangeToken(Volatile.Read(ref _changed));
        foreach (KeyValueEntry row in _mirror.Rows.Values)
        {
            if (Uri.TryCreate("tcp://" + row.KeyText[prefix.Length..], UriKind.Absolute, out Uri? at) && at.Port > 0)
            {
                endpoints.Endpoints.Add(ServiceEndpoint.Create(new DnsEndPoint(at.Host, at.Port)));
            }
        }
    }

    public ValueTask DisposeAsync() => _mirror?.DisposeAsync() ?? ValueTask.CompletedTask;

    internal sealed class Factory(IKvClient client, string prefix) : IServiceEndpointProviderFactory
    {
        public bool TryCreateProvider(
            ServiceEndpointQuery query, [NotNullWhen(true)] out IServiceEndpointProvider? provider)
        {
            provider = query.ServiceName.AsSpan().ContainsAny('.', ':') || query.ServiceName == "localhost"
                ? null
                : new RegisteredEndpoints(client, $"{prefix}{query.ServiceName}/");
            return provider is not null;
        }
    }
}
