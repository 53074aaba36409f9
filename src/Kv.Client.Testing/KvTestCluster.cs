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
/// A real cluster inside the test's process: the stores and ports of kvserver on loopback, with all data in memory. It
/// starts in a few hundred milliseconds, and several can run at once. Use it to test store failures or other processes;
/// otherwise <see cref="KvFake"/> is lighter.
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

    /// <summary>Gets the client of this cluster.</summary>
    public KvClient Client { get; }

    /// <summary>Gets the client address (host:port) of each store, in store order.</summary>
    public IReadOnlyList<string> Addresses => [.. _options.Select(static options => options.ClientAddress)];

    /// <summary>Gets the client addresses of all stores as one comma-separated string.</summary>
    public string Seeds => string.Join(',', Addresses);

    /// <summary>Starts the stores and bootstraps a cluster.</summary>
    /// <param name="storeCount">The number of stores, which must be odd.</param>
    /// <param name="loggers">Receives the stores' log; null = no log.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The running cluster.</returns>
    public static async Task<KvTestCluster> StartAsync(
        int storeCount = 3, ILoggerFactory? loggers = null, CancellationToken cancellationToken = default)
    {
        if (storeCount < 1 || storeCount % 2 == 0)
        {
            throw new ArgumentOutOfRangeException(
                nameof(storeCount), storeCount, "must be odd, so that a majority exists");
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
    /// Stops a store permanently and discards its data, as if its machine were lost. The other stores elect new leaders
    /// while a majority is left.
    /// </summary>
    /// <param name="store">The index of the store, from 0.</param>
    public async Task StopAsync(int store) => await _stores[store].DisposeAsync();

    /// <summary>
    /// Pauses a store until <see cref="Resume"/>, like a suspended process. The store handles the requests of that time
    /// after it resumes.
    /// </summary>
    /// <param name="store">The index of the store, from 0.</param>
    public void Pause(int store) => _stores[store].Pause();

    /// <summary>Resumes a paused store.</summary>
    /// <param name="store">The index of the store, from 0.</param>
    public void Resume(int store) => _stores[store].Resume();

    /// <summary>Disconnects a running store from clients and other stores, until <see cref="Reconnect"/>.</summary>
    /// <param name="store">The index of the store, from 0.</param>
    public void CutOff(int store) => _stores[store].CutOff();

    /// <summary>Reconnects a store that <see cref="CutOff"/> disconnected.</summary>
    /// <param name="store">The index of the store, from 0.</param>
    public void Reconnect(int store) => _stores[store].Reconnect();

    /// <summary>Closes the client and stops all stores.</summary>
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
            throw new InvalidOperationException("a store exited while the cluster was starting; see its log");
        }
    }
}
