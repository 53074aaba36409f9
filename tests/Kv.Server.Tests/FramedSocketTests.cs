using System.Net.Sockets;
using System.Reflection;
using Kv.Server.Ports;

namespace Kv.Server.Tests;

public sealed class FramedSocketTests
{
    /// <summary>If a runtime renames the private setter, stores only become slower, which nothing else shows.</summary>
    [Fact]
    [NeedsLinux("the runtime's own polling of sockets")]
    public void Socket_OfAFramedStream_CompletesOnThePollingThread()
    {
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        PropertyInfo? isInline = typeof(SafeSocketHandle)
            .GetProperty("PreferInlineCompletions", BindingFlags.Instance | BindingFlags.NonPublic);
        Assert.Equal(false, isInline?.GetValue(socket.SafeHandle));

        FramedStreams.Configure(socket);

        Assert.Equal(true, isInline?.GetValue(socket.SafeHandle));
    }
}
