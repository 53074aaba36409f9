using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Net;
using System.Net.Sockets;
using Kv.Rpc.Client;
using Kv.Rpc.Tests.Proto;
using Kv.Server.Ports;
using Kv.Store.Sharing;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Rpc.Tests;

/// <summary>What a port does with more connections than it may have.</summary>
public sealed class ConnectionLimitTests
{
    private const int Max = 5;

    private static GrpcPort Limited(GrpcPort port) => port with
    {
        ConnectionsMax = Max,
        FirstBytesTimeout = TimeSpan.FromMinutes(5),
    };

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Crowd_ClosesWhatIsOverTheLimitAtOnce_InOneLogLine_AndTakesOthersWhenThereIsRoomAgain()
    {
        await using EchoServer server = await EchoServer.StartAsync(Limited);
        Socket[] crowd = await ConnectAsync(server.EndPoint, 200);

        Assert.Equal(200 - Max, await CountClosedAsync(crowd, 200 - Max));
        (_, string text) = Assert.Single(server.Log.Lines, static line => line.Level >= LogLevel.Warning);
        Assert.Contains($"the grpc port is at its limit of {Max} connections", text, StringComparison.Ordinal);

        foreach (Socket socket in crowd)
        {
            socket.Dispose();
        }

        GrpcChannel channel = server.Channel();
        await Wait.UntilAsync(async () =>
        {
            await channel.CallUnaryAsync(EchoMethods.Say, new EchoRequest(), cancellationToken: Token);
            return null;
        });
    }

    [Fact]
    public async Task ConnectionsAndRefusals_AreCountedByPort()
    {
        const string name = "counted";
        var values = new ConcurrentDictionary<string, long>(StringComparer.Ordinal);
        using var listener = new MeterListener();
        listener.InstrumentPublished = static (instrument, listener) =>
        {
            if (instrument.Meter.Name == "Kv.Rpc")
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<long>((instrument, value, tags, _) =>
        {
            if (tags.Length == 1 && tags[0].Key == "port" && tags[0].Value is name)
            {
                values.AddOrUpdate(
                    instrument.Name, value, (_, before) => instrument is Gauge<long> ? value : before + value);
            }
        });
        listener.Start();
        await using EchoServer server = await EchoServer.StartAsync(port => Limited(port) with { Name = name });
        Assert.Equal(0, values["kv.connections.refused"]);

        Socket[] crowd = await ConnectAsync(server.EndPoint, 12);
        await CountClosedAsync(crowd, 12 - Max);

        Assert.Equal((Max, Max, 12 - Max), (
            values["kv.connections.max"], values["kv.connections"], values["kv.connections.refused"]));
        foreach (Socket socket in crowd)
        {
            socket.Dispose();
        }

        await Wait.UntilAsync(() => values["kv.connections"] == 0);
    }

    [Fact]
    public void FullPort_ClosesAnIdleConnection_AndNeverOneWithARequest()
    {
        var limit = new ConnectionLimit(new IPEndPoint(IPAddress.Loopback, 0), "two", max: 2, TimeProvider.System);
        NotedConnection[] all = [new(), new(), new(), new()];

        Take(0)!.Enter(1);
        Take(1);
        Take(2)!.Enter(1);

        Assert.Null(Take(3));
        Assert.Equal([all[1]], all.Where(one => one.IsAborted));

        PortConnection? Take(int i) => limit.TryTake(all[i], NullLogger.Instance)?.Features.Get<PortConnection>();
    }

    [Fact]
    public void FullPort_ClosesAConnectionOfTheUserWhoHasMost()
    {
        var limit = new ConnectionLimit(new IPEndPoint(IPAddress.Loopback, 0), "three", max: 3, TimeProvider.System);
        var pool = new FairPool(Resource.ClientConnections, 3, "connections", TimeProvider.System);
        var flooder = new Tenant("flooder", isUser: true);
        Tenant[] users = [new("other", isUser: true), flooder, flooder, flooder];
        NotedConnection[] all = [new(), new(), new(), new()];

        foreach ((NotedConnection socket, Tenant user) in all.Zip(users))
        {
            PortConnection connection = limit.TryTake(socket, NullLogger.Instance)!.Features.Get<PortConnection>()!;
            connection.Enter(1);
            connection.TakeShare(pool, user);
            connection.Leave(1);
        }

        Assert.Equal([all[1]], all.Where(one => one.IsAborted));
    }

    private static async Task<Socket[]> ConnectAsync(IPEndPoint to, int count)
    {
        var sockets = new Socket[count];
        for (int i = 0; i < count; i++)
        {
            sockets[i] = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            await sockets[i].ConnectAsync(to, Token);
        }

        return sockets;
    }

    /// <summary>Waits until so many were closed by the other side, and a moment longer for one too many.</summary>
    private static async Task<int> CountClosedAsync(Socket[] sockets, int expected)
    {
        int closed = 0;
        Task[] reads = [.. sockets.Select(async socket =>
        {
            try
            {
                await socket.ReceiveAsync(new byte[1], CancellationToken.None);
            }
            catch (SocketException)
            {
                // A reset is an end too.
            }

            Interlocked.Increment(ref closed);
        })];
        await Wait.UntilAsync(() => Volatile.Read(ref closed) >= expected);
        await Task.WhenAny(Task.WhenAll(reads), Task.Delay(200, Token));
        return Volatile.Read(ref closed);
    }

    private sealed class NotedConnection : DefaultConnectionContext
    {
        public bool IsAborted { get; private set; }

        public override void Abort(ConnectionAbortedException abortReason) => IsAborted = true;
    }
}
