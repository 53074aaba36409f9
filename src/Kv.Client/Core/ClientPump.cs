// Owns everything that decides in the client: operations, routes, stores, identities, retries, time. One driver turns
// it; other threads only post mail. Inside there is no thread, no await, no timer and no clock but the seam.
// Invariants: an operation completes exactly once; a call is in at most one list; what is under way to a store is
// within its window.
using Kv.Base;
using Kv.Protocol.Commands;
using Kv.Protocol.V1;
using Microsoft.Extensions.Logging;

namespace Kv.Client.Core;

/// <summary>
/// The deciding part of the client. In production a thread-pool driver turns it, in the simulator a seeded loop does.
/// Submit and the sink methods are safe from any thread; everything else belongs to the driver.
/// </summary>
internal sealed partial class ClientPump : Pump, IClientTransportSink
{
    private readonly KvClientOptions _options;
    private readonly DeterministicRandom _random;
    private readonly Mailbox<Mail> _mailbox;
    private readonly StoreBook _stores;
    private readonly RegionCache _cache = new();
    private readonly Queue<Call> _toDispatch = new();
    private readonly PriorityQueue<(Call Call, int WaitNumber), (Instant Due, ulong Order)> _waits = new();
    private readonly SendWindow _window;
    private readonly OperationList _operations = new();
    private readonly List<Call> _scratch = [];
    private readonly long _operationTimeoutMs;
    private readonly ILogger? _log;
    private IClientTransport? _transport;

    // The cluster of the first store that answered; 0 = none has. No other one is ever believed or written to.
    private ulong _clusterId;
    private ulong _waitOrder;
    private bool _hasHeard;
    private Exception? _closed;
    private volatile string? _lastFailure;

    // Set by the driver when no turn will follow; read by any thread.
    private volatile KvException? _aborted;

    // Written by any thread, with interlocked operations only: operations submitted and not completed.
    private int _outstanding;

    /// <summary>
    /// Makes a pump. <paramref name="random"/> decides the jitter; <paramref name="session"/> must be drawn anew for
    /// every client that ever lives (Once law). <see cref="SetTransport"/> must be called before the first turn.
    /// </summary>
    public ClientPump(KvClientOptions options, DeterministicRandom random, SessionId session)
    {
        _options = options;
        _random = random;
        _log = options.LoggerFactory?.CreateLogger("Kv.Client");
        _operationTimeoutMs = (long)options.OperationTimeout.TotalMilliseconds;
        _mailbox = new Mailbox<Mail>(this, options.OperationsMax);
        _stores = new StoreBook(options.Seeds);
        _window = new SendWindow(options, _stores, DispatchNow);
        Limits = new ClusterLimits(options.Limits);
        Turns = new KeyTurns(options.Clock, options.AttemptTimeout);
        Session = new WriteSession(session);
        Finder = new RouteFinder(this, _cache);
        Regions = new RegionCalls(this, _cache, _stores, Finder);
        Abandoned = new AbandonedTransactions(this);
        Site = new SiteGate(this);
        _clusterId = options.ClusterId;
        Now = Instant.Now(options.Clock);
    }

    /// <inheritdoc/>
    public override string Name => "client";

    /// <inheritdoc/>
    public override Instant NextDue
    {
        get
        {
            Instant due = _operations.Due;
            if (_waits.TryPeek(out _, out (Instant Due, ulong Order) first) && first.Due < due)
            {
                due = first.Due;
            }

            foreach (StoreLane lane in _stores.Lanes)
            {
                due = lane.AttemptsDue < due ? lane.AttemptsDue : due;
                Instant delayed = _window.DelayedDue(lane);
                due = delayed < due ? delayed : due;
            }

            return due;
        }
    }

    /// <summary>Operations submitted and not completed yet. Safe from any thread.</summary>
    public int OutstandingCount => Volatile.Read(ref _outstanding);

    /// <summary>The driver's time, read once per turn.</summary>
    internal Instant Now { get; private set; }

    /// <inheritdoc cref="StoreBook.FarthestMs"/>
    internal int FarthestMs => _stores.FarthestMs;

    internal KvClientOptions Options => _options;

    internal ClusterLimits Limits { get; }

    internal WriteSession Session { get; }

    internal RouteFinder Finder { get; }

    internal RegionCalls Regions { get; }

    internal AbandonedTransactions Abandoned { get; }

    internal SiteGate Site { get; }

    internal LateAttempts Late { get; } = new();

    /// <summary>Whether any store has responded yet.</summary>
    internal bool HasHeard => _hasHeard;

    internal ParallelCommits Parallel { get; } = new();

    internal Dictionary<(Protocol.Watching.KeyInterval, bool, int, bool), WatchOperation> SharedWatches { get; } = [];

    /// <summary>Safe from any thread.</summary>
    internal KeyTurns Turns { get; init; }

    internal List<StoreLane> Lanes => _stores.Lanes;

    internal IReadOnlyList<string> AskedSeeds => _stores.AskedOf(_options.Seeds);

    internal ulong ClusterId => _clusterId;

    /// <summary>Why a store did not respond, until one responds again. Safe from any thread.</summary>
    internal string? LastFailure => _lastFailure;

    internal RegionCache Cache => _cache;

    /// <summary>Where placement answered last; null = not known.</summary>
    internal StoreLane? PlacementLane { get; set; }

    /// <summary>Set once, before the first turn.</summary>
    public void SetTransport(IClientTransport transport)
    {
        Invariant.Require(_transport is null);
        _transport = transport;
    }

    /// <summary>
    /// Takes an operation; it is completed once, later, on the pump's turn. When its arguments are wrong, the client is
    /// full or closed it is completed with that error before this returns. Safe from any thread.
    /// </summary>
    public void Submit(ClientOperation operation)
    {
        operation.AttachTo(this);
        KvInvalidRequestException? invalid =
            operation.CheckOnce(Limits.Current) ?? RequestChecks.Reserved(operation.Mutations, _options);
        if (invalid is not null)
        {
            operation.Complete(invalid);
            return;
        }

        // A full client must still renew its locks.
        long countMax = operation.IsUrgent ? 2L * _options.OperationsMax : _options.OperationsMax;
        if (Interlocked.Increment(ref _outstanding) > countMax)
        {
            Interlocked.Decrement(ref _outstanding);
            operation.Complete(new KvUnavailableException(
                $"the client has {_options.OperationsMax} operations in progress, which is its limit (OperationsMax)"));
            return;
        }

        // Bounded by the count above.
        PostSubmitted(operation);
    }

    /// <summary>
    /// Ends every operation with <paramref name="reason"/> (writes that were sent: undetermined) and refuses new ones.
    /// Safe from any thread; takes effect on the next turn.
    /// </summary>
    public void Close(KvException reason) => _mailbox.Post(new Mail(MailKind.Close, reason));

    /// <summary>
    /// The driver's last act, after its last turn or one that has thrown. Whatever still waits or is submitted later is
    /// completed with <paramref name="reason"/>, writes in progress as undetermined.
    /// </summary>
    internal void Abort(KvException reason)
    {
        _aborted = reason;
        for (ClientOperation? operation = _operations.First; operation is not null; operation = operation.Next)
        {
            if (!operation.IsCompleted)
            {
                operation.Complete(AbortError(operation, reason));
            }
        }

        RefuseMailAfterAbort(reason);
    }

    /// <summary>
    /// Ends a transaction that lets others wait for too long. Safe from any thread; takes effect on the next turn.
    /// </summary>
    public void EndTransaction(KeyHeld held) => Post(() => Abandoned.OnHeld(held));

    /// <inheritdoc/>
    public override bool RunOnce()
    {
        Invariant.Require(_transport is not null);
        Now = Instant.Now(_options.Clock);
        bool any = ReadMail();
        any |= EndWaits();
        any |= ExpireAttempts();
        any |= ExpireOperations();
        any |= DispatchAll();
        any |= Site.HandOver(_operations);
        any |= _window.Flush(_transport, Now, _clusterId);
        return any;
    }

    /// <summary>Completes an operation and lets go of all that it holds.</summary>
    internal void Finish(ClientOperation operation, Exception? error)
    {
        Release(operation);
        ClientMetrics.OnFinished(operation, (Now.Nanoseconds - operation.SubmittedAt.Nanoseconds) / 1e6, error);
        operation.Complete(error);
    }

    /// <summary>Lets go of an operation without completing it.</summary>
    internal void Release(ClientOperation operation)
    {
        Abandoned.NoteSettling(operation, -1);
        operation.DetachCalls();
        operation.IsRunning = false;
        _operations.Remove(operation);
        Interlocked.Decrement(ref _outstanding);
    }

    /// <summary>Takes an operation that another pump has released, with its deadline. Safe from any thread.</summary>
    internal void Adopt(ClientOperation operation)
    {
        operation.MoveTo(this);
        Interlocked.Increment(ref _outstanding);
        PostSubmitted(operation);
    }

    /// <summary>Sends the call on its way later in this turn; never deeper in the stack of the caller.</summary>
    internal void DispatchSoon(Call call) => _toDispatch.Enqueue(call);

    /// <summary>Dispatches the call again after a wait. Nothing happens when nobody wants it any more.</summary>
    internal void Delay(Call call, BackoffKind kind, int floorMs = 0)
    {
        ClientMetrics.OnWait(kind);
        call.HopCount = 0;
        DispatchAfter(call, call.NextWaitMs(kind, _random, floorMs));
    }

    internal void DispatchAfter(Call call, int ms) =>
        _waits.Enqueue((call, ++call.WaitNumber), (Now.PlusMs(ms), ++_waitOrder));

    internal void Learn(RegionRoute route)
    {
        foreach (StoreInfo store in route.Stores)
        {
            _stores.Learn(store);
        }

        _cache.Learn(route);
    }

    /// <summary>The way to a store; null = its address is not known.</summary>
    internal StoreLane? LaneOf(ulong storeId) => _stores.LaneOf(storeId);

    /// <summary>Not null when, since this time, stores have responded only for another cluster.</summary>
    internal KvException? FindReplacement(Instant since) =>
        Lanes.Find(static lane => lane is { IsDown: true, IsForeign: true }) is { } foreign
            && Lanes.TrueForAll(lane => lane.IsDown || lane.LastHeardAt < since)
            && Site.Follower?.KnowsPartner() != true
            ? KvUnavailableException.Replaced(foreign.Address, foreign.LastFailure)
            : null;

    /// <summary>Names a view as nobody else does; never 0.</summary>
    internal ulong NextViewId() => Math.Max(1, _random.NextUInt64());

    internal StoreLane? LearnStore(StoreInfo store)
    {
        _stores.Learn(store);
        return _stores.LaneOf(store.Id);
    }

    private static KvException AbortError(ClientOperation operation, KvException reason) =>
        operation is RegionOperation { IsWrite: true } ? new KvUndeterminedException(reason.Message, reason) : reason;

    private void PostSubmitted(ClientOperation operation)
    {
        _mailbox.Post(new Mail(MailKind.Submit, operation));
        if (_aborted is { } reason)
        {
            RefuseMailAfterAbort(reason);
        }
    }

    private void RefuseMailAfterAbort(KvException reason)
    {
        // Nobody turns the pump any more, so its mail is for whoever comes by; one at a time.
        lock (_mailbox)
        {
            foreach (Mail mail in _mailbox.Drain())
            {
                if (mail is { Kind: MailKind.Submit, Subject: ClientOperation { IsCompleted: false } waiting })
                {
                    waiting.Complete(reason);
                }
            }
        }
    }

    private bool EndWaits()
    {
        bool any = false;
        while (_waits.TryPeek(out (Call Call, int WaitNumber) wait, out (Instant Due, ulong Order) key)
            && key.Due <= Now)
        {
            _waits.Dequeue();
            if (wait.Call.WaitNumber == wait.WaitNumber)
            {
                _toDispatch.Enqueue(wait.Call);
            }

            any = true;
        }

        return any;
    }

    /// <summary>With the calls that follow from it.</summary>
    private void DispatchNow(Call call)
    {
        call.Dispatch();
        DispatchAll();
    }

    private bool DispatchAll()
    {
        bool any = false;
        while (_toDispatch.TryDequeue(out Call? call))
        {
            call.Dispatch();
            any = true;
        }

        return any;
    }

    private bool ExpireOperations()
    {
        if (Now < _operations.Due)
        {
            return false;
        }

        foreach (ClientOperation operation in _operations.TakeExpired(Now))
        {
            EndEarly(operation, "timed out", cause: null);
        }

        return true;
    }

    private void EndEarly(ClientOperation operation, string what, Exception? cause)
    {
        long budgetMs = BudgetMs(operation);
        Exception error = operation.DescribeEnd(cause is null ? $"{what} after {budgetMs} ms" : what, cause);
        if (error is KvTimeoutException && Site.Follower?.WhyWaiting() is { } noPrimary)
        {
            error = new KvUnavailableException(noPrimary, error);
        }
        else if (error is KvTimeoutException && FindReplacement(operation.SubmittedAt) is { } replaced)
        {
            error = new KvTimeoutException($"{error.Message}; {replaced.Message}") { IsClusterReplaced = true };
        }

        Finish(operation, error is KvTimeoutException && !_hasHeard && operation is RegionOperation
            ? KvUnavailableException.NoStore(AskedSeeds, error)
            : error);
    }

    private long BudgetMs(ClientOperation operation) =>
        operation.TimeoutMs > 0 ? operation.TimeoutMs : _operationTimeoutMs;
}
