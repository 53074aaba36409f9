using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Client;

// Transactions: see TransactionRuns.
public sealed partial class KvClient
{
    /// <inheritdoc/>
    public Task<T> TransactAsync<T>(
        Func<KvTransaction, Task<T>> work, CancellationToken cancellationToken = default) =>
        new TransactionRuns(this, cancellationToken).RunAsync(work);

    /// <summary>Ends a transaction that lets others wait for too long. Nobody waits for that.</summary>
    internal void EndTransaction(KeyHeld held) => _pump.EndTransaction(held);
}
