using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace Kv.Rpc.Tests;

/// <summary>Passes TCP connections on to a server until it is told to cut or to hold them.</summary>
internal sealed class CuttableProxy : IDisposable
{
    private readonly Socket _listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly ConcurrentBag<Socket> _open = [];
    private readonly IPEndPoint _target;
    private volatile bool _isHeld;
    private volatile TaskCompletionSource? _resumed;

    public CuttableProxy(IPEndPoint target)
    {
        _target = target;
        _listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _listener.Listen();
        _ = AcceptAsync();
    }

    public IPEndPoint EndPoint => (IPEndPoint)_listener.LocalEndPoint!;

    public void CutAll()
    {
        while (_open.TryTake(out Socket? socket))
        {
            // Linger zero sends a reset, as a lost peer would.
            socket.LingerState = new LingerOption(enable: true, seconds: 0);
            socket.Dispose();
        }
    }

    /// <summary>What comes is taken, and goes nowhere.</summary>
    public void HoldAll() => _isHeld = true;

    /// <summary>Nothing is taken for now, so that the system's buffers fill: as a paused process does.</summary>
    public void Pause() => _resumed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

    public void Resume() => _resumed?.TrySetResult();

    /// <summary>Not even the system takes or acknowledges anything: as if the machine were gone. On Linux.</summary>
    public unsafe void DropAll()
    {
        // SO_ATTACH_FILTER with a program of one instruction. struct sock_fprog is a count and a pointer.
        const int SocketLevel = 1;
        const int AttachFilter = 26;
        ulong keepNothing = 0x06;
        Span<byte> program = stackalloc byte[2 * sizeof(nint)];
        program.Clear();
        program[0] = 1;
        System.Runtime.InteropServices.MemoryMarshal.Write(program[sizeof(nint)..], (nint)(&keepNothing));
        foreach (Socket socket in _open)
        {
            try
            {
                socket.SetRawSocketOption(SocketLevel, AttachFilter, program);
            }
            catch (SocketException e) when (e.SocketErrorCode == SocketError.AccessDenied)
            {
                Assert.Skip("this kernel lets only root attach a filter to a TCP socket");
            }
        }
    }

    public void Dispose()
    {
        _listener.Dispose();
        CutAll();
    }

    private async Task AcceptAsync()
    {
        try
        {
            while (true)
            {
                Socket client = await _listener.AcceptAsync();
                Socket server = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
                await server.ConnectAsync(_target);
                _open.Add(client);
                _open.Add(server);
                _ = PassAsync(client, server);
                _ = PassAsync(server, client);
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // Disposed.
        }
    }

    private async Task PassAsync(Socket from, Socket to)
    {
        byte[] buffer = new byte[16 * 1024];
        try
        {
            while (await from.ReceiveAsync(buffer) is int read and > 0)
            {
                if (_resumed is { } resumed)
                {
                    await resumed.Task;
                }

                if (!_isHeld)
                {
                    await to.SendAsync(buffer.AsMemory(0, read));
                }
            }

            to.Shutdown(SocketShutdown.Send);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // Cut.
        }
    }
}
