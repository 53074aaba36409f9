using System.Net;
using Kv.Client.Admin;
using Kv.Rpc.Client;

namespace Kv.Client.Hosting;

/// <summary>Finds the seeds that are other names for the addresses that a cluster advertises.</summary>
internal static class SeedAliases
{
    public static async Task<string[]> FindAsync(IReadOnlyList<string> seeds, string[] advertised)
    {
        string[] unknown = [.. seeds.Except(advertised, StringComparer.Ordinal)];
        if (unknown.Length == 0)
        {
            return [];
        }

        IPEndPoint[][] points = await Task.WhenAll(unknown.Concat(advertised).Select(ResolveAsync))
            .ConfigureAwait(false);
        HashSet<IPEndPoint> stores = [.. points.Skip(unknown.Length).SelectMany(static one => one)];
        return [.. unknown.Where((_, index) => LeadsOnlyTo(stores, points[index]))];
    }

    /// <summary>
    /// A name may stand for the stores of both sites. A machine may also have an address of a family in which no store
    /// advertises one, as localhost has.
    /// </summary>
    internal static bool LeadsOnlyTo(IReadOnlySet<IPEndPoint> stores, IPEndPoint[] seed)
    {
        IPEndPoint[] comparable =
            [.. seed.Where(point => stores.Any(store => store.AddressFamily == point.AddressFamily))];
        return comparable.Length > 0 && comparable.All(stores.Contains);
    }

    private static async Task<IPEndPoint[]> ResolveAsync(string address)
    {
        if (!Uri.TryCreate($"http://{address}", UriKind.Absolute, out Uri? uri))
        {
            return [];
        }

        IPAddress[] machines = await HostDialer
            .FindAddressesAsync(uri.IdnHost, SeedMachines.ResolveTimeoutMax, CancellationToken.None)
            .ConfigureAwait(false);
        return [.. machines.Select(machine => new IPEndPoint(machine, uri.Port))];
    }
}
