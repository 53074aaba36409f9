// Owns the commit of one transaction: attempts under identities of their own, until one has taken effect or a condition
// does not hold (Verdict law). All regions but the last hold their keys, then the last one decides. With ranges, the
// last one holds too, and the client scans again before the Decide. If one region has all keys and ranges, its leader
// checks the ranges instead (Range law).
// Invariants: a Decide is never split, batched or given a new timestamp. Once a Decide was sent, the client asks for
// its outcome before it discards any intent.
using System.ComponentModel;
using Google.Protobuf;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;

namespace Kv.Client.Core;

/// <summary>Conditions and writes of any keys that take effect together or not at all.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial class CommitOperation : RegionOperation
{
    /// <summary>Most keys of a transaction.</summary>
    public const int KeysMax = 1_000;

    /// <summary>Most key and value bytes of a transaction.</summary>
    public const int BytesMax = 4 * 1024 * 1024;

    private const int PatienceMs = 1_000;
    private const int PatienceMsMax = 10_000;

    // Twice as many as a transaction takes that waits for nobody.
    private const int PatienceRoundTrips = 12;

    // The same for each region whose keys are held only after those of the one before.
    private const int PatienceRoundTripsPerRegion = 4;

    private readonly CommitMutations _mutations;
    private readonly List<RegionCall> _holds = [];
    private RegionCall? _start;
    private RegionCall? _next;
    private RegionCall? _decide;
    private RegionCall? _ask;
    private RangeRescan? _rescan;
    private TransactionId? _transaction;
    private int _unheld;
    private int _patienceMs;
    private int _abortCount;
    private int _regionCount;
    private bool _hasYielded;
    private bool _needsIntents;
    private bool _delaysSettling;
    private int _retryCount;
    private string? _lastError;

    /// <summary>
    /// Takes conditions (CHECK, CHECK_RANGE), PUT, PUT_EXPIRING, DELETE, ADD and APPEND, which must not be changed
    /// afterwards. Of one key they take effect in the order given.
    /// </summary>
    public CommitOperation(IReadOnlyList<Mutation> mutations) => _mutations = new CommitMutations(mutations);

    /// <summary>
    /// Whether it took effect; false when a condition did not hold. Valid once completed without error.
    /// </summary>
    public bool Committed { get; private set; }

    /// <summary>What was decided; valid once completed, unless the error says that this is not known.</summary>
    public WriteOutcome Outcome { get; private set; }

    /// <summary>Keys whose condition did not hold, as far as known.</summary>
    public IReadOnlyList<ReadOnlyMemory<byte>> Conflicts { get; private set; } = [];

    /// <summary>Attempts given up because others held the keys.</summary>
    public int CollisionCount { get; private set; }

    internal CommitTurn Turn { get; init; }

    /// <summary>See <see cref="TransactionStep.Once"/>.</summary>
    internal TransactionId? Once { get; init; }

    /// <summary>Rows of its ranges that are known to have a TTL. Others cost an attempt.</summary>
    internal IEnumerable<ByteString> ExpiringRows { get; init; } = [];

    internal ByteString LastKey => _mutations.LastKey;

    internal override string Kind => "commit";

    internal override int BatchSize => _mutations.GivenCount;

    internal override bool IsWrite => true;

    internal override bool Queues => true;

    internal override long WaitedBeforeMs => Turn.WaitedMs;

    /// <summary>
    /// At first all regions are asked at once. After a collision one after the other, in the order of keys, so that
    /// nobody waits in a circle.
    /// </summary>
    private bool IsInOrder => CollisionCount > 0;

    internal override KvInvalidRequestException? Check(Limits limits) => _mutations.Check(limits, ExpiringRows);

    internal override void Begin(ClientPump pump)
    {
        if (_mutations.Count == 0)
        {
            Committed = true;
            pump.Finish(this, error: null);
            return;
        }

        // A client that commits one transaction after another will soon send requests that the cleanup can join.
        _delaysSettling = pump.Abandoned.SettlingCount > 0 && Turn.Reservation == 0;
        _needsIntents = Turn.NeedsIntents || pump.Now < pump.NeedsIntentsUntil;
        pump.DispatchSoon(NewStart(pump));
    }

    internal override CachedRegion? Find(RegionCache cache, RegionCall call) => cache.Find(call.Key.Span);

    internal override ReadOnlyMemory<byte> LookupKey(RegionCall call) => call.Key.Memory;

    internal override void OnRouted(ClientPump pump, RegionCall call, CachedRegion region)
    {
        if (call == _start)
        {
            _start.Settle(BatchPartOutcome.Applied, revision: 0, error: null);
            if (!TryStage(pump))
            {
                Prepare(pump, region);
            }
        }
        else if (Fits(call, region))
        {
            return;
        }
        else if (call == _decide)
        {
            // The region was split: what is sent as a whole is never cut.
            _lastError = $"{region} does not hold all keys any more";
            GiveUpDecide(pump);
        }
        else
        {
            (int first, int count) = _mutations.Cut(call, region);
            RegionCall rest = NewHold(pump, first, count);
            rest.InheritFrom(call);
            if (IsInOrder && !rest.IsIdentified)
            {
                _next = rest;
            }
            else
            {
                pump.DispatchSoon(rest);
            }
        }
    }

    internal override void Fill(RegionCall call, Request request)
    {
        if (call == _ask)
        {
            request.Step = new TransactionStep
            {
                Kind = StepKind.Ask,
                Transaction = _transaction,
                Key = _decide!.Key,
            };
            return;
        }

        if (_rescan?.Owns(call) == true)
        {
            request.Wait.MaxMs = 0;
            request.Scan = _rescan.RequestOf(call, _transaction!);
            return;
        }

        request.Wait.Reservation = Turn.Reservation;
        request.Wait.MaxMs = MayWait(call) ? request.Wait.MaxMs : 0;
        var step = new TransactionStep { Identity = call.Identify() };
        if (call == _decide)
        {
            step.Kind = StepKind.Decide;
            step.Once = Once;
            step.Key = call.MutationCount == 0 ? LastKey : ByteString.Empty;
            step.Spans.AddRange(_mutations.SpansOf(_holds));
        }
        else
        {
            step.Kind = StepKind.Hold;
            step.Transaction = _transaction;
            step.Key = _decide!.Key;
            step.PatienceMs = (uint)_patienceMs;
        }

        step.Mutations.Add(_mutations.Of(call));
        request.Step = step;
    }

    internal override bool OnResult(ClientPump pump, RegionCall call, Response response)
    {
        if (response.Scan is { } page && _rescan?.Owns(call) == true)
        {
            _rescan.OnPage(call, page);
            AfterPage(pump, _rescan);
            return true;
        }

        if (response.Write is not { } result)
        {
            return false;
        }

        Outcome = result.Outcome;
        _delaysSettling &= response.WaitedMs == 0;
        switch (result.Outcome)
        {
            case WriteOutcome.Applied when call == _decide || call == _ask:
                Committed = true;
                EndHolds(pump, committed: true);
                pump.Finish(this, error: null);
                return true;
            case WriteOutcome.Applied:
                pump.Parallel.IsOffered = response.AllowsStaging;

                // This Hold cannot be the cause of a later timeout.
                call.LastError = null;
                OnHeld(pump);
                return true;
            case WriteOutcome.TransactionAborted:
                _lastError = "another request waited too long for its keys and aborted it";
                _abortCount++;
                Collide(pump);
                return true;
            case WriteOutcome.ConditionFailed:
                Conflicts = [.. result.Results.Where(one => one.Failed && one.Index < call.MutationCount).Select(
                    one => _mutations[call.First + (int)one.Index].Key.Memory)];
                EndHolds(pump, committed: false);
                pump.Finish(this, error: null);
                return true;
            case WriteOutcome.NotANumber or WriteOutcome.NumberOverflow or WriteOutcome.ValueTooLarge:
                EndHolds(pump, committed: false);
                pump.Finish(this, new KvValueException(
                    $"{Describe()}: a key's value does not allow the add or append ({result.Outcome}); nothing was "
                        + "written"));
                return true;
            default:
                return false;
        }
    }

    /// <summary>Errors that mean something else here than for other writes.</summary>
    internal override bool OnError(ClientPump pump, RegionCall call, RegionError error)
    {
        _lastError = call.LastError;
        bool isForgotten =
            error.KindCase is RegionError.KindOneofCase.StampTooOld or RegionError.KindOneofCase.Undetermined;
        if (isForgotten && !_decide!.MaybeExecuted && (call == _ask || call == _decide))
        {
            // No attempt was executed, and none will ever be.
            if (error.KindCase == RegionError.KindOneofCase.StampTooOld)
            {
                pump.Session.OnRegionTime(error.StampTooOld.RegionTime);
            }

            Retry(pump);
            return true;
        }

        if (call == _ask && isForgotten)
        {
            // It may have taken effect, and all may be settled since. If not, nothing of it ever will be.
            EndHolds(pump, committed: false);
            pump.Finish(this, Definite(
                new KvUndeterminedException($"{Describe()} was sent and may have been executed: {_lastError}")));
            return true;
        }

        if (call == _decide && isForgotten)
        {
            GiveUpDecide(pump);
            return true;
        }

        if (isForgotten && (call.MaybeExecuted || error.KindCase == RegionError.KindOneofCase.Undetermined))
        {
            // A hold of which nobody knows whether it is there: it is let go, and nothing has taken effect.
            Retry(pump);
            return true;
        }

        if (error.KeyHeld is { } held && call != _ask && !MayWait(call))
        {
            pump.Abandoned.OnHeld(held);
            _hasYielded = Turn.Yields;
            if (call != _decide || (_holds.Count == 0 && !call.MaybeExecuted))
            {
                Collide(pump);
            }
            else
            {
                GiveUpDecide(pump);
            }

            return true;
        }

        return TryTakeIntents(pump, call, error);
    }

    internal override void OnCallFailed(ClientPump pump, RegionCall call, KvException error)
    {
        if (call == _ask && !error.MaybeApplied)
        {
            error = new KvUndeterminedException($"{Describe()} was sent and may have been executed: {error.Message}");
        }

        if (CheckedRanges.IsUnknownToStore(error))
        {
            error = new KvInvalidRequestException(
                "transaction",
                $"transaction: a scan needs protocol {ProtocolVersion.RangeIntents}: upgrade every store to 0.4.0");
        }

        bool hasLeft = _decide is { AttemptCount: > 0 };
        EndInDoubt(pump);
        pump.Finish(
            this, error.MaybeApplied && !hasLeft ? new KvException($"{Describe()}: {error.Message}") : Definite(error));
    }

    internal override Exception DescribeEnd(string what, Exception? cause)
    {
        Exception error = _stage is { IsCompleted: false } ? _stage.Abandon(what, cause) : Abandon(what, cause);
        return cause is OperationCanceledException && error is not KvException { MaybeApplied: true } ? cause : error;
    }

    internal override void DetachCalls()
    {
        Drop(_start);
        Drop(_ask);
        Drop(_decide);
        _holds.ForEach(Drop);
        foreach (RegionCall page in _rescan?.Calls ?? [])
        {
            Drop(page);
        }
    }

    internal override bool Wants(Call call) =>
        base.Wants(call) && !((RegionCall)call).IsSettled && !(_ask is not null && call == _decide);

    private static void Drop(RegionCall? call)
    {
        if (call is { IsSettled: false })
        {
            call.Settle(BatchPartOutcome.NotApplied, revision: 0, error: null);
        }

        call?.Detach();
    }

    /// <summary>The caller stops waiting for a two-phase commit. Returns its error.</summary>
    private Exception Abandon(string what, Exception? cause)
    {
        RegionCall call = _ask ?? _decide ?? _start!;
        if (_decide is { MaybeExecuted: true } or { InFlight: true })
        {
            call.MarkMaybeExecuted();
        }

        bool isInDoubt = call.MaybeExecuted || call.InFlight;
        Exception error = DescribeWriteEnd($"{Describe()} {what}", isInDoubt, DescribeStall(call), cause);
        EndInDoubt(call.Pump);
        return Definite(error);
    }

    /// <summary>Describes the request that the commit waits for: a Hold, a page of the rescan, or the last.</summary>
    private string DescribeStall(RegionCall last)
    {
        List<RegionCall> earlier = [.. _holds, .. _rescan?.Calls.Where(static page => !page.IsSettled) ?? []];
        RegionCall stalled = earlier.Find(static call => call.LastError is not null)
            ?? earlier.Find(static call => call.InFlight)
            ?? last;
        if (stalled == _ask)
        {
            stalled.LastError ??= _lastError;
        }

        if (_retryCount > 0 && (stalled.LastError is null || stalled.IsSettled))
        {
            // Each attempt has new requests, so their counters say nothing about the earlier ones.
            return $"tried {_retryCount + 1} times; last error: {_lastError ?? "none"}";
        }

        return stalled.Describe();
    }

    private bool Fits(RegionCall call, CachedRegion region) =>
        call == _decide && _mutations.IsOneRound ? _mutations.LiesIn(region) : _mutations.Fits(call, region);

    /// <summary>A rescan could wait in a cycle, as could holds sent side by side or beside a reservation.</summary>
    private bool MayWait(RegionCall call) => !Turn.Yields && _rescan?.Owns(call) != true
        && (call == _decide || IsInOrder || (_holds.Count == 1 && Turn.Reservation == 0));

    private Exception Definite(Exception error) => error is KvUndeterminedException && _mutations.IsReadOnly
        ? error.InnerException ?? new KvTimeoutException(
            $"the reads of a transaction could not be validated in time; nothing was written: {_lastError}")
        : error;

    /// <summary>An attempt begins where the last key lies: that region decides.</summary>
    private RegionCall NewStart(ClientPump pump) => _start = new RegionCall(pump, this, costBytes: 0) { Key = LastKey };

    private void Prepare(ClientPump pump, CachedRegion last)
    {
        bool isOneRound = !_needsIntents && _mutations.TryOneRound(last, needsLastKey: Once is not null);
        int first = isOneRound ? 0 : _mutations.Count;
        while (_mutations.Ranges is null && first > 0
            && _mutations[first - 1].Key.Span.SequenceCompareTo(last.Start.Span) >= 0)
        {
            first--;
        }

        int count = _mutations.Count - first;
        _ask = null;

        _patienceMs = ChoosePatienceMs(pump.FarthestMs);
        _decide = NewCall(pump, first, count);

        // Its region caps the stamp. Stamps far ahead would lift that region's floor above all that it accepts.
        _decide.Region = last;
        WriteIdentity identity = _decide.Identify();
        _transaction = new TransactionId
        {
            Session = identity.Session,
            Sequence = identity.Sequence,
            Stamp = identity.Stamp,
        };
        pump.DispatchSoon(first == 0 ? _decide : NewHold(pump, 0, first));
    }

    /// <summary>A transaction that was aborted for being slow asks for more time.</summary>
    private int ChoosePatienceMs(int roundTripMs)
    {
        long roundTrips = PatienceRoundTrips + (IsInOrder ? PatienceRoundTripsPerRegion * _regionCount : 0);
        long expectedMs = Math.Max(roundTrips * roundTripMs, PatienceMs);
        return (int)Math.Min(expectedMs << Math.Min(_abortCount, 4), PatienceMsMax);
    }

    /// <summary>The primary key is the first of the Decide, or without any the last of the transaction.</summary>
    private RegionCall NewCall(ClientPump pump, int first, int count) =>
        new(pump, this, _mutations.CostOf(first, count))
        {
            Key = count == 0 ? LastKey : _mutations[first].Key,
            First = first,
            MutationCount = count,
        };

    private RegionCall NewHold(ClientPump pump, int first, int count)
    {
        RegionCall hold = NewCall(pump, first, count);
        _holds.Add(hold);
        _unheld++;
        return hold;
    }

    private void OnHeld(ClientPump pump)
    {
        // Its identity is still needed to let go of it, so it stays open as long as the attempt.
        _unheld--;
        if (_next is { } next)
        {
            _next = null;
            pump.DispatchSoon(next);
        }
        else if (_unheld == 0)
        {
            AfterHolds(pump);
        }
    }

    private void AfterHolds(ClientPump pump)
    {
        if (_mutations.Ranges is not { All.Count: > 0 } ranges)
        {
            pump.DispatchSoon(_decide!);
            return;
        }

        _rescan = new RangeRescan(pump, this, ranges);
        foreach (Mutation part in _holds.SelectMany(_mutations.Of).Where(static one => !one.EndKey.IsEmpty))
        {
            _rescan.Read(new KeyInterval(part.Key, part.EndKey));
        }
    }

    private void AfterPage(ClientPump pump, RangeRescan rescan)
    {
        if (rescan.Conflict is { } key)
        {
            (Outcome, Conflicts) = (WriteOutcome.ConditionFailed, [key.Memory]);
            EndHolds(pump, committed: false);
            pump.Finish(this, error: null);
        }
        else if (rescan is { IsDone: true, Expiring: [] })
        {
            // Also without writes: only its success proves that the intents stood during the rescan.
            pump.DispatchSoon(_decide!);
        }
        else if (rescan.IsDone)
        {
            _mutations.Ranges!.Hold(rescan.Expiring);
            Retry(pump);
        }
    }

    /// <summary>The Decide will not go on. Where it may have left, its region is asked what became of it.</summary>
    private void GiveUpDecide(ClientPump pump)
    {
        if (_decide!.AttemptCount == 0)
        {
            Retry(pump);
            return;
        }

        _ask = new RegionCall(pump, this, costBytes: 0) { Key = _decide.Key };
        pump.DispatchSoon(_ask);
    }

    private void Collide(ClientPump pump)
    {
        CollisionCount++;
        Retry(pump);
    }

    /// <summary>Lets go of everything and begins anew under another identity.</summary>
    private void Retry(ClientPump pump)
    {
        EndHolds(pump, committed: false);
        if (_hasYielded)
        {
            pump.Finish(this, error: null);
            return;
        }

        DetachCalls();
        _regionCount = Math.Max(_regionCount, _holds.Count);
        _holds.Clear();
        _next = null;
        _ask = null;
        _rescan = null;
        _unheld = 0;
        _mutations.BeginAttempt();
        if (_mutations.CheckSize() is { } exceeded)
        {
            pump.Finish(this, exceeded);
        }
        else if (++_retryCount == 1)
        {
            pump.DispatchSoon(NewStart(pump));
        }
        else
        {
            pump.Delay(NewStart(pump), BackoffKind.KeyHeld, 1 << Math.Min(_retryCount, 5));
        }
    }

    /// <summary>
    /// Nobody waits for the outcome any more. A Decide that may have left is not believed to be without effect.
    /// </summary>
    private void EndInDoubt(ClientPump pump)
    {
        if (_decide is { AttemptCount: > 0 } && _holds.Count > 0)
        {
            var held = new KeyHeld { Key = _mutations[0].Key, Transaction = _transaction, Anchor = _decide.Key };
            pump.Abandoned.End(held, _mutations.SpansOf(_holds));
        }
        else
        {
            EndHolds(pump, committed: false);
        }
    }

    private void EndHolds(ClientPump pump, bool committed)
    {
        RegionCall[] sent = [.. _holds.Where(static hold => hold.IsIdentified)];
        if (sent.Length > 0)
        {
            pump.Start(new SettleOperation(
                pump, _transaction!, _decide!.Key, committed,
                [.. sent.Select(hold => (_mutations.SpanOf(hold), (RegionCall?)hold))])
            {
                Span = Span,

                // A test's clock may stand still, and then no delay ends.
                IsDelayed = committed && _delaysSettling && CollisionCount == 0 && pump.Now > SubmittedAt,
            });
        }
    }

    private string Describe() => $"transaction of {_mutations.GivenCount} reads and writes";
}
