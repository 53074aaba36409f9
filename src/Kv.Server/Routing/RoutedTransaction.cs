// Owns one call of a transaction whose function runs in the caller: a read, or the commit. The store keeps nothing
// between them, since proofs and turn travel with the caller. As in .NET, the first run is optimistic, and a later one
// has the keys of the run before reserved.
using System.Security.Cryptography;
using Google.Protobuf;
using Kv.Client;
using Kv.Client.Core;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Server.Routing;

/// <summary>What a read of a transaction has found.</summary>
/// <param name="Rows">Of the first keys, as many as fit a response; null = absent.</param>
/// <param name="Ranges">The rows of each range.</param>
/// <param name="Proof">Of the stored rows that these depend on.</param>
internal sealed record TransactionRead(List<KeyValue?> Rows, List<List<KeyValue>> Ranges, string Proof);

/// <param name="call">The read or the commit.</param>
/// <param name="turn">From the transaction's last response; null = this is its first run.</param>
internal sealed class RoutedTransaction(RoutedCall call, TransactionTurn? turn)
{
    /// <summary>A response ends when the written values that it repeats reach this size.</summary>
    private const int RepeatedBytesTarget = 256 << 10;

    /// <summary>For the caller's next call.</summary>
    public TransactionTurn? Turn { get; private set; } = turn;

    /// <summary>Null = the caller wants no revisions and sums.</summary>
    public CommitReceipt? Receipt { get; init; }

    private long NowMs => call.Clock.GetUtcNow().ToUnixTimeMilliseconds();

    private long WaitedMs => Math.Clamp(NowMs - (Turn?.SinceUnixMs ?? NowMs), 0, RoutedCall.TimeoutMsMax);

    public async ValueTask<TransactionRead> ReadAsync(ByteString[] keys, ScanShape[] ranges, PendingWrites writes)
    {
        if (keys.Length + ranges.Length == 0 || ranges.Length > Limits.TransactionRangesMax)
        {
            throw GatewayException.Invalid($"a read takes keys, up to {Limits.TransactionRangesMax} ranges, or both");
        }

        // Each range would repeat the written values.
        if (ranges.Length > 1 && writes.All.Count > 0)
        {
            throw GatewayException.Invalid("a read with operations takes at most one range");
        }

        await ReserveAsync();
        try
        {
            return await ReadReservedAsync(keys, ranges, writes);
        }
        catch (KvValueException)
        {
            // The failure has no turn, so the caller could not release the keys.
            await ReleaseAsync();
            throw;
        }
    }

    /// <summary>Null = a proof does not hold any more, and <see cref="Turn"/> is that of the next run.</summary>
    public async ValueTask<TransactResponse?> CommitAsync(string[] proofs, CommitSteps steps)
    {
        // The caller's limits count also if the proofs decide the commit by themselves.
        await call.AdmitAsync(new Request { Step = new TransactionStep { Kind = StepKind.Decide } });
        TransactionDraft draft = Proofs.Replay(proofs);
        await AdmitTurnAsync();
        bool hasUsedReservation = false;
        try
        {
            (List<ByteString> refuted, HashSet<ByteString> unproven) = AddOperations(draft, steps);
            if (refuted.Count > 0)
            {
                return new TransactResponse { Outcome = WriteOutcome.ConditionFailed, FailedKeys = { refuted } };
            }

            TransactResponse? done = draft.IsContradicted ? null : await CommitAsync(draft);
            if (done is { Outcome: WriteOutcome.Applied })
            {
                hasUsedReservation = Turn?.Keys.Except(draft.KeysToReserve()).Any() == false;
                return done;
            }

            ByteString[] failed = [.. done?.FailedKeys.Where(unproven.Contains) ?? []];
            if (failed.Length > 0)
            {
                return new TransactResponse { Outcome = WriteOutcome.ConditionFailed, FailedKeys = { failed } };
            }
        }
        finally
        {
            await (hasUsedReservation ? Task.CompletedTask : ReleaseAsync());
        }

        ReservedKey[] keys = draft.KeysToReserve();
        ulong id = BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))) | 1;
        Turn = new TransactionTurn(
            (Turn?.Run ?? 1) + 1, Turn?.SinceUnixMs ?? NowMs, id, TransactionTurn.CanCarry(keys) ? keys : [],
            IsReserved: false);
        return null;
    }

    /// <summary>
    /// A check of a key that a proof covers is decided by that proof, so it cannot hide a new row of a proven range.
    /// Returns the keys of such checks that fail, and those of the other checks.
    /// </summary>
    private static (List<ByteString> Refuted, HashSet<ByteString> Unproven) AddOperations(
        TransactionDraft draft, CommitSteps steps)
    {
        Mutation[] checks = [.. steps.All.TakeWhile(IsCallersCheck)];
        Mutation[] writes = [.. steps.All.Skip(checks.Length)];
        if (writes.Any(one => IsCallersCheck(one) || one.Kind == MutationKind.CheckRange)
            || checks.Any(static check => check.Expected.HasValue))
        {
            throw GatewayException.Invalid(
                "beside proofs, a turn, a touch or a completion, checks come before writes, and take revision or "
                    + "absent: use /v1/read in place of check_range and of a check of a value");
        }

        (Mutation Check, ulong? Proven)[] judged = [.. checks.Select(one => (one, draft.RevisionRead(one.Key)))];
        List<ByteString> refuted = [];

        // A new run would notice that a key is gone which this one has read.
        HashSet<ByteString> unproven = new(
            steps.JobKeys.Concat(steps.MissingKeys.Where(key => draft.RevisionRead(key) is null or 0)),
            SeededKeys.Comparer);
        foreach ((Mutation check, ulong? proven) in judged)
        {
            if ((proven ?? draft.RevisionRead(check.Key) ?? check.Expected.Revision) != check.Expected.Revision)
            {
                refuted.Add(check.Key);
            }
            else if (proven is null)
            {
                draft.Require(check.Key.Span, check.Expected.Revision);
                unproven.Add(check.Key);
            }
        }

        // The store's own check of a key would exempt it from a proven range too.
        foreach (Mutation own in writes.Where(one => steps.IsOwnCheck(one) && draft.RevisionRead(one.Key) == 0))
        {
            draft.Require(own.Key.Span, revision: 0);
        }

        Array.ForEach(writes, draft.Write);
        return (refuted, unproven);

        bool IsCallersCheck(Mutation one) => one.Kind == MutationKind.Check && !steps.IsOwnCheck(one);
    }

    private async ValueTask<TransactResponse> CommitAsync(TransactionDraft draft)
    {
        var commitTurn = new CommitTurn(
            WaitedMs, Turn is { IsReserved: true } ? Turn.Id : 0, Yields: Turn is null && draft.DependsOnReads)
        {
            NeedsIntents = Turn?.Run > TransactionRuns.OneRoundRunsMax,
        };
        (TransactResponse response, Exception? wrongValue) =
            await call.CommitAsync(draft.ToMutations(), takesKey: true, commitTurn, draft.ExpiringRows, Receipt);
        return wrongValue is null ? response : throw wrongValue;
    }

    private static KeyValue ToRow(KeyValueEntry entry) => new()
    {
        Key = UnsafeByteOperations.UnsafeWrap(entry.Key),
        Value = UnsafeByteOperations.UnsafeWrap(entry.Value),
        Revision = entry.Revision,
        TtlMs = (ulong)(entry.TimeToLive?.TotalMilliseconds ?? 0),
    };

    private async ValueTask<TransactionRead> ReadReservedAsync(
        ByteString[] keys, ScanShape[] ranges, PendingWrites writes)
    {
        (List<KeyValue?> rows, List<(ByteString, GetResult)> proven) = await ReadKeysAsync(keys, writes);

        // The limits of a transaction bound the response, also if its ranges overlap.
        (int rowCount, long bytes) = (0, 0);
        List<TransactionScan> scans = [];
        foreach (ScanShape range in ranges)
        {
            scans.Add(await ScanAsync(range, writes));
            rowCount += scans[^1].Stored.Count;
            bytes += scans[^1].Stored.Sum(static row => (long)row.Key.Length + row.Value.Length);
            if (ScanLimits.Check(scans.Count, rowCount, bytes) is { } exceeded)
            {
                throw exceeded;
            }
        }

        List<List<KeyValue>> scanned = scans.ConvertAll(static scan => scan.ToRows(prefix: default).ConvertAll(ToRow));
        return new TransactionRead(rows, scanned, Proofs.Write([.. proven], [.. scans]));
    }

    private async ValueTask<(List<KeyValue?> Rows, List<(ByteString, GetResult)> Proven)> ReadKeysAsync(
        ByteString[] keys, PendingWrites writes)
    {
        IList<GetResult> stored = keys.Length == 0
            ? []
            : (await call.MultiGetAsync(new MultiGetRequest { Keys = { keys } })).Results;
        List<KeyValue?> rows = [];
        List<(ByteString, GetResult)> proven = [];
        HashSet<ByteString> written = new(SeededKeys.Comparer);
        long repeatedBytes = 0;
        foreach ((ByteString key, GetResult read) in keys.Zip(stored))
        {
            (KeyValue? row, bool isReplaced) = writes.Apply(key, read);
            rows.Add(row);
            if (!isReplaced)
            {
                proven.Add((key, read));
            }

            // The request has reserved the memory of each written value once, but a key may be listed many times.
            repeatedBytes += row is { Revision: 0 } && !written.Add(key) ? row.Value.Length : 0;
            if (repeatedBytes >= RepeatedBytesTarget)
            {
                break;
            }
        }

        call.Port.Keep(repeatedBytes);
        return (rows, proven);
    }

    private async ValueTask<TransactionScan> ScanAsync(ScanShape shape, PendingWrites writes)
    {
        var asked = new ScanRequest { StartKey = ByteString.CopyFrom(shape.Range.Start.Span) };
        asked.EndKey = ByteString.CopyFrom(shape.Range.End.Span);
        await call.AdmitAsync(new Request { Scan = asked });
        var scan = new TransactionScan(shape, writes.All);
        while (!scan.IsDone)
        {
            // The owner of an intent may be waiting for the keys that were reserved.
            ScanPageOperation page = scan.NextPage(call.LeftMs);
            page.EndsIfHeld = Turn is { IsReserved: true };
            if ((await call.RunAsync(page)).WasHeld)
            {
                await ReleaseAsync();
                continue;
            }

            call.Charge(new ScanResponse { Rows = { page.Rows } });
            scan.Add(page);
        }

        return scan;
    }

    private async ValueTask ReserveAsync()
    {
        await AdmitTurnAsync();
        if (Turn is { IsReserved: false, Keys.Length: > 0 })
        {
            await call.RunAsync(new ReserveOperation(Turn.Keys, Turn.Id, ReservationAction.Reserve)
            {
                OmitsValues = true,
                WaitedMs = WaitedMs,
                TimeoutMs = call.LeftMs,
            });
            Turn = Turn with { IsReserved = true };
        }
    }

    /// <summary>To reserve or release keys takes the right to read them.</summary>
    private async ValueTask AdmitTurnAsync()
    {
        if (Turn is not { Keys: { Length: > 0 } keys })
        {
            return;
        }

        var reserve = new Request { MultiGet = new() { Keys = { keys.Select(static one => one.Key) } }, Wait = new() };
        reserve.Wait.Ranges.Add(keys.Index().Where(static one => one.Item.End is not null).Select(
            static one => new ReservedRange { Index = (uint)one.Index, EndKey = KeyRanges.OpenEnd(one.Item.End!) }));
        await call.AdmitAsync(reserve);
    }

    private async Task ReleaseAsync()
    {
        if (Turn is { IsReserved: true } held)
        {
            Turn = held with { Keys = [], IsReserved = false };
            await call.CleanUpAsync(new ReserveOperation(held.Keys, held.Id, ReservationAction.Release)
            {
                TimeoutMs = TransactionRuns.ReleaseMsMax,
            });
        }
    }
}
