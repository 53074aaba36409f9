using System.Text;
using Kv.Client.Core;
using Kv.Client.Hosting;
using Kv.Protocol.V1;

namespace Kv.Client;

/// <summary>
/// A client of one cluster, or of the primary among several sites. It routes each request to the leader of its key's
/// region, keeps one stream to each store, and retries until <see cref="KvClientOptions.OperationTimeout"/>. A write
/// takes effect at most once, however often it is retried. This type is thread-safe: create one per process. Arguments
/// are copied before a method returns its task.
/// </summary>
public sealed partial class KvClient : IKvClient, IAsyncDisposable, IDisposable
{
    private readonly ClientPumps _pumps;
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
        : this(options, GrpcClientTransport.Open, isOnNetwork: true)
    {
    }

    /// <summary>Creates a client with the default options, which connects with its first operation.</summary>
    /// <param name="seeds">The client addresses (host:port) of one or more stores, separated by commas.</param>
    /// <exception cref="KvInvalidRequestException">A seed is not an address.</exception>
    public KvClient(string seeds)
        : this(new KvClientOptions { Seeds = [seeds] })
    {
    }

    private KvClient(
        KvClientOptions options, Func<KvClientOptions, IClientTransportSink, OwnedTransport> open, bool isOnNetwork)
    {
        Options = options = OptionChecks.Check(options);
        _cancelsAsCanceled = options.CancelsAsCanceled;
        _pumps = new ClientPumps(options, open, isOnNetwork);
    }

    /// <summary>
    /// Gets a copy of the client's options, with each seed as host:port. Changing the copy has no effect.
    /// </summary>
    public KvClientOptions Options { get; }

    /// <summary>Gets the number of operations in progress or waiting.</summary>
    public int OutstandingCount => Pump.OutstandingCount;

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
        var client = new KvClient(options);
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
                : KvUnavailableException.NoStore(client.Pump.AskedSeeds, e);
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
    public ValueTask<byte[]?> GetAsync(
        KvBytes key, GetOptions? options = null, CancellationToken cancellationToken = default) =>
        ReadAsync(
            new GetOperation(key.NotNull().Span, options),
            static get => get.Found ? get.Value.ToArray() : null,
            cancellationToken);

    /// <inheritdoc/>
    public ValueTask<string?> GetTextAsync(
        KvBytes key, GetOptions? options = null, CancellationToken cancellationToken = default) =>
        ReadAsync(
            new GetOperation(key.NotNull().Span, options),
            static get => get.Found ? Encoding.UTF8.GetString(get.Value.Span) : null,
            cancellationToken);

    /// <inheritdoc/>
    public ValueTask<ValueWithRevision?> GetWithRevisionAsync(
        KvBytes key, GetOptions? options = null, CancellationToken cancellationToken = default) =>
        ReadAsync<ValueWithRevision?>(
            new GetOperation(key.NotNull().Span, options),
            static get => get.Found
                ? new ValueWithRevision(get.Value.ToArray(), get.Revision) { TimeToLive = get.TimeToLive }
                : null,
            cancellationToken);

    /// <inheritdoc/>
    public ValueTask<bool> ExistsAsync(
        KvBytes key, GetOptions? options = null, CancellationToken cancellationToken = default) =>
        ReadAsync(
            new GetOperation(key.NotNull().Span, options) { ExistsOnly = true },
            static get => get.Found,
            cancellationToken);

    /// <inheritdoc/>
    public async ValueTask<IReadOnlyList<ValueWithRevision?>> MultiGetAsync(
        IReadOnlyList<KvBytes> keys, GetOptions? options = null, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(keys);
        var get = new MultiGetOperation(keys, options);
        await RunAsync(get, cancellationToken).ConfigureAwait(false);
        return get.Values;
    }

    /// <inheritdoc/>
    public ValueTask<WriteReceipt> PutAsync(
        KvBytes key, KvBytes value, PutOptions? options = null, CancellationToken cancellationToken = default)
    {
        Mutation put = NewMutation(MutationKind.Put, key, value);
        TimeToLive.Set(put, options ?? PutOptions.Default);
        return WriteAsync(put, cancellationToken);
    }

    /// <inheritdoc/>
    public ValueTask<WriteReceipt> DeleteAsync(KvBytes key, CancellationToken cancellationToken = default) =>
        WriteAsync(NewMutation(MutationKind.Delete, key), cancellationToken);

    /// <inheritdoc/>
    public async ValueTask<BatchResult> BatchAsync(WriteBatch batch, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(batch);
        var write = WriteOperation.Batch(batch);
        await RunAsync(write, cancellationToken).ConfigureAwait(false);
        return write.NeedsTransaction
            ? await ConditionalBatch.CommitAsync(this, write.Mutations, cancellationToken).ConfigureAwait(false)
            : write.ToResult();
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
        new(options, open, isOnNetwork: false);

    private static Mutation NewMutation(MutationKind kind, KvBytes key) =>
        new() { Kind = kind, Key = key.ToByteString() };

    private static Mutation NewMutation(MutationKind kind, KvBytes key, KvBytes value) =>
        new() { Kind = kind, Key = key.ToByteString(), Value = value.ToByteString() };

    private async ValueTask<T> ReadAsync<T>(
        GetOperation get, Func<GetOperation, T> resultOf, CancellationToken cancellationToken)
    {
        await RunAsync(get, cancellationToken).ConfigureAwait(false);
        return resultOf(get);
    }

    private async ValueTask<WriteReceipt> WriteAsync(Mutation mutation, CancellationToken cancellationToken)
    {
        var write = WriteOperation.Of(mutation);
        await RunAsync(write, cancellationToken).ConfigureAwait(false);
        return new WriteReceipt(write.Revision, write.RegionId);
    }

    private Task CloseOnceAsync()
    {
        lock (_closingLock)
        {
            if (_closing is null)
            {
                _closing = _pumps.CloseAsync();
                TellClosed();
            }

            return _closing;
        }
    }

    /// <summary>On this thread, so that the simulator can run it.</summary>
    private void TellClosed() => _closed.Cancel();

    /// <summary>A transport and what to dispose to end it.</summary>
    internal readonly record struct OwnedTransport(IClientTransport Transport, IAsyncDisposable Owner);
}
