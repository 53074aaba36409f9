using System.Net;
using System.Net.Sockets;

namespace Kv.Cluster.Tests.Conformance;

/// <summary>
/// One store with its default settings, which clients reach only through a line that a test disturbs.
/// </summary>
internal sealed class Line : IAsyncDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _closed = new();
    private long _carriedBytes;
    private long _bytesPerCut = long.MaxValue;
    private int _lossCount;
    private int _cutCount;

    private Line() => _listener.Start();

    public TestCluster Cluster { get; } = TestCluster.Prepare(stores: 1);

    public string[] Seeds => [$"{_listener.LocalEndpoint}"];

    /// <summary>Each connection ends at its next bytes.</summary>
    public bool IsCut { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>Before each piece of up to 16 KiB.</summary>
    public int PauseMs { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    public long CarriedBytes => Volatile.Read(ref _carriedBytes);

    public static async Task<Line> StartAsync()
    {
        var line = new Line();
        line.Cluster.Stores[0].Variables["KV_ADVERTISE_CLIENT"] = line.Seeds[0];
        _ = line.AcceptAsync();
        await line.Cluster.FoundAsync(regions: 4);
        return line;
    }

    /// <summary>The next request arrives, and its response ends the connection instead.</summary>
    public void LoseNextResponse() => Volatile.Write(ref _lossCount, 1);

    public bool HasLostResponse => Volatile.Read(ref _lossCount) == 0;

    /// <summary>Each connection ends once it has carried so many bytes in one direction.</summary>
    public void CutAfterEach(long bytes) => Volatile.Write(ref _bytesPerCut, bytes);

    public int CutCount => Volatile.Read(ref _cutCount);

    public async ValueTask DisposeAsync()
    {
        await _closed.CancelAsync();
        _listener.Dispose();
        await Cluster.DisposeAsync();
    }

    private async Task AcceptAsync()
    {
        while (true)
        {
            _ = ServeAsync(await _listener.AcceptTcpClientAsync(_closed.Token));
        }
    }

    private async Task ServeAsync(TcpClient caller)
    {
        using (caller)
        {
            using var store = new TcpClient { NoDelay = true };
            caller.NoDelay = true;
            await store.ConnectAsync(IPEndPoint.Parse(Cluster.Seeds[0]), _closed.Token);
            bool isDoomed = false;
            await Task.WhenAny(
                CarryAsync(caller, store, () =>
                {
                    isDoomed |= Interlocked.Exchange(ref _lossCount, 0) == 1;
                    return true;
                }),
                CarryAsync(store, caller, () => !Volatile.Read(ref isDoomed)));
        }
    }

    private async Task CarryAsync(TcpClient from, TcpClient to, Func<bool> passes)
    {
        byte[] piece = new byte[16 << 10];
        long bytes = 0;
        while (await from.GetStream().ReadAsync(piece, _closed.Token) is > 0 and var count && !IsCut && passes())
        {
            if ((bytes += count) > Volatile.Read(ref _bytesPerCut))
            {
                Interlocked.Increment(ref _cutCount);
                return;
            }

            await Task.Delay(PauseMs, _closed.Token);
            Interlocked.Add(ref _carriedBytes, count);
            await to.GetStream().WriteAsync(piece.AsMemory(0, count), _closed.Token);
        }
    }
}
