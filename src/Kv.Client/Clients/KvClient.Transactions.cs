using Kv.Client.Core;

namespace Kv.Client;

// Transactions: see TransactionRuns.
public sealed partial class KvClient
{
    /// <inheritdoc/>
    public Task<T> TransactAsync<T>(
        Func<KvTransaction, Task<T>> work, CancellationToken cancellationToken = default) =>
        new TransactionRuns(this, cancellationToken).RunAsync(work);
}
