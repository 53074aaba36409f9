// Owns the commit of one transaction: attempts under identities of their own, until one has taken effect or a condition
// does not hold (Verdict law). All regions but the last hold their keys, then the last one decides. Invariants: a
// Decide is never cut, joined or stamped anew; holds go freely only while no Decide has left, afterwards the client
// asks first.
using System.ComponentModel;
using Google.Protobuf;
using Kv.Base;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>Conditions and writes of any keys that take effect together or not at all.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class CommitOperation : RegionOperation
{
    /// <summary>Most keys of a transaction.</summary>
    public const int KeysMax = 1_000;

    /// <summary>Most key and value bytes of a transaction.</summary>
    public const int BytesMax = 4 * 1024 * 1024;

    private const int PatienceMs = 1_000;
    private const int PatienceMsMax = 10_000;

    // Twice as many as a transaction takes that waits for nobody.
    private const int PatienceRoundTrips = 12;
    private const int MutationOverheadBytes = 16;

    private readonly Mutation[] _mutations;
    private readonly List<RegionCall> _holds = [];
    private RegionCall? _start;
    private RegionCall? _next;
    private RegionCall? _decide;
    private RegionCall? _ask;
    private TransactionId? _transaction;
    private int _unheld;
    private int _patienceMs;
    private int _abortCount;
    private bool _hasYielded;
    private int _retryCount;
    private string? _lastError;

    /// <summary>
    /// Takes conditions (CHECK), PUT, PUT_EXPIRING, DELETE, ADD and APPEND, which must not be changed afterwards. Of
    /// one key they take effect in the order given.
    /// </summary>
    public CommitOperation(IReadOnlyList<Mutation> mutations) =>
        _mutations = [.. mutations.OrderBy(static one => one.Key.Memory, KeyOrder.Instance)];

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

    internal ByteString LastKey => _mutations[^1].Key;

    internal override string Kind => "commit";

    internal override int BatchSize => _mutations.Length;

    internal override bool IsWrite => true;

    internal override bool Queues => true;

    internal override long WaitedBeforeMs => Turn.WaitedMs;

    /// <summary>With conditions alone there is no effect to be in doubt about.</summary>
    private bool IsReadOnly => _mutations.All(static one => one.Kind == MutationKind.Check);

    /// <summary>
    /// At first all regions are asked at once. After a collision one after the other, in the order of keys, so that
    /// nobody waits in a circle.
    /// </summary>
    private bool IsInOrder => CollisionCount > 0;

    internal override KvInvalidRequestException? Check(Limits limits)
    {
        long bytes = 0;
        int keys = 0;
        for (int i = 0; i < _mutations.Length; i++)
        {
            if (RequestChecks.Mutation(_mutations[i], limits) is { } error)
            {
                return error;
            }

            keys += i == 0 || _mutations[i].Key != _mutations[i - 1].Key ? 1 : 0;
            bytes += _mutations[i].Key.Length + _mutations[i].Value.Length;
        }

        return keys > KeysMax
            ? new KvInvalidRequestException("transaction", $"transaction: {keys} keys, the limit is {KeysMax}")
            : bytes > BytesMax
                ? new KvInvalidRequestException(
                    "transaction", $"transaction: {bytes} key and value bytes, the limit is {BytesMax}")
                : null;
    }

    internal override void Begin(ClientPump pump)
    {
        if (_mutations.Length == 0)
        {
            Committed = true;
            pump.Finish(this, error: null);
            return;
        }

        pump.DispatchSoon(NewStart(pump));
    }

    internal override CachedRegion? Find(RegionCache cache, RegionCall call) =>
        cache.Find(_mutations[call.First].Key.Span);

    internal override ReadOnlyMemory<byte> LookupKey(RegionCall call) => _mutations[call.First].Key.Memory;

    internal override void OnRouted(ClientPump pump, RegionCall call, CachedRegion region)
    {
        int end = call.First + call.MutationCount;
        if (call == _start)
        {
            _start.Settle(BatchPartOutcome.Applied, revision: 0, error: null);
            Prepare(pump, region);
        }
        else if (call == _ask || region.IsBelowEnd(_mutations[end - 1].Key.Span))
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
            int cut = FirstBehind(region, call.First, end - 1, at => _mutations[at].Key.Memory);
            RegionCall rest = NewHold(pump, cut, end - cut);
            call.CutTo(cut - call.First, CostOf(call.First, cut - call.First));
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
                Key = AnchorOf(_decide!),
            };
            return;
        }

        request.Wait.Reservation = Turn.Reservation;
        request.Wait.MaxMs = MayWait(call) ? request.Wait.MaxMs : 0;
        var step = new TransactionStep { Identity = call.Identify() };
        if (call == _decide)
        {
            step.Kind = StepKind.Decide;
            step.Once = Once;
            step.Spans.AddRange(_holds.Select(SpanOf));
        }
        else
        {
            step.Kind = StepKind.Hold;
            step.Transaction = _transaction;
            step.Key = AnchorOf(_decide!);
            step.PatienceMs = (uint)_patienceMs;
        }

        for (int i = 0; i < call.MutationCount; i++)
        {
            step.Mutations.Add(_mutations[call.First + i]);
        }

        request.Step = step;
    }

    internal override bool OnResult(ClientPump pump, RegionCall call, Response response)
    {
        if (response.Write is not { } result)
        {
            return false;
        }

        Outcome = result.Outcome;
        switch (result.Outcome)
        {
            case WriteOutcome.Applied when call == _decide || call == _ask:
                Committed = true;
                EndHolds(pump, committed: true);
                pump.Finish(this, error: null);
                return true;
            case WriteOutcome.Applied:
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

        return false;
    }

    internal override void OnCallFailed(ClientPump pump, RegionCall call, KvException error)
    {
        if (call == _ask && !error.MaybeApplied)
        {
            error = new KvUndeterminedException($"{Describe()} was sent and may have been executed: {error.Message}");
        }

        bool hasLeft = _decide is { AttemptCount: > 0 };
        EndInDoubt(pump);
        pump.Finish(
            this, error.MaybeApplied && !hasLeft ? new KvException($"{Describe()}: {error.Message}") : Definite(error));
    }

    internal override Exception DescribeEnd(string what, Exception? cause)
    {
        RegionCall call = _ask ?? _decide ?? _start!;
        bool isInDoubt = _decide is { MaybeExecuted: true } or { InFlight: true };
        if (isInDoubt)
        {
            call.MarkMaybeExecuted();
        }

        call.LastError ??= _lastError;
        Exception error = DescribeWriteEnd(Describe(), call, what, cause);
        EndInDoubt(call.Pump);
        return Definite(error);
    }

    internal override void DetachCalls()
    {
        Drop(_start);
        Drop(_ask);
        Drop(_decide);
        _holds.ForEach(Drop);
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

    /// <summary>Holds that are sent side by side, or beside a reservation, could wait in a cycle.</summary>
    private bool MayWait(RegionCall call) =>
        !Turn.Yields && (call == _decide || IsInOrder || (_holds.Count == 1 && Turn.Reservation == 0));

    private Exception Definite(Exception error) => error is KvUndeterminedException && IsReadOnly
        ? error.InnerException ?? new KvTimeoutException(
            $"the reads of a transaction could not be validated in time; nothing was written: {_lastError}")
        : error;

    /// <summary>An attempt begins where the last key lies: that region decides.</summary>
    private RegionCall NewStart(ClientPump pump) =>
        _start = new RegionCall(pump, this, costBytes: 0) { First = _mutations.Length - 1, MutationCount = 1 };

    private void Prepare(ClientPump pump, CachedRegion last)
    {
        int first = _mutations.Length - 1;
        while (first > 0 && _mutations[first - 1].Key.Span.SequenceCompareTo(last.Start.Span) >= 0)
        {
            first--;
        }

        int count = _mutations.Length - first;
        _ask = null;

        // A transaction that was aborted for being slow asks for more time.
        _patienceMs = Math.Min(
            Math.Clamp(PatienceRoundTrips * pump.FarthestMs, PatienceMs, PatienceMsMax) << Math.Min(_abortCount, 4),
            PatienceMsMax);
        _decide = new RegionCall(pump, this, CostOf(first, count)) { First = first, MutationCount = count };
        WriteIdentity identity = _decide.Identify();
        _transaction = new TransactionId
        {
            Session = identity.Session,
            Sequence = identity.Sequence,
            Stamp = identity.Stamp,
        };
        pump.DispatchSoon(first == 0 ? _decide : NewHold(pump, 0, first));
    }

    private RegionCall NewHold(ClientPump pump, int first, int count)
    {
        var hold = new RegionCall(pump, this, CostOf(first, count)) { First = first, MutationCount = count };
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
            pump.DispatchSoon(_decide!);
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

        _ask = new RegionCall(pump, this, costBytes: 0) { First = _decide.First, MutationCount = 1 };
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
        _holds.Clear();
        _next = null;
        _ask = null;
        _unheld = 0;
        if (++_retryCount == 1)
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
            var held = new KeyHeld { Key = _mutations[0].Key, Transaction = _transaction, Anchor = AnchorOf(_decide) };
            pump.Abandoned.End(held, [.. _holds.Select(SpanOf)]);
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
                pump, _transaction!, AnchorOf(_decide!), committed,
                [.. sent.Select(hold => (SpanOf(hold), (RegionCall?)hold))])
            {
                Span = Span,
            });
        }
    }

    private ByteString AnchorOf(RegionCall decide) => _mutations[decide.First].Key;

    private KeySpan SpanOf(RegionCall call) => new()
    {
        StartKey = _mutations[call.First].Key,
        EndKey = ByteString.CopyFrom([.. _mutations[call.First + call.MutationCount - 1].Key.Span, 0]),
    };

    private int CostOf(int first, int count)
    {
        int bytes = 0;
        for (int i = first; i < first + count; i++)
        {
            bytes += _mutations[i].Key.Length + _mutations[i].Value.Length + MutationOverheadBytes;
        }

        return bytes;
    }

    private string Describe() => $"transaction of {_mutations.Length} reads and writes";
}
