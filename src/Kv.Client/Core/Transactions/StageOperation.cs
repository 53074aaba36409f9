// Owns one attempt at a parallel commit (Stage law): all regions hold their keys at once, and the last one's Hold lists
// them all. Whatever goes wrong ends the attempt, and the two-phase commit that follows deals with the cause.
// Invariants: a Hold is never split or given a new identity. No intent is discarded while all Holds may have succeeded.
using Google.Protobuf;
using Kv.Protocol;
using Kv.Protocol.Commands;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>Without an error and not <see cref="Committed"/>, the attempt has no effect and never will.</summary>
/// <param name="mutations">Without ranges.</param>
/// <param name="parts">Each region with its number of mutations, by rising keys.</param>
/// <param name="patienceMs">How long others wait for its keys.</param>
internal sealed class StageOperation(
    CommitMutations mutations, IReadOnlyList<(CachedRegion Region, int Count)> parts, int patienceMs) : RegionOperation
{
    private readonly List<RegionCall> _holds = [];
    private readonly List<RegionCall> _unconfirmed = [];
    private readonly List<StagedHold> _staged = [];
    private TransactionId _transaction = new();

    // Has the transaction's identity. It is sent only to abort an attempt that is in doubt.
    private RegionCall? _abort;
    private bool _isAborting;

    public bool Committed { get; private set; }

    /// <summary>Whether the cleanup after a commit waits for the client's next requests.</summary>
    public bool DelaysCleanup { get; init; }

    internal override string Kind => "stage";

    internal override bool IsWrite => true;

    private ByteString PrimaryKey => _holds[^1].Key;

    private string Description => $"transaction of {mutations.GivenCount} reads and writes";

    /// <summary>Null = a region is not known, or their number does not suit a parallel commit.</summary>
    public static List<(CachedRegion Region, int Count)>? FindParts(CommitMutations mutations, RegionCache cache)
    {
        List<(CachedRegion Region, int Count)> parts = [];
        for (int first = 0; first < mutations.Count; first += parts[^1].Count)
        {
            if (parts.Count == StagedHolds.CountMax || cache.Find(mutations[first].Key.Span) is not { } region)
            {
                return null;
            }

            parts.Add((region, FirstBehind(region, first, mutations.Count, at => mutations[at].Key.Memory) - first));
        }

        return parts.Count > 1 ? parts : null;
    }

    internal override KvInvalidRequestException? Check(Limits limits) => null;

    internal override void Begin(ClientPump pump)
    {
        int first = 0;
        foreach ((CachedRegion region, int count) in parts)
        {
            var hold = new RegionCall(pump, this, mutations.CostOf(first, count))
            {
                Key = mutations[first].Key,
                First = first,
                MutationCount = count,
                Region = region,
            };
            WriteIdentity own = hold.Identify();
            ByteString end = mutations.SpanOf(hold).EndKey;
            _staged.Add(new() { Sequence = own.Sequence, Stamp = own.Stamp, StartKey = hold.Key, EndKey = end });
            _holds.Add(hold);
            first += count;
        }

        _abort = new RegionCall(pump, this, PrimaryKey.Length) { Key = PrimaryKey, Region = parts[^1].Region };
        WriteIdentity id = _abort.Identify();
        _transaction = new TransactionId { Session = id.Session, Sequence = id.Sequence, Stamp = id.Stamp };
        _unconfirmed.AddRange(_holds);
        _holds.ForEach(pump.DispatchSoon);
    }

    internal override CachedRegion? Find(RegionCache cache, RegionCall call) => cache.Find(call.Key.Span);

    internal override ReadOnlyMemory<byte> LookupKey(RegionCall call) => call.Key.Memory;

    internal override void OnRouted(ClientPump pump, RegionCall call, CachedRegion region)
    {
        if (!mutations.Fits(call, region))
        {
            GiveUp(pump, isInDoubt: call.MaybeExecuted);
        }
    }

    internal override void Fill(RegionCall call, Request request)
    {
        request.Step = new TransactionStep { Transaction = _transaction, Key = PrimaryKey };
        if (call == _abort)
        {
            request.Step.Kind = StepKind.Conclude;
            return;
        }

        // Holds that are sent side by side could wait in a cycle.
        request.Wait = new KeyWait();
        request.Step.Kind = StepKind.Hold;
        request.Step.Identity = call.Identify();
        request.Step.PatienceMs = (uint)patienceMs;
        request.Step.Mutations.Add(mutations.Of(call));
        if (call == _holds[^1])
        {
            request.Step.Staged.Add(_staged);
        }
    }

    internal override bool OnResult(ClientPump pump, RegionCall call, Response response)
    {
        if (response.Write is not { } result)
        {
            return false;
        }

        bool isApplied = result.Outcome == WriteOutcome.Applied;
        if (call == _abort && isApplied)
        {
            Commit(pump);
        }
        else if (!isApplied)
        {
            GiveUp(pump, isInDoubt: false);
        }
        else
        {
            pump.Parallel.IsOffered &= response.AllowsStaging;
            _unconfirmed.Remove(call);
            if (_unconfirmed.Count == 0)
            {
                Commit(pump);
            }
        }

        return true;
    }

    internal override bool OnError(ClientPump pump, RegionCall call, RegionError error)
    {
        if (call == _abort && error is { StampTooOld: not null } or { Undetermined: not null })
        {
            // It may have committed, and all may be resolved since.
            OnCallFailed(pump, call, new KvException(call.LastError!));
            return true;
        }

        bool isOfRouting = error.KindCase is RegionError.KindOneofCase.NotLeader
            or RegionError.KindOneofCase.EpochNotMatch or RegionError.KindOneofCase.RegionNotFound
            or RegionError.KindOneofCase.KeyNotInRegion or RegionError.KindOneofCase.NotReady;
        if (call == _abort || isOfRouting)
        {
            return false;
        }

        GiveUp(pump, isInDoubt: call.MaybeExecuted);
        return true;
    }

    internal override void OnCallFailed(ClientPump pump, RegionCall call, KvException error)
    {
        if (call == _abort)
        {
            pump.Finish(this, DescribeEnd("has failed", error));
        }
        else
        {
            GiveUp(pump, isInDoubt: call.MaybeExecuted);
        }
    }

    internal override Exception DescribeEnd(string what, Exception? cause)
    {
        _abort!.Pump.Abandoned.End(Held(), [.. _staged.Select(StagedHolds.SpanOf)]);
        return DescribeDoubt(what, cause);
    }

    /// <summary>The caller stops waiting. Its error says that nothing was written, if that is sure.</summary>
    public KvException Abandon(string what, Exception? cause)
    {
        // While it aborts, the successes of Holds are not noted.
        if (_isAborting
            || _unconfirmed.Find(static hold => hold is { MaybeExecuted: false, InFlight: false }) is not { } unsent)
        {
            return DescribeDoubt(what, cause);
        }

        // No Hold is sent from now on. The attempt ends in the next turn, since the pump is walking its operations.
        _isAborting = true;
        unsent.Pump.Post(() =>
        {
            if (!IsCompleted)
            {
                GiveUp(unsent.Pump, isInDoubt: false);
            }
        });
        return DescribeWriteEnd(Description, unsent, what, cause);
    }

    internal override void DetachCalls()
    {
        _holds.ForEach(static hold => hold.Detach());
        _abort?.Detach();
    }

    internal override bool Wants(Call call) => base.Wants(call) && (call == _abort || !_isAborting);

    private KvUndeterminedException DescribeDoubt(string what, Exception? cause)
    {
        string? last = _abort!.LastError ?? _unconfirmed.Find(static hold => hold.LastError is not null)?.LastError;
        return new KvUndeterminedException(
            $"{Description} {what}, and it may have been executed: {last ?? "not all regions have responded"}", cause);
    }

    private KeyHeld Held() => new() { Key = _holds[0].Key, Transaction = _transaction, Anchor = PrimaryKey };

    private void Commit(ClientPump pump)
    {
        Committed = true;
        pump.Start(new AskOperation(Held(), spans: [], ended: static () => { })
        {
            IsCommitted = true,
            Span = Span,

            // A test's clock may stand still, and then no delay ends.
            IsDelayed = DelaysCleanup && pump.Now > SubmittedAt,
        });
        pump.Finish(this, error: null);
    }

    /// <summary>If the failed Hold may have been executed, another client may commit the transaction.</summary>
    private void GiveUp(ClientPump pump, bool isInDoubt)
    {
        pump.Parallel.Pause(pump.Now);
        if (isInDoubt)
        {
            _isAborting = true;
            pump.DispatchSoon(_abort!);
            return;
        }

        pump.Start(new SettleOperation(
            pump, _transaction, PrimaryKey, committed: false,
            [.. _holds.Select(hold => (mutations.SpanOf(hold), (RegionCall?)hold))])
        {
            Span = Span,
        });
        pump.Finish(this, error: null);
    }
}
