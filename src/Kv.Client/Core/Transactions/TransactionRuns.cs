using System.Diagnostics;
using System.Security.Cryptography;
using Google.Protobuf;
using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>
/// Runs the function of one transaction and commits it. The first run is optimistic. After a conflict the transaction
/// queues for the keys of its last run, and runs again while they are reserved for it.
/// </summary>
internal sealed class TransactionRuns(KvClient client, CancellationToken cancellationToken)
{
    private const int SettleMsMax = 500;
    private const int SettleLookMs = 5;
    private const int ReleaseMsMax = 250;

    private readonly Instant _begun = Instant.Now(client.Options.Clock);
    private readonly long _budgetMs = (long)client.Options.OperationTimeout.TotalMilliseconds;

    // Reads of the function may release it from any thread.
    private Reservation? _reservation;

    private long ElapsedMs => Instant.Now(client.Options.Clock).MsSince(_begun);

    /// <summary>Before a client closes: others would wait a second for the keys that it still holds.</summary>
    public static async ValueTask SettleAsync(ClientPump pump)
    {
        // In real time, because a test's clock may stand still.
        for (int ms = 0; ms < SettleMsMax && pump.Abandoned.SettlingCount > 0; ms += SettleLookMs)
        {
            await Task.Delay(TimeSpan.FromMilliseconds(SettleLookMs), TimeProvider.System).ConfigureAwait(false);
        }
    }

    public async Task<T> RunAsync<T>(Func<KvTransaction, Task<T>> work)
    {
        ArgumentNullException.ThrowIfNull(work);
        using Activity? activity = ClientTraces.Source.StartActivity("transaction");
        TransactionDraft? draft = null;
        for (int run = 1; ; run++)
        {
            try
            {
                await ReserveAsync(draft?.KeysToReserve() ?? []).ConfigureAwait(false);
                var state = new TransactionState(ReadAsync);
                T result = await work(new KvTransaction(state, prefix: default)).ConfigureAwait(false);
                draft = state.End();
                if (await CommitAsync(draft, isFirstRun: run == 1).ConfigureAwait(false))
                {
                    return result;
                }
            }
            finally
            {
                await ReleaseAsync().ConfigureAwait(false);
            }

            if (ElapsedMs >= _budgetMs)
            {
                throw new KvTimeoutException(
                    $"the transaction ran {run} times in {_budgetMs} ms, and each run conflicted with other writes; "
                        + "nothing was written");
            }
        }
    }

    private async ValueTask<bool> CommitAsync(TransactionDraft draft, bool isFirstRun)
    {
        ReservedKey[]? reserved = _reservation?.Keys;
        var turn = new CommitTurn(ElapsedMs, _reservation?.Id ?? 0, Yields: isFirstRun && draft.DependsOnReads);
        ClientOperation? commit = draft.Commit(turn, out bool committed);
        if (commit is not null)
        {
            await client.RunAsync(commit, cancellationToken).ConfigureAwait(false);
            committed = draft.HasCommitted(commit);
        }

        if (committed && commit is CommitOperation && reserved?.Except(draft.KeysToReserve()).Any() == false)
        {
            // The commit has used the reservation in every region.
            _reservation = null;
        }

        return committed || draft.FindLostAfter(commit) is not { } name
            ? committed
            : throw new KvLockLostException(
                $"the lock {name} is not held as the transaction requires; nothing was written");
    }

    private async ValueTask<ValueWithRevision?> ReadAsync(ByteString key)
    {
        if (_reservation is { } reservation)
        {
            if (reservation.Values?.GetValueOrDefault(key) is { } read)
            {
                return read.Found ? new ValueWithRevision(read.Value.ToByteArray(), read.Revision) : null;
            }

            if (!reservation.Keys.Any(one => one.Key == key))
            {
                // The holder of this key may be waiting for the reserved ones.
                await ReleaseAsync().ConfigureAwait(false);
            }
        }

        return await client.GetWithRevisionAsync(key.Memory, options: null, cancellationToken).ConfigureAwait(false);
    }

    private async ValueTask ReserveAsync(ReservedKey[] keys)
    {
        if (keys.Length is > 0 and <= CommitOperation.KeysMax)
        {
            ulong id = BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))) | 1;
            var reserve = new ReserveOperation(keys, id, ReservationAction.Reserve)
            {
                WaitedMs = ElapsedMs,
                TimeoutMs = (int)Math.Max(1, _budgetMs - ElapsedMs),
            };
            _reservation = new Reservation(id, keys, Values: null);
            await client.RunAsync(reserve, cancellationToken).ConfigureAwait(false);
            _reservation = new Reservation(id, keys, reserve.Values);
        }
    }

    private async ValueTask ReleaseAsync()
    {
        try
        {
            if (Interlocked.Exchange(ref _reservation, null) is { } held)
            {
                var release = new ReserveOperation(held.Keys, held.Id, ReservationAction.Release)
                {
                    TimeoutMs = ReleaseMsMax,
                };
                await client.RunAsync(release, CancellationToken.None).ConfigureAwait(false);
            }
        }
        catch (KvException)
        {
            // The reservation expires.
        }
    }

    private sealed record Reservation(ulong Id, ReservedKey[] Keys, Dictionary<ByteString, GetResult>? Values);
}
