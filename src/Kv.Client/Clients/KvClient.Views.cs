using Kv.Client.Core;

namespace Kv.Client;

// Views: many regions at one moment.
public sealed partial class KvClient
{
    /// <inheritdoc/>
    public Task<KvView> OpenViewAsync(
        KvRange range, KvViewOptions? options = null, CancellationToken cancellationToken = default) =>
        ViewOpener.OpenAsync(this, range, options ?? KvViewOptions.Default, cancellationToken);
}
