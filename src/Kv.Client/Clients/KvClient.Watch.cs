using Kv.Client.Core;
using Kv.Protocol.Watching;

namespace Kv.Client;

public sealed partial class KvClient
{
    /// <inheritdoc/>
    public IAsyncEnumerable<KvChanges> WatchAsync(
        KvRange range, KvWatchOptions? options = null, CancellationToken cancellationToken = default) =>
        WatchReader.ReadAsync(
            this,
            watch => (_closing is null ? Pump : throw KvUnavailableException.Closed()).Submit(watch),
            KeyInterval.Of(range.Start.Span, range.End.Span),
            options ?? new KvWatchOptions(),
            cancellationToken);
}
