using System.Net.Sockets;
using System.Runtime.InteropServices;
using Kv.Os;

namespace Kv.Ctl.Locking;

/// <summary>What kvctl and its guard tell each other.</summary>
internal enum GuardMessage : long
{
    /// <summary>The other process has ended.</summary>
    Closed = 0,

    /// <summary>To the guard: the lock is held until this <see cref="GuardLink.NowMs"/>.</summary>
    Deadline = 1,

    /// <summary>To the guard: kvctl has received this signal.</summary>
    Signal = 2,

    /// <summary>From the guard: all processes have ended, the command with this wait status.</summary>
    Exited = 3,

    /// <summary>From the guard: it has ended all processes, because the deadline came.</summary>
    Expired = 4,
}

/// <summary>One end of the connection between kvctl and its guard.</summary>
internal sealed class GuardLink : IDisposable
{
    /// <summary>Hang-up, interrupt, quit, the two user signals, and terminate: those that kvctl passes on.</summary>
    public static readonly int[] Signals = [1, 2, 3, 10, 12, 15];

    private readonly Socket _socket;

    public GuardLink(int descriptor)
    {
        Posix.CloseOnExec(descriptor);
        _socket = new Socket(new SafeSocketHandle(descriptor, ownsHandle: true));
    }

    /// <summary>The clock of both processes. It runs while the machine sleeps.</summary>
    public static long NowMs => ThisSystem.Machine.Nanoseconds() / 1_000_000;

    /// <summary>Does nothing if the other process has ended, which the next receive reports.</summary>
    public void Send(GuardMessage message, long number) =>
        _socket.Send(MemoryMarshal.AsBytes<long>([(long)message, number]), SocketFlags.None, out _);

    /// <summary>The next message; null if none comes in time.</summary>
    public (GuardMessage Message, long Number)? Receive(TimeSpan timeout)
    {
        if (!_socket.Poll(timeout, SelectMode.SelectRead))
        {
            return null;
        }

        Span<long> fields = stackalloc long[2];
        Span<byte> bytes = MemoryMarshal.AsBytes(fields);
        return _socket.Receive(bytes, SocketFlags.None, out _) == bytes.Length
            ? ((GuardMessage)fields[0], fields[1])
            : (GuardMessage.Closed, 0);
    }

    public void Dispose() => _socket.Dispose();
}
