using System.Collections.Concurrent;
using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using Kv.Os;

namespace Kv.Ctl.Playground;

/// <summary>
/// Chooses free loopback ports for servers that are started later, and again after a crash. They lie below the range
/// from which the system takes the ports of outgoing connections: one of those could sit on a store's port while it is
/// down.
/// </summary>
internal static class FreePorts
{
    private const int LowestPort = 10_000;

    private const int DefaultOutgoingPort = 32_768;

    private const int TriesPerPort = 200;

    private const string OutgoingRangePath = "/proc/sys/net/ipv4/ip_local_port_range";

    /// <summary>Kept until this process ends, since it may restart a server at any time.</summary>
    private static readonly ConcurrentQueue<IDisposable> Claims = [];

    /// <exception cref="LocalClusterException">So many free ports were not found.</exception>
    public static int[] Choose(int count)
    {
        int below = LowestOutgoingPort();
        int[] ports =
        [
            .. Enumerable.Range(0, count * TriesPerPort).Select(_ => RandomNumberGenerator.GetInt32(LowestPort, below))
                .Where(TryClaim).Take(count),
        ];
        return ports.Length == count
            ? ports
            : throw new LocalClusterException(
                $"no {count} free ports were found on 127.0.0.1 between {LowestPort} and {below}; stop what "
                    + "listens there");
    }

    /// <summary>Claims the ports of an earlier run. If one is in use, its server reports that.</summary>
    public static void Reclaim(IEnumerable<string> addresses)
    {
        foreach (string address in addresses)
        {
            if (IPEndPoint.TryParse(address, out IPEndPoint? point))
            {
                TryClaim(point.Port);
            }
        }
    }

    private static bool TryClaim(int port)
    {
        if (LoopbackPort.TryClaim(port) is not { } claim)
        {
            return false;
        }

        Claims.Enqueue(claim);
        return true;
    }

    private static int LowestOutgoingPort()
    {
        try
        {
            string[] range = File.ReadAllText(OutgoingRangePath).Split(
                (char[]?)null, StringSplitOptions.RemoveEmptyEntries);
            int lowest = int.Parse(range[0], CultureInfo.InvariantCulture);
            return lowest >= LowestPort + 1000 ? lowest : DefaultOutgoingPort;
        }
        catch (Exception cause) when (
            cause is IOException or UnauthorizedAccessException or FormatException or IndexOutOfRangeException)
        {
            return DefaultOutgoingPort;
        }
    }
}
