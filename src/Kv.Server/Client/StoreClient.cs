using Kv.Client;
using Kv.Client.Core;
using Kv.Protocol.V1;
using Kv.Server.Options;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Client;

/// <summary>
/// The store's own client: ends transactions that were left, and does those of callers who have no client library. It
/// is made when it is needed first.
/// </summary>
internal sealed class StoreClient(ServerOptions options, ILoggerFactory loggers, Func<string>? token = null)
    : IAsyncDisposable
{
    private readonly Lazy<KvClient> _client =
        new(() => new KvClient(OptionsOf(options, token) with { LoggerFactory = loggers }));

    /// <summary>How this store calls its own cluster.</summary>
    public static KvClientOptions OptionsOf(ServerOptions options, Func<string>? token) => new()
    {
        Seeds = [options.ClientAddress],
        TokenSource = token,
        Limits = options.Store.Limits,
        Tls = options.Tls is null ? null : new KvTlsOptions
        {
            CaFile = options.TlsAuthorities,
            CertificateFile = options.TlsCertificate,
            KeyFile = options.TlsKey,
        },
    };

    /// <summary>Only takes note.</summary>
    public void End(KeyHeld held) => _client.Value.EndTransaction(held);

    public ValueTask CommitAsync(CommitOperation commit, CancellationToken cancellationToken) =>
        _client.Value.RunAsync(commit, cancellationToken);

    public IAsyncEnumerable<KvChanges> WatchAsync(
        KvRange range, KvWatchOptions wanted, CancellationToken cancellationToken) =>
        _client.Value.WatchAsync(range, wanted, cancellationToken);

    public ValueTask DisposeAsync() => _client.IsValueCreated ? _client.Value.DisposeAsync() : ValueTask.CompletedTask;
}
