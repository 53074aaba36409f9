// Owns the phases and requests of one attempt to commit, under an identity of its own. Invariants: the Decide follows
// all Holds and the rescan. Neither it nor a Hold of a parallel commit is ever split. No intent is discarded while the
// attempt may have committed.
using Google.Protobuf;
using Kv.Base;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;

namespace Kv.Client.Core;

/// <summary>An attempt passes through some of these, always in this order.</summary>
internal enum CommitPhase
{
    /// <summary>Finds the region of the last key, which decides.</summary>
    Routing,

    /// <summary>Holds nothing, and reads a key of each region to see that it has a quorum (Outage law).</summary>
    AwaitingRegions,
    Holding,
    Rescanning,
    Deciding,

    /// <summary>It is in doubt. The deciding region aborts it, unless it has committed.</summary>
    Asking,

    /// <summary>A store has responded that it will not commit from now on.</summary>
    Rejected,
}

internal sealed class CommitAttempt(ClientPump pump, CommitOperation commit, CommitMutations mutations)
{
    private readonly List<RegionCall> _calls = [];
    private readonly List<RegionCall> _holds = [];
    private readonly List<RegionCall> _awaited = [];
    private RegionCall? _nextHold;
    private TransactionId? _transaction;

    // Has the attempt's identity and its primary key. A parallel commit never sends it.
    private RegionCall? _decide;

    public CommitPhase Phase { get; private set; }

    public CommitPath Path { get; private set; }

    public bool IsParallel => Path == CommitPath.Parallel;

    /// <summary>How long others wait for its keys.</summary>
    public int PatienceMs { get; private set; }

    public Instant BeganAt { get; private set; }

    public int HoldCount => _holds.Count;

    public RangeRescan? Rescan { get; private set; }

    /// <summary>Whether it can take effect even if nothing more is sent.</summary>
    public bool MayHaveCommitted => Phase == CommitPhase.Asking
        || (Phase == LastPhase && _awaited.TrueForAll(static call => call.MaybeExecuted || call.InFlight));

    /// <summary>The request that it has most likely waited for.</summary>
    public RegionCall Stalled => Awaited.MaxBy(static call => (call.LastError is not null, call.InFlight))!;

    private IEnumerable<RegionCall> Awaited =>
        _awaited.Concat(Rescan?.Calls.Where(static page => !page.IsSettled) ?? []);

    private CommitPhase LastPhase => IsParallel ? CommitPhase.Holding : CommitPhase.Deciding;

    private ByteString PrimaryKey => _decide!.Key;

    /// <summary>A call that is routed, and never sent.</summary>
    public RegionCall NewStart() => Await(NewCall(mutations.LastKey));

    public void AwaitRegions(IEnumerable<ByteString> keys)
    {
        Detach();
        Enter(CommitPhase.AwaitingRegions);
        _awaited.AddRange(keys.Distinct().Select(key => NewCall(key)));
        _awaited.ForEach(pump.DispatchSoon);
    }

    /// <param name="path">One that sends mutations.</param>
    /// <param name="last">The region of the last key.</param>
    /// <param name="parts">All regions, for a parallel commit.</param>
    /// <param name="patienceMs">See <see cref="PatienceMs"/>.</param>
    public void Begin(CommitPath path, CachedRegion last, IReadOnlyList<CommitPart> parts, int patienceMs)
    {
        Invariant.Require(Phase == CommitPhase.Routing && path >= CommitPath.OneRegion);
        Detach();
        (Path, PatienceMs, BeganAt) = (path, patienceMs, pump.Now);
        Enter(CommitPhase.Holding);
        pump.Parallel.InProgressCount += IsParallel ? 1 : 0;
        foreach (CommitPart part in IsParallel ? parts : [])
        {
            RegionCall hold = NewHold(part.First, part.Count);
            Identify(hold, part.Region);
            pump.DispatchSoon(hold);
        }

        int first = mutations.Arrange(path, last);
        int count = mutations.Count - first;
        _decide = NewCall(count == 0 ? mutations.LastKey : mutations[first].Key, first, count);
        WriteIdentity id = Identify(_decide, last);
        _transaction = new TransactionId { Session = id.Session, Sequence = id.Sequence, Stamp = id.Stamp };
        if (path == CommitPath.OneRegion)
        {
            Decide();
        }
        else if (path == CommitPath.TwoPhase)
        {
            pump.DispatchSoon(NewHold(0, first));
        }
    }

    public bool Wants(RegionCall call) => !call.IsSettled && (Phase != CommitPhase.Asking || call == _awaited[0]);

    public bool Fits(RegionCall call, CachedRegion region) =>
        Path == CommitPath.OneRegion ? mutations.LiesIn(region) : mutations.Fits(call, region);

    /// <summary>Leaves the Hold what lies in the region. In order, the rest waits for its success.</summary>
    public void Split(RegionCall hold, CachedRegion region, bool isInOrder)
    {
        Invariant.Require(Phase == CommitPhase.Holding && !IsParallel);
        (int first, int count) = mutations.Cut(hold, region);
        RegionCall rest = NewHold(first, count);
        rest.InheritFrom(hold);
        if (isInOrder && !rest.IsIdentified && _nextHold is null)
        {
            _nextHold = rest;
        }
        else
        {
            pump.DispatchSoon(rest);
        }
    }

    public void Fill(RegionCall call, Request request)
    {
        switch (Phase)
        {
            case CommitPhase.AwaitingRegions:
                request.MultiGet = new MultiGetRequest { Keys = { call.Key }, ExistsOnly = true };
                break;
            case CommitPhase.Holding:
                request.Step = StepOf(StepKind.Hold, call);
                request.Step.Transaction = _transaction;
                request.Step.Key = PrimaryKey;
                request.Step.PatienceMs = (uint)PatienceMs;
                if (IsParallel && call == _holds[^1])
                {
                    request.Step.Staged.Add(_holds.Select(ToStaged));
                }

                break;
            case CommitPhase.Rescanning:
                request.Scan = Rescan!.RequestOf(call, _transaction!);
                break;
            case CommitPhase.Deciding:
                request.Step = StepOf(StepKind.Decide, call);
                request.Step.Once = commit.Once;
                request.Step.Key = call.MutationCount == 0 ? PrimaryKey : ByteString.Empty;
                request.Step.Spans.Add(mutations.SpansOf(_holds));
                Invariant.Require(call == _decide && request.Step.Identity.Stamp == _transaction!.Stamp);
                break;
            case CommitPhase.Asking:
                StepKind kind = IsParallel ? StepKind.Conclude : StepKind.Ask;
                request.Step = new TransactionStep { Kind = kind, Transaction = _transaction, Key = PrimaryKey };
                break;
            default:
                throw Invariant.Unreachable(Phase);
        }
    }

    /// <summary>Notes a success, and sends what follows it. True = nothing follows.</summary>
    public bool OnSuccess(RegionCall call)
    {
        bool wasAwaited = _awaited.Remove(call);
        Invariant.Require(wasAwaited);
        if (Phase != CommitPhase.Holding || IsParallel)
        {
            return _awaited.Count == 0;
        }

        if (_nextHold is { } next)
        {
            _nextHold = null;
            pump.DispatchSoon(next);
        }
        else if (_awaited.Count == 0)
        {
            AfterHolds();
        }

        return false;
    }

    public void Decide()
    {
        Invariant.Require(!IsParallel && _awaited.Count == 0 && Rescan is null or { IsDone: true, Conflict: null });
        Enter(CommitPhase.Deciding);
        pump.DispatchSoon(Await(_decide!));
    }

    public void Ask()
    {
        Enter(CommitPhase.Asking);
        pump.DispatchSoon(Await(NewCall(PrimaryKey)));
    }

    public void OnRejected() => Enter(CommitPhase.Rejected);

    /// <summary>It has committed: applies its intents in the background.</summary>
    public void Resolve(bool isDelayed)
    {
        Invariant.Require(MayHaveCommitted && _awaited.Count == 0);
        if (IsParallel)
        {
            StartAsk(conclusion: true, spans: [], isDelayed);
        }
        else
        {
            StartSettle(committed: true, isDelayed);
        }
    }

    public void Discard()
    {
        Invariant.Require(!MayHaveCommitted);
        StartSettle(committed: false, isDelayed: false);
    }

    /// <summary>Nobody waits for its outcome any more: ends it in the background.</summary>
    public void Abandon()
    {
        if (!MayHaveCommitted)
        {
            Discard();
        }
        else if (_holds.Count > 0)
        {
            StartAsk(conclusion: IsParallel ? false : null, mutations.SpansOf(_holds), isDelayed: false);
        }
    }

    /// <summary>Until then a Hold keeps its identity, by which it can be discarded.</summary>
    public void Detach()
    {
        pump.Parallel.InProgressCount -= IsParallel && _calls.Count > 0 ? 1 : 0;
        _calls.AddRange(Rescan?.Calls ?? []);
        foreach (RegionCall call in _calls)
        {
            if (!call.IsSettled)
            {
                call.Settle(BatchPartOutcome.NotApplied, revision: 0, error: null);
            }

            call.Detach();
        }

        _calls.Clear();
    }

    /// <summary>The region caps the stamp. Stamps far ahead would lift its floor above all that it accepts.</summary>
    private static WriteIdentity Identify(RegionCall call, CachedRegion region)
    {
        call.Region = region;
        return call.Identify();
    }

    private void Enter(CommitPhase phase)
    {
        Invariant.Require(phase > Phase);
        Phase = phase;
        _awaited.Clear();
    }

    private void AfterHolds()
    {
        Invariant.Require(_awaited.Count == 0);
        if (mutations.Ranges is not { All.Count: > 0 } ranges)
        {
            Decide();
            return;
        }

        Enter(CommitPhase.Rescanning);
        Rescan = new RangeRescan(pump, commit, ranges);
        foreach (Mutation part in _holds.SelectMany(mutations.Of).Where(static one => !one.EndKey.IsEmpty))
        {
            Rescan.Read(new KeyInterval(part.Key, part.EndKey));
        }
    }

    private RegionCall NewCall(ByteString key, int first = 0, int count = 0)
    {
        int bytes = mutations.CostOf(first, count);
        _calls.Add(new RegionCall(pump, commit, bytes) { Key = key, First = first, MutationCount = count });
        return _calls[^1];
    }

    private RegionCall NewHold(int first, int count)
    {
        _holds.Add(Await(NewCall(mutations[first].Key, first, count)));
        return _holds[^1];
    }

    private RegionCall Await(RegionCall call)
    {
        _awaited.Add(call);
        return call;
    }

    private TransactionStep StepOf(StepKind kind, RegionCall call)
    {
        // Another store may run a copy with the same idempotency key.
        WriteIdentity identity = call.Identify();
        identity.IsOnlyAttempt &= commit.Once is null;
        return new() { Kind = kind, Identity = identity, Mutations = { mutations.Of(call) } };
    }

    private StagedHold ToStaged(RegionCall hold)
    {
        WriteIdentity id = hold.Identify();
        ByteString end = mutations.SpanOf(hold).EndKey;
        return new StagedHold { Sequence = id.Sequence, Stamp = id.Stamp, StartKey = hold.Key, EndKey = end };
    }

    private void StartAsk(bool? conclusion, IReadOnlyList<KeySpan> spans, bool isDelayed)
    {
        var held = new KeyHeld { Transaction = _transaction, Anchor = PrimaryKey };
        pump.Start(new AskOperation(held, spans) { Wanted = conclusion, Span = commit.Span, IsDelayed = isDelayed });
    }

    private void StartSettle(bool committed, bool isDelayed)
    {
        (KeySpan, RegionCall?)[] sent =
            [.. _holds.Where(static hold => hold.IsIdentified).Select(hold => (mutations.SpanOf(hold), hold))];
        if (sent.Length > 0)
        {
            pump.Start(new SettleOperation(pump, _transaction!, PrimaryKey, committed, sent)
            {
                Span = commit.Span,
                IsDelayed = isDelayed,
                Receipt = committed ? commit.Receipt : null,
            });
        }
    }
}
