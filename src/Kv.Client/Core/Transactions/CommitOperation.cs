// Owns the commit of one transaction: what each response means for the attempt, and further attempts, until one has
// taken effect or a condition does not hold (Verdict law). CommitPaths chooses the path of each.
using Google.Protobuf;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>Conditions and writes of any keys that take effect together or not at all.</summary>
internal sealed class CommitOperation : RegionOperation
{
    /// <summary>Most keys of a transaction.</summary>
    public const int KeysMax = Limits.TransactionKeysMax;

    /// <summary>Most key and value bytes of a transaction.</summary>
    public const int BytesMax = 8 * 1024 * 1024;

    private const int PatienceMs = 1_000;
    private const int PatienceMsMax = 10_000;

    // Twice as many as a transaction takes that waits for nobody.
    private const int PatienceRoundTrips = 12;

    // The same for each region whose keys are held only after those of the one before.
    private const int PatienceRoundTripsPerRegion = 4;

    private readonly CommitMutations _mutations;

    // Null only for a commit without mutations.
    private CommitAttempt _attempt = null!;
    private RegionOutages _outages = null!;

    // The attempt's place in the commit window of that call's lane; null = it has none.
    private RegionCall? _start;
    private long _waitedForKeysMs;
    private bool _isRetry;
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

    /// <summary>The conditions that did not hold, as far as known.</summary>
    public IReadOnlyList<KvConflict> Failures { get; private set; } = [];

    /// <summary>Their keys.</summary>
    public IEnumerable<ReadOnlyMemory<byte>> Conflicts => Failures.Select(static failure => failure.Key);

    /// <summary>Attempts given up because others held the keys.</summary>
    public int CollisionCount { get; private set; }

    internal CommitTurn Turn { get; init; }

    /// <summary>See <see cref="TransactionStep.Once"/>.</summary>
    internal TransactionId? Once { get; init; }

    /// <summary>Rows of its ranges that are known to have a TTL. Others cost an attempt.</summary>
    internal IEnumerable<ByteString> ExpiringRows { get; init; } = [];

    /// <summary>Null = the caller only wants to know whether it has committed.</summary>
    internal CommitReceipt? Receipt { get; init; }

    /// <summary>That of the last attempt; null = none has begun.</summary>
    internal CommitPath? Path { get; private set; }

    internal ByteString LastKey => _mutations.LastKey;

    internal override string Kind => "commit";

    internal override IReadOnlyList<Mutation> Mutations => _mutations.Given;

    internal override int BatchSize => _mutations.GivenCount;

    internal override bool IsWrite => true;

    /// <summary>Once it has begun. A transaction that is half sent would hold its keys, and end in doubt.</summary>
    internal override bool IsUrgent => _attempt is { Phase: not CommitPhase.Routing };

    internal override bool Queues => true;

    internal override ClientPump? BoundTo => Turn.Site;

    /// <summary>Its intents would hold the switchover up.</summary>
    internal override bool WaitsForPrimary => false;

    internal override SiteChange AfterSiteChange => _attempt.MayHaveCommitted ? SiteChange.Stays : SiteChange.Ends;

    internal override long WaitedBeforeMs => Turn.WaitedMs;

    internal override int AttemptMsMax => _attempt.IsParallel ? _attempt.PatienceMs : int.MaxValue;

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
            (Committed, Path) = (true, CommitPath.NoRequest);
            pump.Finish(this, error: null);
            return;
        }

        // A client that commits one transaction after another will soon send requests that the cleanup can join.
        _delaysSettling = pump.Abandoned.SettlingCount > 0 && Turn.Reservation == 0 && Receipt is null;
        _needsIntents = Turn.NeedsIntents;
        _outages = new RegionOutages(pump);
        pump.DispatchSoon(NewAttempt(pump));
    }

    /// <summary>A transaction waits once, as a whole, at the slowest of its stores.</summary>
    internal override StoreLane? FindBacklog(ClientPump pump, RegionCall call)
    {
        bool isStart = _attempt.Phase == CommitPhase.Routing && !call.IsPlaceholder;
        if (!isStart || !pump.Lanes.Exists(static lane => lane.IsBusy))
        {
            return null;
        }

        StoreLane? slowest = FindSlowestBusyLane(pump);

        // After an earlier attempt or run, it waits again only where begun work piles up.
        bool hadTurn = Path is not null || Turn.Yields || Turn.Reservation != 0;
        return hadTurn && slowest?.Ready.Urgent.Count <= slowest?.WindowCount ? null : slowest;
    }

    internal override void OnRouted(ClientPump pump, RegionCall call, CachedRegion region)
    {
        switch (_attempt.Phase)
        {
            case CommitPhase.Routing:
                EnterWindow(pump, call, region);
                BeginAttempt(pump, region);
                break;
            case CommitPhase.AwaitingRegions or CommitPhase.Asking:
                break;
            case var _ when _outages.TryNoteStall(_attempt, call):
                _lastError = call.LastError ?? $"{region} has no reachable leader";
                GiveUp(pump);
                break;
            case CommitPhase.Holding when !_attempt.IsParallel && !_attempt.Fits(call, region):
                _attempt.Split(call, region, IsInOrder);
                break;
            case CommitPhase.Holding or CommitPhase.Deciding when !_attempt.Fits(call, region):
                _lastError = $"{region} does not hold all keys any more";
                GiveUp(pump);
                break;
        }
    }

    internal override void Fill(RegionCall call, Request request)
    {
        _attempt.Fill(call, request);
        request.Wait.Reservation = request.Step?.Identity is null ? 0 : Turn.Reservation;
        request.Wait.MaxMs = MayWait() ? request.Wait.MaxMs : 0;
    }

    internal override bool OnResult(ClientPump pump, RegionCall call, Response response)
    {
        switch (_attempt.Phase, response)
        {
            case (CommitPhase.AwaitingRegions, _):
                OnRegionResponded(pump, call);
                return true;
            case (CommitPhase.Rescanning, { Scan: { } page }):
                OnPage(pump, call, page);
                return true;
            case (CommitPhase.Rescanning, _) or (_, { Write: null }):
                return false;
            case (_, { Write.Outcome: WriteOutcome.Applied }):
                OnApplied(pump, call, response);
                return true;
            default:
                return OnRejected(pump, call, response.Write);
        }
    }

    /// <summary>Errors that mean something else here than for other writes.</summary>
    internal override bool OnError(ClientPump pump, RegionCall call, RegionError error)
    {
        _lastError = call.LastError;
        bool isForgotten = error is { StampTooOld: not null } or { Undetermined: not null };
        bool endsAttempt;
        switch (_attempt.Phase)
        {
            case CommitPhase.AwaitingRegions when error is { KeyHeld: not null } or { InvalidRequest: not null }
                or { NotReady.DataDamaged: not null }:
                OnRegionResponded(pump, call);
                return true;
            case CommitPhase.Asking when isForgotten:
                // It may have taken effect, and all may be settled since. If not, nothing of it ever will be.
                _attempt.OnRejected();
                Fail(pump, Definite(InDoubt(_lastError)));
                return true;
            case CommitPhase.AwaitingRegions or CommitPhase.Asking:
                return false;
            case CommitPhase.Holding when _attempt.IsParallel:
                // The two-phase commit that follows deals with all but routing.
                endsAttempt = error is
                { NotLeader: null, EpochNotMatch: null, RegionNotFound: null, KeyNotInRegion: null, NotReady: null };
                break;
            case var phase when isForgotten:
                // Only a Hold that was surely not executed can get a new stamp.
                pump.Session.OnRegionTime(error.StampTooOld?.RegionTime ?? 0);
                endsAttempt = phase == CommitPhase.Deciding || call.MaybeExecuted || error.StampTooOld is null;
                break;
            default:
                endsAttempt = TryNoteCollision(pump, error) || TryNoteDeclinedRanges(error);
                break;
        }

        if (endsAttempt)
        {
            GiveUp(pump);
        }

        return endsAttempt;
    }

    internal override void OnCallFailed(ClientPump pump, RegionCall call, KvException error)
    {
        if (_attempt is { IsParallel: true, Phase: CommitPhase.Holding })
        {
            GiveUp(pump);
        }
        else if (_attempt.MayHaveCommitted)
        {
            Fail(pump, Definite(error.MaybeApplied ? error : InDoubt(error.Message)));
        }
        else
        {
            Fail(pump, error.MaybeApplied ? new KvException($"{Describe()}: {error.Message}") : error);
        }
    }

    internal override Exception DescribeEnd(string what, Exception? cause)
    {
        // Each attempt has new requests, so their counters say nothing about the earlier ones.
        RegionCall stalled = _attempt.Stalled;
        string attempts = stalled.LastError is null && _lastError is not null
            ? $"tried {_retryCount + 1} times; last error: {_lastError}"
            : stalled.Describe();
        string tried = $"waited for {stalled.Region?.ToString() ?? "a route"}; {attempts}";
        Exception error = Definite(DescribeWriteEnd($"{Describe()} {what}", _attempt.MayHaveCommitted, tried, cause));
        _attempt.Abandon();
        return cause is OperationCanceledException && error is not KvException { MaybeApplied: true } ? cause : error;
    }

    internal override void DetachCalls()
    {
        _attempt?.Detach();
        _start?.Lane!.Commits.Leave();
        (_start, _waitedForKeysMs) = (null, 0);
    }

    internal override bool Wants(Call call) => base.Wants(call) && _attempt.Wants((RegionCall)call);

    /// <summary>A rescan could wait in a cycle, as could holds sent side by side or beside a reservation.</summary>
    private bool MayWait() => _attempt.Phase switch
    {
        CommitPhase.Holding => !Turn.Yields && (IsInOrder || (_attempt.HoldCount == 1 && Turn.Reservation == 0)),
        CommitPhase.Deciding => !Turn.Yields,
        _ => false,
    };

    private RegionCall NewAttempt(ClientPump pump)
    {
        DetachCalls();
        Receipt?.BeginAttempt();
        _attempt = new CommitAttempt(pump, this, _mutations);
        return _attempt.NewStart();
    }

    private StoreLane? FindSlowestBusyLane(ClientPump pump) => Enumerable.Range(0, _mutations.Count)
        .Select(place => pump.LaneOf(pump.Cache.Find(_mutations[place].Key.Span)?.LeaderStoreId ?? 0))
        .Where(static lane => lane is { IsBusy: true, IsDown: false })
        .MaxBy(static lane => lane!.Times.ExpectedMs);

    private void EnterWindow(ClientPump pump, RegionCall start, CachedRegion last)
    {
        start.Lane = pump.LaneOf(last.LeaderStoreId);
        _start = start.Lane is null ? null : start;
        start.Lane?.Commits.Enter(start, pump.Now);
    }

    private void BeginAttempt(ClientPump pump, CachedRegion last)
    {
        bool isInOneRegion = _mutations.LiesIn(last);
        IReadOnlyList<CommitPart> parts = isInOneRegion ? [] : _mutations.FindParts(pump.Cache);
        CommitPath path = CommitPaths.Choose(_mutations.ToFacts() with
        {
            RegionCount = isInOneRegion ? 1 : parts.Count,
            HasIdempotencyKey = Once is not null,
            LeaderDeclinesRanges = _needsIntents,
            IsRetry = _isRetry || Turn.Reservation != 0,
            NeedsReceipt = Receipt is not null,
            IsBusy = !pump.Parallel.IsWorthwhile(pump.Now, pump.OutstandingCount - pump.Abandoned.SettlingCount),
        });
        int patienceMs = ChoosePatienceMs(Math.Max(pump.FarthestMs, pump.Parallel.WriteMs / 2));
        if (path == CommitPath.OneRegion || _outages.MayBegin(last, parts, patienceMs))
        {
            Path = path;
            _attempt.Begin(path, last, parts, patienceMs);
            return;
        }

        IEnumerable<ByteString> others = parts.SkipLast(1).Select(part => _mutations[part.First].Key);
        _attempt.AwaitRegions([_outages.StalledKey ?? LastKey, .. others, LastKey]);
    }

    private void OnRegionResponded(ClientPump pump, RegionCall read)
    {
        read.Region!.LeaderStoreId = read.Region.LeaderStoreId == 0 ? read.Lane!.StoreId : read.Region.LeaderStoreId;
        if (_attempt.OnSuccess(read))
        {
            _outages.OnResponded();
            pump.DispatchSoon(NewAttempt(pump));
        }
    }

    /// <summary>A transaction that was aborted for being slow asks for more time.</summary>
    private int ChoosePatienceMs(int roundTripMs)
    {
        long roundTrips = PatienceRoundTrips + (IsInOrder ? PatienceRoundTripsPerRegion * _regionCount : 0);
        long expectedMs = Math.Max(roundTrips * roundTripMs, PatienceMs);
        return (int)Math.Min(expectedMs << Math.Min(_abortCount, 4), PatienceMsMax);
    }

    private void OnApplied(ClientPump pump, RegionCall call, Response response)
    {
        _delaysSettling &= response.WaitedMs == 0;
        _waitedForKeysMs += response.WaitedMs;
        Receipt?.OnApplied([.. _mutations.Of(call)], response.Write, _attempt.Phase == CommitPhase.Deciding);
        if (_attempt.Phase == CommitPhase.Holding)
        {
            pump.Parallel.OnHeld(response, _attempt.IsParallel, pump.Now.MsSince(call.SentAt));
        }

        if (_attempt.OnSuccess(call))
        {
            _start?.Lane!.Commits.OnCommitted(_start, _waitedForKeysMs, pump.Now);

            // A test's clock may stand still, and then no delay ends.
            _attempt.Resolve(isDelayed: _delaysSettling && CollisionCount == 0 && pump.Now > SubmittedAt);
            (Committed, Outcome) = (true, WriteOutcome.Applied);
            pump.Finish(this, error: null);
        }
    }

    /// <summary>False = an outcome that no step has.</summary>
    private bool OnRejected(ClientPump pump, RegionCall call, WriteResult result)
    {
        Outcome = result.Outcome;
        bool isOfValue =
            Outcome is WriteOutcome.NotANumber or WriteOutcome.NumberOverflow or WriteOutcome.ValueTooLarge;
        if (!isOfValue && Outcome is not (WriteOutcome.ConditionFailed or WriteOutcome.TransactionAborted))
        {
            return false;
        }

        _attempt.OnRejected();
        if (_attempt.IsParallel)
        {
            GiveUp(pump);
        }
        else if (isOfValue)
        {
            Fail(pump, new KvValueException(
                $"{Describe()}: a key's value does not allow the add or append ({Outcome}); nothing was written"));
        }
        else if (Outcome == WriteOutcome.ConditionFailed)
        {
            Failures = Results.ToConflicts(result, call.MutationCount, place => _mutations[call.First + place].Key);
            Fail(pump, error: null);
        }
        else
        {
            _lastError = "another request waited too long for its keys and aborted it";
            _abortCount++;
            CollisionCount++;
            GiveUp(pump);
        }

        return true;
    }

    private void OnPage(ClientPump pump, RegionCall call, ScanResponse page)
    {
        RangeRescan rescan = _attempt.Rescan!;
        rescan.OnPage(call, page);
        if (rescan.Conflict is { } key)
        {
            Outcome = WriteOutcome.ConditionFailed;
            Failures = [new KvConflict { Key = key.Memory, CurrentDropped = true }];
            Fail(pump, error: null);
        }
        else if (rescan is { IsDone: true, Expiring: [] })
        {
            // Also without writes: only its success proves that the intents stood during the rescan.
            _attempt.Decide();
        }
        else if (rescan.IsDone)
        {
            _mutations.Ranges!.Hold(rescan.Expiring);
            GiveUp(pump);
        }
    }

    private bool TryNoteCollision(ClientPump pump, RegionError error)
    {
        if (error.KeyHeld is null || MayWait())
        {
            return false;
        }

        pump.Abandoned.OnHeld(error.KeyHeld);
        _hasYielded = Turn.Yields;
        CollisionCount++;
        return true;
    }

    private bool TryNoteDeclinedRanges(RegionError error)
    {
        if (Path != CommitPath.OneRegion || _mutations.Ranges is null || error.NeedsIntents is null)
        {
            return false;
        }

        _needsIntents = true;
        _hasYielded = Turn.Yields && error.NeedsIntents is { IsContended: true };
        return true;
    }

    /// <summary>The attempt does not go on. The next one begins once this one is sure to have no effect.</summary>
    private void GiveUp(ClientPump pump)
    {
        if (_attempt.IsParallel)
        {
            pump.Parallel.Pause(pump.Now);
        }

        if (_attempt.MayHaveCommitted)
        {
            _attempt.Ask();
            return;
        }

        _attempt.Discard();
        _isRetry = true;
        _retryCount += _attempt.IsParallel ? 0 : 1;
        _regionCount = Math.Max(_regionCount, _attempt.HoldCount);
        _mutations.BeginAttempt();
        if (_hasYielded)
        {
            pump.Finish(this, error: null);
        }
        else if (_mutations.CheckSize() is { } exceeded)
        {
            pump.Finish(this, exceeded);
        }
        else if (_retryCount <= 1)
        {
            pump.DispatchSoon(NewAttempt(pump));
        }
        else
        {
            pump.Delay(NewAttempt(pump), BackoffKind.KeyHeld, 1 << Math.Min(_retryCount, 5));
        }
    }

    /// <summary>Ends the commit; without an error, a condition did not hold.</summary>
    private void Fail(ClientPump pump, Exception? error)
    {
        _attempt.Abandon();
        pump.Finish(this, error);
    }

    private KvUndeterminedException InDoubt(string? why) =>
        new($"{Describe()} was sent and may have been executed: {why}");

    private Exception Definite(Exception error) => error is KvUndeterminedException && _mutations.IsReadOnly
        ? error.InnerException ?? new KvTimeoutException(
            $"the reads of a transaction could not be validated in time; nothing was written: {_lastError}")
        : error;

    private string Describe() => $"transaction of {_mutations.GivenCount} reads and writes";
}
