// Owns what one worker knows of a queue: which jobs it could start, and when each lane is worth a scan. It does no IO,
// and is only a hint: the claim decides who runs a job. Invariant: a job that it has seen and not offered has made its
// lane due by the time at which the job can start. Thread-safe.
using System.Security.Cryptography;

namespace Kv.Client.Queues;

/// <summary>A job that seems free to start.</summary>
/// <param name="Row">Its key, value and revision.</param>
/// <param name="Key">The parts of its key.</param>
/// <param name="Record">Without an expired claim; null = the job is malformed.</param>
/// <param name="IsExcused">Its claim has expired in an outage, so that attempt does not count.</param>
internal sealed record OfferedJob(KeyValueEntry Row, JobKey Key, JobRecord? Record, bool IsExcused = false);

internal sealed class JobBoard(QueueKeys keys, KvWorkerOptions options, TimeProvider clock)
{
    /// <summary>The time after which offers are stale, and lanes without a watch are scanned again.</summary>
    private const long FreshMs = 1_000;

    /// <summary>Bounds the effect of a clock that is set forward.</summary>
    private const long WaitMsMax = 60_000;

    /// <summary>
    /// For so long, a scan continues after the lane's last page. From the head it would step over all deleted jobs.
    /// </summary>
    private const long ContinueMs = 5_000;

    private readonly Lock _lock = new();
    private readonly long _begun = clock.GetTimestamp();
    private readonly Lane[] _lanes = [.. Enumerable.Range(0, QueueKeys.LaneCount).Select(static _ => new Lane())];
    private readonly Queue<OfferedJob> _offers = new();

    // The jobs that are offered or running here, each with its last change since.
    private readonly Dictionary<KvBytes, KvChange?> _own = [];
    private int _lane = RandomNumberGenerator.GetInt32(QueueKeys.LaneCount);
    private long _offeredMs;
    private OfferedJob? _suspect;

    /// <summary>The jobs of a gateway's board have none, since a claim reads its job again.</summary>
    public bool DropsPayloads { get; init; }

    public bool IsEmpty
    {
        get
        {
            lock (_lock)
            {
                return _own.Count == 0;
            }
        }
    }

    private long NowMs => (long)clock.GetElapsedTime(_begun).TotalMilliseconds;

    public OfferedJob? Take()
    {
        lock (_lock)
        {
            if (NowMs - _offeredMs > FreshMs)
            {
                DropOffers();
            }

            return _offers.TryDequeue(out OfferedJob? job) ? job : null;
        }
    }

    /// <summary>Returns the next lane that is due, in turn; null = none is.</summary>
    public int? BeginScan(bool isWatched)
    {
        lock (_lock)
        {
            long nowMs = NowMs;
            for (int step = 0; step < QueueKeys.LaneCount; step++)
            {
                _lane = (_lane + 1) % QueueKeys.LaneCount;
                if (_lanes[_lane].DueMs <= nowMs)
                {
                    _lanes[_lane].BeginScan(nowMs, isWatched);
                    return _lane;
                }
            }

            return null;
        }
    }

    /// <summary>The token of the lane's next page; null = its head.</summary>
    public string? PositionOf(int lane) => _lanes[lane].Position;

    /// <summary>Returns whether the scan should read another page.</summary>
    public bool OnPage(int lane, KvPage page)
    {
        lock (_lock)
        {
            bool areDue = page.Rows.All(row => Consider(row, keys.Parse(row.Key.Span)!.Value, mayOffer: true));
            _lanes[lane].Position = areDue ? page.ContinuationToken : null;
            if (_lanes[lane].Position is null)
            {
                return false;
            }

            if (_offers.Count > 0)
            {
                ScanAt(lane, 0);
            }

            return _offers.Count == 0;
        }
    }

    /// <summary>A new job needs no scan if it can start at once, and no lane with older jobs is due.</summary>
    public void OnChanges(KvChanges changes)
    {
        lock (_lock)
        {
            bool isIdle = UntilNextScan() > TimeSpan.Zero;
            foreach (KvChange change in changes.Reverse().DistinctBy(static one => (KvBytes)one.Key).Reverse())
            {
                if (change.Kind is KvChangeKind.Reset or KvChangeKind.RangeDeleted)
                {
                    ScanAll();
                }
                else if (keys.Parse(change.Key.Span) is not { } key)
                {
                    continue;
                }
                else if (_own.ContainsKey(change.Key))
                {
                    _own[change.Key] = DropsPayloads ? WithoutPayload(change) : change;
                }
                else if (change.Kind == KvChangeKind.Delete)
                {
                    _lanes[key.Lane].Claims.Remove(change.Key);
                }
                else
                {
                    var row = new KeyValueEntry(change.Key, change.Value, change.Revision);
                    Consider(row, key, mayOffer: isIdle && _own.Count < options.Concurrency);
                }
            }
        }
    }

    /// <summary>Ends the offer if the watch has shown that another worker has taken the job.</summary>
    public bool TryDropTaken(OfferedJob job)
    {
        lock (_lock)
        {
            if (_own[job.Row.Key] is not { } change
                || (change.Kind == KvChangeKind.Put && change.Revision <= job.Row.Revision))
            {
                return false;
            }

            Forget(job);
            if (change.Kind == KvChangeKind.Put)
            {
                Consider(new KeyValueEntry(change.Key, change.Value, change.Revision), job.Key, mayOffer: false);
            }

            return true;
        }
    }

    /// <summary>The job has ended, or only waits for its last write. Another suspect may run now.</summary>
    public void OnLeftSlot(OfferedJob job)
    {
        lock (_lock)
        {
            if (ReferenceEquals(_suspect, job))
            {
                _suspect = null;
                ScanAll();
            }
        }
    }

    /// <summary>A worker that meets another in a lane leaves it, and continues at a random one.</summary>
    public void OnEnded(OfferedJob job, JobOutcome outcome)
    {
        lock (_lock)
        {
            Forget(job);
            if (outcome != JobOutcome.Completed)
            {
                ScanAt(job.Key.Lane, 0);
            }

            if (outcome == JobOutcome.Missed && (_offers.Count == 0 || _offers.Peek().Key.Lane == job.Key.Lane))
            {
                DropOffers();
                _lane = RandomNumberGenerator.GetInt32(QueueKeys.LaneCount);
            }
        }
    }

    /// <summary>
    /// The cluster has failed a call, or delayed it for so long. It may have done the same to others' renewals.
    /// </summary>
    public void OnOutage(TimeSpan time)
    {
        if (time.TotalMilliseconds < FreshMs)
        {
            return;
        }

        lock (_lock)
        {
            foreach (SeenClaim seen in _lanes.SelectMany(lane => lane.Claims.Values.Concat(lane.EarlierClaims.Values)))
            {
                seen.HasMetOutage |= 2 * time.TotalMilliseconds >= seen.ClaimMs;
            }
        }
    }

    public void ScanAll()
    {
        lock (_lock)
        {
            Array.ForEach(_lanes, static lane => lane.DueMs = 0);
        }
    }

    public TimeSpan UntilNextScan()
    {
        lock (_lock)
        {
            return TimeSpan.FromMilliseconds(Math.Clamp(_lanes.Min(static lane => lane.DueMs) - NowMs, 0, WaitMsMax));
        }
    }

    private static byte[] HeaderOf(ReadOnlyMemory<byte> value) =>
        value.Span[..(Protocol.JobFormat.HeaderBytesOf(value.Span) + 1)].ToArray();

    private static KvChange WithoutPayload(KvChange change) =>
        new() { Kind = change.Kind, Key = change.Key, Value = HeaderOf(change.Value), Revision = change.Revision };

    /// <summary>False = the job is delayed, and so are those after it in its lane.</summary>
    private bool Consider(KeyValueEntry row, JobKey key, bool mayOffer)
    {
        // It is read first, so that a jump of the clock cannot make the next scan late.
        long nowMs = NowMs;
        long delayMs = key.DueMs == 0 ? 0 : key.DueMs - clock.GetUtcNow().ToUnixTimeMilliseconds();
        if (delayMs > 0)
        {
            ScanAt(key.Lane, nowMs + Math.Min(delayMs, WaitMsMax));
            return false;
        }

        if (_own.ContainsKey(row.Key))
        {
            // The attempt to take it may still fail.
            if (_lanes[key.Lane].EarlierClaims.TryGetValue(row.Key, out SeenClaim? earlier))
            {
                _lanes[key.Lane].Claims.TryAdd(row.Key, earlier);
            }

            return true;
        }

        row = DropsPayloads ? row with { Value = HeaderOf(row.Value) } : row;
        JobRecord? record = key.Id is null ? null : JobRecord.Parse(row.Value);
        long waitMs = 0;
        bool isExcused = false;
        if (record is { Claim: not null })
        {
            SeenClaim seen = SeeClaim(row, record.ClaimMs, _lanes[key.Lane]);
            waitMs = seen.SinceMs + seen.ClaimMs - NowMs;
            isExcused = seen.HasMetOutage;
            record = JobRules.TakeOver(record, isExcused);
        }

        if (waitMs <= 0 && _suspect is not null && IsSuspect(record))
        {
            waitMs = FreshMs;
        }

        if (waitMs > 0 || !mayOffer)
        {
            ScanAt(key.Lane, nowMs + waitMs);
            return true;
        }

        var job = new OfferedJob(row, key, record, isExcused);
        _suspect = IsSuspect(record) ? job : _suspect;
        _own.Add(row.Key, null);
        _offers.Enqueue(job);
        _offeredMs = NowMs;
        return true;
    }

    /// <summary>
    /// A job that kills its worker also ends the jobs beside it, and they all return together. A worker runs only one
    /// such job at a time, so that the others keep their attempts.
    /// </summary>
    private bool IsSuspect(JobRecord? record) =>
        record is { Error: JobRecord.ExpiredError } && record.Attempts >= Math.Min(2, options.AttemptsMax - 1);

    /// <summary>Since when this worker has seen the claim without a renewal. No other clock counts.</summary>
    private SeenClaim SeeClaim(KeyValueEntry row, int claimMs, Lane lane)
    {
        SeenClaim? seen = lane.Claims.GetValueOrDefault(row.Key) ?? lane.EarlierClaims.GetValueOrDefault(row.Key);
        if (seen?.Revision != row.Revision)
        {
            seen = new SeenClaim(row.Revision, NowMs, claimMs);
        }

        lane.Claims[row.Key] = seen;
        return seen;
    }

    private void ScanAt(int lane, long dueMs) => _lanes[lane].DueMs = Math.Min(_lanes[lane].DueMs, dueMs);

    private void DropOffers()
    {
        while (_offers.TryDequeue(out OfferedJob? job))
        {
            Forget(job);
            ScanAt(job.Key.Lane, 0);
        }
    }

    private void Forget(OfferedJob job)
    {
        _own.Remove(job.Row.Key);
        OnLeftSlot(job);
    }

    private sealed record SeenClaim(ulong Revision, long SinceMs, int ClaimMs)
    {
        public bool HasMetOutage { get; set; }
    }

    private sealed class Lane
    {
        private long _headMs;

        public long DueMs { get; set; }

        public string? Position { get; set; }

        public Dictionary<KvBytes, SeenClaim> Claims { get; private set; } = [];

        /// <summary>Those before the last scan from the head. Claims that it does not find are forgotten.</summary>
        public Dictionary<KvBytes, SeenClaim> EarlierClaims { get; private set; } = [];

        /// <summary>Only a scan from the head finds all jobs, so the lane stays due after any other.</summary>
        public void BeginScan(long nowMs, bool isWatched)
        {
            if (Position is null || nowMs - _headMs >= ContinueMs)
            {
                _headMs = nowMs;
                Position = null;
                DueMs = isWatched ? long.MaxValue : nowMs + FreshMs;
                EarlierClaims = Claims;
                Claims = [];
            }
        }
    }
}
