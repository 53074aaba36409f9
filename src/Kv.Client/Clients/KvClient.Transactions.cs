using Kv.Client.Core;

namespace Kv.Client;

// Transactions: see TransactionRuns. The internal methods are for a store, which ends abandoned transactions.
public sealed partial class KvClient
{
    internal void EndTransaction(Protocol.V1.KeyHeld held) => Pump.EndTransaction(held);
    internal string? DescribeWait(Protocol.V1.KeyHeld held) => Pump.Abandoned.DescribeWait(held);

    /// <inheritdoc/>
    public Task<T> TransactAsync<T>(
        Func<KvTransaction, Task<T>> work, CancellationToken cancellationToken = default) =>
        new TransactionRuns(this, cancellationToken).RunAsync(work);
}
