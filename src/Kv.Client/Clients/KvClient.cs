using Kv.Base;
using Kv.Client.Core;
using Kv.Client.Hosting;
using Kv.Protocol.Commands;

namespace Kv.Client;

/// <summary>
/// A client of one cluster. It routes each request to the leader of its key's region, keeps one stream to each store,
/// and retries until <see cref="KvClientOptions.OperationTimeout"/>. A write takes effect at most once, however often
/// it is retried. This type is thread-safe: create one per process. Arguments are copied before a method returns its
/// task.
/// </summary>
public sealed partial class KvClient : IKvClient, IAsyncDisposable, IDisposable
{
    private readonly ClientPump _pump;
    private readonly PumpHost _host;
    private readonly IAsyncDisposable _transport;
    private readonly bool _cancelsAsCanceled;
    private readonly Lock _closingLock = new();

#pragma warning disable CA2213 // It has no timer, and locks may ask for its token at any time.
    private readonly CancellationTokenSource _closed = new();
#pragma warning restore CA2213
    private volatile Task? _closing;

    /// <summary>Creates a client, which connects with its first operation.</summary>
    /// <param name="options">The seeds and other options.</param>
    /// <exception cref="ArgumentException">An option is invalid.</exception>
    /// <exception cref="KvInvalidRequestException">A seed is not an address.</exception>
    public KvClient(KvClientOptions options)
        : this(options, GrpcClientTransport.Open)
    {
    }

    /// <summary>Creates a client with the default options, which connects with its first operation.</summary>
    /// <param name="seeds">The client addresses (host:port) of one or more stores, separated by commas.</param>
    /// <exception cref="KvInvalidRequestException">A seed is not an address.</exception>
    public KvClient(string seeds)
        : this(new KvClientOptions { Seeds = [seeds] })
    {
    }

    private KvClient(KvClientOptions options, Func<KvClientOptions, IClientTransportSink, OwnedTransport> open)
    {
        Options = options = OptionChecks.Check(options);
        _cancelsAsCanceled = options.CancelsAsCanceled;
        Span<byte> seed = stackalloc byte[ClientSeed.Bytes];
        ClientSeed.Fill(seed);
        var session = SessionId.Read(seed);
        var random = new DeterministicRandom(BitConverter.ToUInt64(seed[SessionId.Bytes..]));
        _pump = new ClientPump(options, random, session);
        OwnedTransport transport = open(options, _pump);
        _transport = transport.Owner;
        _pump.SetTransport(transport.Transport);
        ReleasedFakes.Adapt(_pump, transport.Owner);
        _host = new PumpHost(_pump, options.Clock, OnFault);
    }

    /// <summary>
    /// Gets a copy of the client's options, with each seed as host:port. Changing the copy has no effect.
    /// </summary>
    public KvClientOptions Options { get; }

    /// <summary>Gets the number of operations in progress or waiting.</summary>
    public int OutstandingCount => _pump.OutstandingCount;

    /// <summary>
    /// Connects to a cluster, trying the seeds in turn. With <see cref="KvClientOptions.ConnectLazily"/> it returns at
    /// once.
    /// </summary>
    /// <param name="options">The seeds and other options.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The client.</returns>
    /// <exception cref="ArgumentException">An option is invalid.</exception>
    /// <exception cref="KvInvalidRequestException">A seed is not an address.</exception>
    /// <exception cref="KvUnavailableException">No seed responded within the timeout.</exception>
    public static async Task<KvClient> ConnectAsync(
        KvClientOptions options, CancellationToken cancellationToken = default)
    {
        var client = new KvClient(options, GrpcClientTransport.Open);
        if (client.Options.ConnectLazily)
        {
            return client;
        }

        var lookup = new RoutesOperation { AcceptsStoreRoutes = true };
        try
        {
            await client.RunAsync(lookup, cancellationToken).ConfigureAwait(false);
            return client;
        }
        catch (KvTimeoutException e)
        {
            await client.DisposeAsync().ConfigureAwait(false);
            throw lookup.IsPlacementMissing
                ? KvUnavailableException.NoPlacement(e.Message, e)
                : KvUnavailableException.NoStore(client._pump.AskedSeeds, e);
        }
        catch
        {
            await client.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Connects to a cluster with the default options.</summary>
    /// <param name="seeds">The client addresses (host:port) of one or more stores, separated by commas.</param>
    /// <returns>The client.</returns>
    /// <exception cref="KvInvalidRequestException">A seed is not an address.</exception>
    /// <exception cref="KvUnavailableException">No seed responded within the timeout.</exception>
    public static Task<KvClient> ConnectAsync(params string[] seeds) =>
        ConnectAsync(new KvClientOptions { Seeds = seeds });

    /// <summary>Connects to a cluster with the default options.</summary>
    /// <param name="seeds">The client addresses (host:port) of one or more stores, separated by commas.</param>
    /// <param name="cancellationToken">Cancels the operation.</param>
    /// <returns>The client.</returns>
    /// <exception cref="KvInvalidRequestException">A seed is not an address.</exception>
    /// <exception cref="KvUnavailableException">No seed responded within the timeout.</exception>
    public static Task<KvClient> ConnectAsync(string seeds, CancellationToken cancellationToken) =>
        ConnectAsync(new KvClientOptions { Seeds = [seeds] }, cancellationToken);

    /// <inheritdoc/>
    public async ValueTask<byte[]?> GetAsync(
        ReadOnlyMemory<byte> key, GetOptions? options = null, CancellationToken cancellationToken = default)
    {
        var get = new GetOperation(key.Span, options);
        await RunAsync(get, cancellationToken).ConfigureAwait(false);
        return get.Found ? get.Value.ToArray() : null;
    }

    /// <inheritdoc/>
    public async ValueTask<ValueWithRevision?> GetWithRevisionAsync(
        ReadOnlyMemory<byte> key, GetOptions? options = null, CancellationToken cancellationToken = default)
    {
        var get = new GetOperation(key.Span, options);
        await RunAsync(get, cancellationToken).ConfigureAwait(false);
        return get.Found
            ? new ValueWithRevision(get.Value.ToArray(), get.Revision) { TimeToLive = get.TimeToLive }
            : null;
    }

    /// <inheritdoc/>
    public async ValueTask<bool> ExistsAsync(
        ReadOnlyMemory<byte> key, GetOptions? options = null, CancellationToken cancellationToken = default)
    {
        var get = new GetOperation(key.Span, options) { ExistsOnly = true };
        await RunAsync(get, cancellationToken).ConfigureAwait(false);
        return get.Found;
    }

    /// <inheritdoc/>
    public async ValueTask<IReadOnlyList<ValueWithRevision?>> MultiGetAsync(
        IReadOnlyList<ReadOnlyMemory<byte>> keys,
        GetOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(keys);
        var get = new MultiGetOperation(keys, options);
        await RunAsync(get, cancellationToken).ConfigureAwait(false);
        return get.Values;
    }

    /// <inheritdoc/>
    public async ValueTask<WriteReceipt> PutAsync(
        ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, CancellationToken cancellationToken = default)
    {
        var write = WriteOperation.Put(key.Span, value.Span);
        await RunAsync(write, cancellationToken).ConfigureAwait(false);
        return new WriteReceipt(write.Revision, write.RegionId);
    }

    /// <inheritdoc/>
    public async ValueTask<WriteReceipt> DeleteAsync(
        ReadOnlyMemory<byte> key, CancellationToken cancellationToken = default)
    {
        var write = WriteOperation.Delete(key.Span);
        await RunAsync(write, cancellationToken).ConfigureAwait(false);
        return new WriteReceipt(write.Revision, write.RegionId);
    }

    /// <inheritdoc/>
    public async ValueTask<BatchResult> BatchAsync(WriteBatch batch, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(batch);
        var write = WriteOperation.Batch(batch);
        await RunAsync(write, cancellationToken).ConfigureAwait(false);
        return write.ToResult();
    }

    /// <summary>
    /// Closes the client. Sent writes in progress throw <see cref="KvUndeterminedException"/>, and other operations
    /// <see cref="KvUnavailableException"/>.
    /// </summary>
    public ValueTask DisposeAsync() => new(CloseOnceAsync());

    /// <summary>Closes the client without waiting for its streams to end. Operations in progress fail.</summary>
    public void Dispose() => _ = CloseOnceAsync();

    /// <summary>Is canceled when the client is closed. Its callbacks run under a lock, so they must be short.</summary>
    internal CancellationToken Closed => _closed.Token;

    /// <summary>Makes a client over another transport.</summary>
    internal static KvClient Create(
        KvClientOptions options, Func<KvClientOptions, IClientTransportSink, OwnedTransport> open) =>
        new(options, open);

    private Task CloseOnceAsync()
    {
        lock (_closingLock)
        {
            if (_closing is null)
            {
                _closing = CloseAsync();
                TellClosed();
            }

            return _closing;
        }
    }

    /// <summary>On this thread, so that the simulator can run it.</summary>
    private void TellClosed() => _closed.Cancel();

    private async Task CloseAsync()
    {
        await TransactionRuns.SettleAsync(_pump).ConfigureAwait(false);
        _pump.Close(KvUnavailableException.Closed());
        await _host.DisposeAsync().ConfigureAwait(false);

        // A caller that has found the client open may submit its operation after the last turn.
        _pump.Abort(Fault ?? KvUnavailableException.Closed());
        await _transport.DisposeAsync().ConfigureAwait(false);
    }

    private void OnFault(Exception fault) => _pump.Abort(
        Fault = new KvException($"the client stopped on an internal error: {fault.Message}", fault));

    /// <summary>A transport and what to dispose to end it.</summary>
    internal readonly record struct OwnedTransport(IClientTransport Transport, IAsyncDisposable Owner);
}
