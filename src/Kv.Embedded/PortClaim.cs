using System.Net;
using System.Net.Sockets;

namespace Kv.Embedded;

/// <summary>
/// Free loopback ports for one store. Until the store listens, another one could choose the same ports. So the claim
/// holds the UDP port with the first port's number, which every process sees and the store does not need.
/// </summary>
internal sealed class PortClaim : IDisposable
{
    /// <summary>Below the ports that Linux gives to outgoing connections, which could take one in a restart.</summary>
    private const int PortMin = 20_000;
    private const int BlockCount = 4_000;
    private const int AttemptsMax = 100;

    private readonly Socket _claim;

    private PortClaim(Socket claim, int port)
    {
        _claim = claim;
        Address = new MemberAddress("127.0.0.1", port);
    }

    public MemberAddress Address { get; }

    /// <exception cref="InvalidOperationException">No ports are free.</exception>
    public static PortClaim Take()
    {
        for (int attempt = 0; attempt < AttemptsMax; attempt++)
        {
            int port = PortMin + (Random.Shared.Next(BlockCount) * MemberAddress.PortCount);
            if (TryBind(port, SocketType.Dgram) is not { } claim)
            {
                continue;
            }

            if (Enumerable.Range(port, MemberAddress.PortCount).All(IsFree))
            {
                return new PortClaim(claim, port);
            }

            claim.Dispose();
        }

        throw new InvalidOperationException($"KvStore finds no free loopback ports from {PortMin} on");
    }

    public void Dispose() => _claim.Dispose();

    private static bool IsFree(int port)
    {
        using Socket? socket = TryBind(port, SocketType.Stream);
        return socket is not null;
    }

    private static Socket? TryBind(int port, SocketType type)
    {
        var socket = new Socket(AddressFamily.InterNetwork, type, ProtocolType.Unspecified);
        try
        {
            socket.Bind(new IPEndPoint(IPAddress.Loopback, port));
            return socket;
        }
        catch (SocketException)
        {
            socket.Dispose();
            return null;
        }
    }
}
