using System.Net;
using System.Net.Sockets;
using Kv.Rpc.Client;

namespace Kv.Rpc.Tests;

[NeedsLinux("TCP_NOTSENT_LOWAT")]
public sealed class UnsentLimitTests
{
    private const int Limit = 128 * 1024;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Connection_ThatIsNotRead_LeavesLittleInTheKernel()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Server.ReceiveBufferSize = 16 * 1024;
        listener.Start();
        var handler = new ChannelHandler(
            new Uri($"http://{listener.LocalEndpoint}"), new GrpcChannelOptions { UnsentBytesMax = Limit });
        Task<Stream?> opening = handler.TryOpenFramedAsync(Framing.Preface, Token).AsTask();
        using Socket accepted = await listener.AcceptSocketAsync(Token);
        await accepted.SendAsync(Framing.Preface, Token);
        await using NetworkStream stream = Assert.IsType<NetworkStream>(await opening);
        stream.Socket.SendBufferSize = 16 * Limit;
        stream.Socket.Blocking = false;

        int taken = stream.Socket.Send(new byte[16 * Limit], SocketFlags.None, out _);

        Assert.InRange(taken, Limit / 2, 2 * Limit);
    }
}
