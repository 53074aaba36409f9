using System.Net;
using System.Net.Sockets;

namespace Kv.Os;

/// <summary>
/// Claims a TCP port for a server that starts later. Until the server listens, another process could choose the same
/// port. So a claim holds the UDP port of that number, which every process sees and the server does not need.
/// </summary>
public static class LoopbackPort
{
    /// <summary>Null = the port is in use or claimed. The claim ends when it is disposed or collected.</summary>
    public static IDisposable? TryClaim(int port)
    {
        if (TryBind(port, SocketType.Dgram) is not { } claim)
        {
            return null;
        }

        using Socket? probe = TryBind(port, SocketType.Stream);
        if (probe is null)
        {
            claim.Dispose();
            return null;
        }

        return claim;
    }

    /// <summary>
    /// Binds without listening. A child that another thread is starting inherits the socket until it has loaded its
    /// program, and a listening socket would block the port for that long.
    /// </summary>
    private static Socket? TryBind(int port, SocketType type)
    {
        // Unless the protocol is named, .NET cannot bind a port that still has closed connections (TIME_WAIT).
        ProtocolType protocol = type == SocketType.Stream ? ProtocolType.Tcp : ProtocolType.Udp;
        var socket = new Socket(AddressFamily.InterNetwork, type, protocol);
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
