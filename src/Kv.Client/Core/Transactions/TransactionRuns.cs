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
    public const int ReleaseMsMax = 250;

    /// <summary>Later runs take range intents at once: see <see cref="CommitTurn.NeedsIntents"/>.</summary>
    public const int OneRoundRunsMax = 2;

    private readonly CallerContext _caller = new(client);
    private readonly Instant _begun = Instant.Now(client.Options.Clock);
    private readonly long _budgetMs = (long)client.Options.OperationTimeout.TotalMilliseconds;

    // Reads of the function may release it from any thread.
    private Reservation? _reservation;
    private CommitPath _path;

    private readonly ClientPump _firstSite = client.Pump;

    /// <summary>Where the present run has begun. No other site can check its reads (Site law).</summary>
    private ClientPump _site = client.Pump;

    private long ElapsedMs => Instant.Now(client.Options.Clock).MsSince(_begun);

    private int LeftMs => (int)Math.Max(1, _budgetMs - ElapsedMs);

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
        client.RequireUsable(cancellationToken);
        using Activity? activity = ClientTraces.Source.StartActivity("transaction");
        ReservedKey[] keys = [];
        int run = 0;
        while (++run == 1 || ElapsedMs < _budgetMs)
        {
            try
            {
                _site = client.Pump;
                await ReserveAsync(keys).ConfigureAwait(false);
                var state = new TransactionState(ReadAsync, ReadPageAsync, client.Options);
                T result;
                try
                {
                    result = await _caller.RunAsync(
                        () => TransactionFunction.RunAsync(work, state, client.Options, cancellationToken),
                        cancellationToken).ConfigureAwait(false);
                }
                catch (Exception e)
                {
                    TransactionDraft abandoned = state.Abandon();
                    keys = abandoned.KeysToReserve();
                    if (!MayComeFromStaleReads(e) || await AreReadsValidAsync(abandoned).ConfigureAwait(false))
                    {
                        throw;
                    }

                    continue;
                }

                TransactionDraft draft = state.End();
                bool yields = run == 1 && draft.DependsOnReads;
                if (await CommitAsync(draft, yields, needsIntents: run > OneRoundRunsMax).ConfigureAwait(false))
                {
                    ClientMetrics.OnCommitted(_path, activity);
                    return result;
                }

                keys = draft.KeysToReserve();
            }
            catch (KvTimeoutException last) when (run > 1 && !last.IsContextStuck)
            {
                throw new KvTimeoutException($"{DescribeConflicts(run - 1)}. Its next run ended: {last.Message}")
                {
                    IsClusterReplaced = last.IsClusterReplaced,
                };
            }
            finally
            {
                await ReleaseAsync().ConfigureAwait(false);
            }
        }

        throw new KvTimeoutException(DescribeConflicts(run - 1));
    }

    /// <summary>Commits checks and writes that depend on no read, so a failed check is the result.</summary>
    public async ValueTask<CommitOperation> CommitWithoutReadsAsync(IReadOnlyList<Mutation> mutations)
    {
        while (true)
        {
            var commit = new CommitOperation(mutations) { TimeoutMs = LeftMs };
            if (await TryAtSiteAsync(() => RunAsync(commit)).ConfigureAwait(false))
            {
                return commit;
            }

            if (ElapsedMs >= _budgetMs)
            {
                throw new KvTimeoutException(
                    $"the batch found no writable site within {_budgetMs} ms; nothing was written");
            }
        }

        async ValueTask<bool> RunAsync(CommitOperation commit)
        {
            await client.RunAsync(commit, cancellationToken).ConfigureAwait(false);
            return true;
        }
    }

    private string DescribeConflicts(int runCount) =>
        $"the transaction ran {runCount} times in {_budgetMs} ms, and each run conflicted with other writes"
            + (client.Pump == _firstSite ? "" : ", or was interrupted by the move to another site")
            + "; nothing was written";

    /// <summary>A read that has failed for want of a response says nothing about the values of the others.</summary>
    private bool MayComeFromStaleReads(Exception thrown) => !cancellationToken.IsCancellationRequested
        && thrown is not (KvTimeoutException or KvUnavailableException or OperationCanceledException);

    /// <summary>Whether all that the function has read before it threw was true at one moment.</summary>
    private async ValueTask<bool> AreReadsValidAsync(TransactionDraft draft)
    {
        draft.DropWrites();
        try
        {
            return await CommitAsync(draft, yields: false, needsIntents: true).ConfigureAwait(false);
        }
        catch (KvInvalidRequestException)
        {
            // No run of it could be validated, and the function's own exception says more.
            return true;
        }
    }

    /// <summary>False = the function has to run again, after a conflict or at another site.</summary>
    private ValueTask<bool> CommitAsync(TransactionDraft draft, bool yields, bool needsIntents) => client.Pump == _site
        ? TryAtSiteAsync(() => CommitAtSiteAsync(draft, yields, needsIntents))
        : ValueTask.FromResult(false);

    /// <summary>Also false if the commit had no effect, because the client has to move to another site.</summary>
    private async ValueTask<bool> TryAtSiteAsync(Func<ValueTask<bool>> commit)
    {
        try
        {
            return await commit().ConfigureAwait(false);
        }
        catch (KvUnavailableException cause) when (cause.IsSiteChange)
        {
            return false;
        }
        catch (KvReadOnlyException rejection) when (rejection.WaitKey is { } key)
        {
            await ReleaseAsync().ConfigureAwait(false);
            var wait = new GetOperation(key.Span) { ExistsOnly = true, TimeoutMs = LeftMs };
            await client.RunAsync(wait, cancellationToken).ConfigureAwait(false);
            return false;
        }
    }

    private async ValueTask<bool> CommitAtSiteAsync(TransactionDraft draft, bool yields, bool needsIntents)
    {
        ReservedKey[]? reserved = _reservation?.Keys;
        var turn = new CommitTurn(ElapsedMs, _reservation?.Id ?? 0, yields)
        {
            NeedsIntents = needsIntents,
            Site = _site,
        };
        ClientOperation? commit = draft.Commit(turn, out bool committed);
        for (ClientOperation? next = commit; next is not null; next = draft.Continue(next, turn, out committed))
        {
            commit = next;
            await client.RunAsync(next, cancellationToken).ConfigureAwait(false);
        }

        _path = commit is null ? CommitPath.NoRequest : (commit as CommitOperation)?.Path ?? CommitPath.Reread;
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
        if (_reservation?.Values?.GetValueOrDefault(key) is { } read)
        {
            return read.Found ? new ValueWithRevision(read.Value.ToByteArray(), read.Revision) : null;
        }

        var get = new GetOperation(key.Span);
        while (!await TryReadAsync(get).ConfigureAwait(false))
        {
            get = new GetOperation(key.Span);
        }

        return get.Found ? new ValueWithRevision(get.Value.ToArray(), get.Revision) : null;
    }

    private async ValueTask ReadPageAsync(TransactionScan scan)
    {
        ScanPageOperation page = scan.NextPage();
        if (await TryReadAsync(page).ConfigureAwait(false))
        {
            scan.Add(page);
        }
    }

    /// <summary>False = it has met an intent, whose owner may be waiting for the keys that were reserved.</summary>
    private async ValueTask<bool> TryReadAsync(RegionOperation read)
    {
        read.EndsIfHeld = _reservation is not null;
        await client.RunAsync(read, cancellationToken).ConfigureAwait(false);
        if (read.WasHeld)
        {
            await ReleaseAsync().ConfigureAwait(false);
        }

        return !read.WasHeld;
    }

    private async ValueTask ReserveAsync(ReservedKey[] keys)
    {
        if (keys.Length is > 0 and <= CommitOperation.KeysMax)
        {
            ulong id = BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))) | 1;
            var reserve = new ReserveOperation(keys, id, ReservationAction.Reserve)
            {
                WaitedMs = ElapsedMs,
                TimeoutMs = LeftMs,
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
