using System.Net.Sockets;
using Kv.Rpc;

namespace Kv.Server.Tests;

public sealed class BrokenFrameTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("00000000090A", true)]
    [InlineData("0000000002FFFF", false)]
    [InlineData("007FFFFFFF00", false)]
    public async Task Frame_TruncatedMalformedOrTooLarge_EndsTheStreamWithoutALoggedException(string hex, bool closes)
    {
        await using var server = new RunningServer("unused", TestPorts.Addresses(3), "--engine", "memory");
        await server.PutAsync("k", "v");
        using (var client = new TcpClient())
        {
            await client.ConnectAsync(server.Options.ListenPeer, Token);
            NetworkStream stream = client.GetStream();
            await stream.WriteAsync(Framing.PeerPreface, Token);
            await stream.ReadExactlyAsync(new byte[Framing.PeerPreface.Length], Token);
            await stream.WriteAsync(Convert.FromHexString(hex), Token);
            if (closes)
            {
                // Meanwhile the store begins to wait for the rest.
                await Task.Delay(200, Token);
            }
            else
            {
                byte[] prefix = new byte[Framing.PrefixBytes];
                await stream.ReadExactlyAsync(prefix, Token);
                Assert.Equal(Framing.StatusFlag, prefix[0]);
            }
        }

        Assert.Equal("v", await server.GetAsync("k"));
        await server.StopAsync();
        Assert.DoesNotContain("Exception", server.Said, StringComparison.Ordinal);
    }
}
