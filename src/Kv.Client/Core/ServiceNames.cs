using System.Net;

namespace Kv.Client.Core;

/// <summary>Which registrations service discovery can resolve, and under which host name.</summary>
internal static class ServiceNames
{
    /// <summary>A registration must not redirect the calls to a host in DNS.</summary>
    public static bool IsOwned(string name) =>
        !name.AsSpan().ContainsAny('.', ':') && !name.Equals("localhost", StringComparison.OrdinalIgnoreCase);

    /// <summary>The last part of a service's key, which is also its host name in a URL.</summary>
    public static string HostOf(string name, string? endpoint) => endpoint is null ? name : $"_{endpoint}.{name}";

    /// <summary>Null = the text is not host:port.</summary>
    public static DnsEndPoint? ParseAddress(string address) =>
        Uri.TryCreate("tcp://" + address, UriKind.Absolute, out Uri? at) && at is { Port: > 0, Host.Length: > 0 }
            ? new DnsEndPoint(at.Host, at.Port)
            : null;

    /// <summary>Null = an HTTP client can find and call the instance.</summary>
    public static string? WhyNotDiscoverable(string service, string address)
    {
        string host = service.TrimEnd('/').Split('/')[^1];
        string name = host.Split('.', 2) is [['_', _, ..], var rest] ? rest : host;
        if (!Uri.TryCreate("http://" + host, UriKind.Absolute, out Uri? url)
            || !url.Host.Equals(host, StringComparison.OrdinalIgnoreCase))
        {
            return $"'{host}' cannot be the host name in a URL";
        }

        if (!IsOwned(name))
        {
            return $"'{host}' is left to DNS: a service name has no dot, and is not localhost";
        }

        return ParseAddress(address) is null or { Host: "0.0.0.0" or "[::]" }
            ? $"'{address}' is not an address that other machines can call"
            : null;
    }
}
