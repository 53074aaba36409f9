using Kv.Client.Core;
using Kv.Protocol.V1;

namespace Kv.Client;

// Transactions: see TransactionRuns.
public sealed partial class KvClient
{
    /// <summary>
    /// Runs a transaction over any keys: what <paramref name="work"/> reads and writes by the <see
    /// cref="KvTransaction"/> takes effect at one moment or not at all, as if nobody else had been there (strictly
    /// serializable). When others have changed what it has read, it runs again, so it must have no other effect.
    /// Returns the result of the run that took effect. At most 1,000 keys and 4 MiB. What <paramref name="work"/>
    /// throws ends the transaction without effect. Throws <see cref="KvTimeoutException"/> when it was overtaken each
    /// time for as long as an operation may take, and <see cref="KvInvalidRequestException"/> until every store of the
    /// cluster has a program that knows transactions.
    /// </summary>
    public Task<T> TransactAsync<T>(
        Func<KvTransaction, Task<T>> work, CancellationToken cancellationToken = default) =>
        new TransactionRuns(this, cancellationToken).RunAsync(work);

    /// <summary>Ends a transaction that lets others wait for too long. Nobody waits for that.</summary>
    internal void EndTransaction(KeyHeld held) => _pump.EndTransaction(held);
}
