using System.Net;
using System.Net.Sockets;
using Kv.Rpc.Client;

namespace Kv.Rpc.Tests;

public sealed class HostDialerTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task FirstAddressDropsPackets_TheSecondIsUsed()
    {
        // A listener whose backlog is full drops every further SYN.
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start(backlog: 0);
        using var filler = new TcpClient();
        await filler.ConnectAsync((IPEndPoint)silent.LocalEndpoint, Token);
        using var open = new TcpListener(IPAddress.Loopback, 0);
        open.Start();

        using Socket socket = await HostDialer.ConnectAsync(
            [(IPEndPoint)silent.LocalEndpoint, (IPEndPoint)open.LocalEndpoint], Token);

        Assert.Equal(((IPEndPoint)open.LocalEndpoint).Port, ((IPEndPoint)socket.RemoteEndPoint!).Port);
    }

    [Fact]
    public void Machine_IsTheSameHoweverDnsOrdersItsAnswer_AndTheOthersFollow()
    {
        IPAddress[] addresses = [.. new[] { "10.0.0.3", "10.0.0.1", "::1", "10.0.0.2" }.Select(IPAddress.Parse)];

        Assert.Equal("10.0.0.2 10.0.0.3 10.0.0.1 ::1", string.Join(' ', HostDialer.Order(addresses, machine: 1)));
    }

    [Fact]
    public async Task EveryAddressRefuses_TheErrorSaysSo()
    {
        using var closed = new Socket(SocketType.Stream, ProtocolType.Tcp);
        closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        var point = new IPEndPoint(IPAddress.Loopback, ((IPEndPoint)closed.LocalEndPoint!).Port);

        SocketException e = await Assert.ThrowsAsync<SocketException>(
            () => HostDialer.ConnectAsync([point, point], Token));

        Assert.Equal(SocketError.ConnectionRefused, e.SocketErrorCode);
    }
}
