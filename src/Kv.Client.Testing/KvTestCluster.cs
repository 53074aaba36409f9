using System.Net;
using System.Net.Sockets;
using Kv.Client.Admin;
using Kv.Protocol.V1;
using Kv.Server.Hosting;
using Kv.Server.Options;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Client.Testing;

/// <summary>
/// A real cluster inside the test's process: the stores, raft groups and ports of kvserver on loopback, with all data
/// in memory. It takes some hundred milliseconds to start, and any number run side by side. For tests of what happens
/// when stores are lost, and of programs in other processes; <see cref="KvFake"/> is lighter where one client is
/// enough.
/// </summary>
public sealed class KvTestCluster : IAsyncDisposable
{
    // Between the choice of a free port and its use another process may take it. And another cluster may still call
    // the port for a store that it has lost: that ends the new one.
    private const int StartsMax = 5;

    private static readonly TimeSpan FoundingTimeout = TimeSpan.FromSeconds(30);

    private readonly List<ServerOptions> _options;
    private readonly List<EmbeddedStore> _stores;

    private KvTestCluster(List<ServerOptions> options, List<EmbeddedStore> stores)
    {
        _options = options;
        _stores = stores;
        Client = new KvClient(new KvClientOptions
        {
            Seeds = Addresses,

            // A message lost while the first leaders are elected costs no more than this.
            AttemptTimeout = TimeSpan.FromMilliseconds(250),
            OperationTimeout = TimeSpan.FromSeconds(30),
            CancelsAsCanceled = true,
        });
    }

    /// <summary>A client of the cluster; the same for all of the test.</summary>
    public KvClient Client { get; }

    /// <summary>host:port of each store for clients, in the order of the stores.</summary>
    public IReadOnlyList<string> Addresses => [.. _options.Select(static options => options.ClientAddress)];

    /// <summary>The same in one text, as programs take it.</summary>
    public string Seeds => string.Join(',', Addresses);

    /// <summary>
    /// Starts <paramref name="storeCount"/> stores, an odd number, and founds a cluster of them. Their log goes to
    /// <paramref name="loggers"/>.
    /// </summary>
    public static async Task<KvTestCluster> StartAsync(
        int storeCount = 3, ILoggerFactory? loggers = null, CancellationToken cancellationToken = default)
    {
        if (storeCount < 1 || storeCount % 2 == 0)
        {
            throw new ArgumentOutOfRangeException(
                nameof(storeCount), storeCount, "must be odd, so that one half is larger than the other");
        }

        for (int start = 1; ; start++)
        {
            List<ServerOptions> options = [.. Enumerable.Range(0, storeCount).Select(static _ => NewOptions())];
            List<EmbeddedStore> stores =
                [.. options.Select(one => EmbeddedStore.Start(one, loggers ?? NullLoggerFactory.Instance))];
            var cluster = new KvTestCluster(options, stores);
            try
            {
                await cluster.FoundAsync(cancellationToken);
                return cluster;
            }
            catch (Exception) when (start < StartsMax && stores.Exists(static store => store.Ended.IsCompleted))
            {
                await cluster.DisposeAsync();
            }
            catch
            {
                await cluster.DisposeAsync();
                throw;
            }
        }
    }

    /// <summary>
    /// Ends a store, numbered from 0, for good: what it held is gone, as with a lost machine. The others elect new
    /// leaders while more than half of them are left.
    /// </summary>
    public async Task StopAsync(int store) => await _stores[store].DisposeAsync();

    /// <summary>
    /// Stops a store, numbered from 0, where it is, until <see cref="Resume"/>: it answers nobody, as a process does
    /// that the system does not let run. What it was asked meanwhile it then does late, or finds done by others.
    /// </summary>
    public void Pause(int store) => _stores[store].Pause();

    /// <summary>Lets a paused store go on.</summary>
    public void Resume(int store) => _stores[store].Resume();

    /// <summary>
    /// Takes the network of a store away until <see cref="Reconnect"/>: it runs, and neither clients nor other stores
    /// reach it.
    /// </summary>
    public void CutOff(int store) => _stores[store].CutOff();

    /// <summary>Gives a store its network back.</summary>
    public void Reconnect(int store) => _stores[store].Reconnect();

    /// <summary>Ends the client and all stores.</summary>
    public async ValueTask DisposeAsync()
    {
        await Client.DisposeAsync();
        await Task.WhenAll(_stores.Select(static store => store.DisposeAsync().AsTask()));
    }

    private static ServerOptions NewOptions()
    {
        IPEndPoint[] ports = FreePorts(3);
        var options = new ServerOptions
        {
            ListenClient = ports[0],
            ListenPeer = ports[1],
            ListenHttp = ports[2],
            Engine = EngineKind.Memory,

            // Each takes its memory at once.
            LogSegmentBytes = 4 * 1024 * 1024,
            WaitForInit = true,
            DrainTimeoutMs = 0,
        };

        // Ticks and lease are a quarter of the usual: no network lies between the stores. With a tenth, ten clusters
        // fill a slow machine with ticks and heartbeats, and elections time out before their votes arrive.
        return options with
        {
            Store = options.Store with
            {
                TickMs = 25,
                ElectionTicks = 10,
                HeartbeatTicks = 2,
                LeaseMs = 200,
                LeaseDriftMs = 25,
                StoreHeartbeatMs = 125,
                StoreSilenceMs = 750,
            },
        };
    }

    private static IPEndPoint[] FreePorts(int count)
    {
        TcpListener[] listeners = [.. Enumerable.Range(0, count).Select(_ => new TcpListener(IPAddress.Loopback, 0))];
        Array.ForEach(listeners, static listener => listener.Start());
        IPEndPoint[] ports = [.. listeners.Select(static listener => (IPEndPoint)listener.LocalEndpoint)];
        Array.ForEach(listeners, static listener => listener.Stop());
        return ports;
    }

    private async Task FoundAsync(CancellationToken cancellationToken)
    {
        await using var admin = new KvAdmin(Addresses, FoundingTimeout);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var request = new InitRequest();
        request.Founders.AddRange(_options.Select(static options => options.PeerAddress));

        // Whom a founder cannot reach at once, it tries again only a while later.
        await WhileAllRunAsync(Task.WhenAll(_stores.Select(static store => store.Listening)), cancellationToken);
        Task founded = admin.InitAsync(request, ended.Token).AsTask();
        try
        {
            await WhileAllRunAsync(founded, cancellationToken);
        }
        finally
        {
            await ended.CancelAsync();
            await founded.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await WhileAllRunAsync(Task.WhenAll(_stores.Select(static store => store.Serving)), cancellationToken);
    }

    /// <summary>Waits for a step of the start, and throws when a store ends first.</summary>
    private async Task WhileAllRunAsync(Task step, CancellationToken cancellationToken)
    {
        Task first = await Task.WhenAny(_stores.Select(static store => store.Ended).Append(step))
            .WaitAsync(cancellationToken);
        await first;
        if (first != step)
        {
            throw new InvalidOperationException("a store ended while the cluster was starting; its log says why");
        }
    }
}
