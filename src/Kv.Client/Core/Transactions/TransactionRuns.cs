using Kv.Base;

namespace Kv.Client.Core;

/// <summary>
/// Runs the function of a transaction and commits what it has read and written, again and again while others are
/// faster.
/// </summary>
internal static class TransactionRuns
{
    private const int RestMsMax = 50;
    private const int SettleMsMax = 500;
    private const int SettleLookMs = 5;

    /// <summary>
    /// Before a client closes: others would wait a second for what its last transactions still hold.
    /// </summary>
    public static async ValueTask SettleAsync(ClientPump pump, TimeProvider clock)
    {
        for (int ms = 0; ms < SettleMsMax && pump.Abandoned.SettlingCount > 0; ms += SettleLookMs)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(SettleLookMs), clock).ConfigureAwait(false);
        }
    }

    public static async Task<T> RunAsync<T>(
        IKvClient client,
        Func<KvTransaction, Task<T>> work,
        Func<ClientOperation, CancellationToken, ValueTask> commitAsync,
        KvClientOptions options,
        CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(work);
        var begun = Instant.Now(options.Clock);
        long budgetMs = (long)options.OperationTimeout.TotalMilliseconds;
        for (int run = 1; ; run++)
        {
            var transaction = new KvTransaction(client, cancellationToken);
            T result = await work(transaction).ConfigureAwait(false);
            TransactionDraft draft = transaction.End();
            if (draft.Commit(out bool committed) is { } commit)
            {
                await commitAsync(commit, cancellationToken).ConfigureAwait(false);
                committed = draft.HasCommitted(commit);
                if (!committed && draft.FindLost(commit) is { } name)
                {
                    throw new KvException(
                        $"the lock {name} is not held as the transaction requires; nothing was written");
                }
            }

            if (committed)
            {
                return result;
            }

            if (Instant.Now(options.Clock).MsSince(begun) >= budgetMs)
            {
                throw new KvTimeoutException(
                    $"the transaction ran {run} times in {budgetMs} ms, and each time others had changed what it had "
                    + "read; nothing was written");
            }

            if (run > 1)
            {
                // Whoever has overtaken it was done in that time; a moment apart, both get through.
                int restMs = Math.Min(RestMsMax, 1 << Math.Min(run, 10));
                await Task.Delay(TimeSpan.FromMilliseconds(restMs), options.Clock, cancellationToken)
                    .ConfigureAwait(false);
            }
        }
    }
}
