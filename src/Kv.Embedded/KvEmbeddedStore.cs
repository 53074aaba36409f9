using Kv.Client;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Embedded;

/// <summary>
/// A durable store in a directory, for a program without a host. It runs as a child process on free loopback ports, and
/// ends when it is disposed or the program ends.
/// </summary>
public sealed class KvEmbeddedStore : IAsyncDisposable
{
    private KvEmbeddedStore(StoreSupervisor supervisor, KvClient client, string address)
    {
        Supervisor = supervisor;
        Client = client;
        Address = address;
    }

    /// <summary>Gets the client of this store.</summary>
    public KvClient Client { get; }

    /// <summary>Gets the store's client address (host:port), for kvctl and other clients on this machine.</summary>
    public string Address { get; }

    internal StoreSupervisor Supervisor { get; }

    /// <summary>Opens the store in a directory, or creates one if the directory is empty or does not exist.</summary>
    /// <param name="directory">The data directory. If another store uses it, the call waits for up to 30 s.</param>
    /// <param name="loggers">Receives the log of the store and its client; null = no log.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <returns>The running store.</returns>
    /// <exception cref="InvalidOperationException">The store cannot use the directory or this platform.</exception>
    public static Task<KvEmbeddedStore> OpenAsync(
        string directory, ILoggerFactory? loggers = null, CancellationToken cancellationToken = default) =>
        OpenAsync(directory, Platform.Current, loggers ?? NullLoggerFactory.Instance, cancellationToken);

    /// <summary>Closes the client, and waits until the store has stopped.</summary>
    public async ValueTask DisposeAsync()
    {
        await Client.DisposeAsync().ConfigureAwait(false);
        await Supervisor.DisposeAsync().ConfigureAwait(false);
    }

    internal static async Task<KvEmbeddedStore> OpenAsync(
        string directory, Platform platform, ILoggerFactory loggers, CancellationToken cancellationToken)
    {
        ArgumentException.ThrowIfNullOrEmpty(directory);
        var plan = InstancePlan.Private(directory, Environment.CurrentDirectory);
        var supervisor = new StoreSupervisor(plan, platform, loggers, TimeProvider.System);
        try
        {
            await supervisor.Started.WaitAsync(cancellationToken).ConfigureAwait(false);
            var client = new KvClient(new KvClientOptions { Seeds = plan.Seeds, LoggerFactory = loggers });
            return new KvEmbeddedStore(supervisor, client, plan.Seeds[0]);
        }
        catch
        {
            await supervisor.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }
}
