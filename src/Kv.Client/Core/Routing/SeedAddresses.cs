// Owns the reading of addresses as people give them. What it lets through is host:port, which is also how stores name
// themselves, so that a seed and the store behind it share one lane.
using System.Globalization;

namespace Kv.Client.Core;

internal static class SeedAddresses
{
    // More than any cluster has stores.
    private const int SeedsMax = 4096;

    private const string Plain = "http://";
    private const string Secure = "https://";

    /// <summary>
    /// The addresses in <paramref name="seeds"/>: each entry one or, with commas between, several. Throws
    /// <see cref="KvInvalidRequestException"/> that names the first that is none.
    /// </summary>
    /// <param name="seeds">As they were given.</param>
    /// <param name="isTls">Whether TLS was asked for; then an address with http:// contradicts it.</param>
    /// <param name="wantsTls">Whether an address asks for it by https://.</param>
    public static string[] Parse(IReadOnlyList<string> seeds, bool isTls, out bool wantsTls)
    {
        wantsTls = false;
        string? plain = null;
        var addresses = new List<string>();
        foreach (string? entry in seeds)
        {
            foreach (string part in (entry ?? "").Split(
                ',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))
            {
                string? address = ToAddress(part, out string fault);
                wantsTls |= part.StartsWith(Secure, StringComparison.OrdinalIgnoreCase);
                plain ??= part.StartsWith(Plain, StringComparison.OrdinalIgnoreCase) ? part : null;
                if (address is null)
                {
                    throw Invalid($"'{part}' {fault}; give host:port, such as 127.0.0.1:7400");
                }

                if (!addresses.Contains(address))
                {
                    addresses.Add(address);
                }
            }
        }

        if (plain is not null && (isTls || wantsTls))
        {
            throw Invalid($"'{plain}' asks for no TLS, and the client speaks TLS with all stores: give host:port, "
                + "such as 127.0.0.1:7400");
        }

        return addresses.Count is > 0 and <= SeedsMax
            ? [.. addresses]
            : throw Invalid(
                addresses.Count == 0
                    ? "name at least one store as host:port, such as 127.0.0.1:7400"
                    : $"{addresses.Count} addresses, the limit is {SeedsMax}");
    }

    private static KvInvalidRequestException Invalid(string why) => new("Seeds", $"Seeds: {why}");

    private static string? ToAddress(string text, out string fault)
    {
        fault = "is not an address";
        string rest = text;
        if (text.Contains("://", StringComparison.Ordinal))
        {
            string? scheme = Array.Find(
                [Plain, Secure], known => text.StartsWith(known, StringComparison.OrdinalIgnoreCase));
            if (scheme is null)
            {
                fault = "has an unsupported scheme; use http:// or https://";
                return null;
            }

            rest = text[scheme.Length..];
            rest = rest.EndsWith('/') ? rest[..^1] : rest;
        }

        int colon = rest.LastIndexOf(':');
        if (colon <= 0 || rest.EndsWith(']'))
        {
            fault = rest.Length == 0 ? fault : "has no port";
            return null;
        }

        ReadOnlySpan<char> host = rest.AsSpan(0, colon);
        if (!ushort.TryParse(rest.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out ushort port)
            || port == 0)
        {
            fault = "has no port from 1 to 65535";
            return null;
        }

        return IsHost(host) ? rest : null;
    }

    private static bool IsHost(ReadOnlySpan<char> host)
    {
        if (host[0] == '[')
        {
            return host[^1] == ']' && System.Net.IPAddress.TryParse(host[1..^1], out _);
        }

        return Uri.CheckHostName(host.ToString()) is UriHostNameType.Dns or UriHostNameType.IPv4;
    }
}
