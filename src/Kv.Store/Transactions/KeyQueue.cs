// Owns the order in which the requests of one region get keys that transactions contend for. Invariant: a request waits
// only for a hold, for a reservation, for a read, or for a request whose caller has waited longer. Callers take regions
// in key order, so no requests wait in a cycle.
using Google.Protobuf;
using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Store.Transactions;

internal sealed class KeyQueue(RegionHandle region)
{
    /// <summary>How long a client that has died keeps others from its reserved keys.</summary>
    private const int ReservationMs = 1_000;

    /// <summary>
    /// When an admitted request has had no response for so long, nothing waits here. The store may hang and have lost
    /// the leadership without knowing it, and rejections from this queue would keep callers from trying another store.
    /// </summary>
    private const int UnansweredMsMax = 3_000;

    /// <summary>
    /// Waiting requests must not fill a client's window, through which the end of the hold may have to come. Each
    /// counts at least the minimum, so 256 of one stream wait.
    /// </summary>
    private const long CallerCostMax = 4L << 20;
    private const long CallerCostMin = 16L << 10;

    /// <summary>Up to so many waiting writers of its keys, a read goes first.</summary>
    private const int ShortQueueMax = 3;

    private const int SmallWriteKeysMax = 16;

    private readonly Dictionary<IResponseSink, long> _callerCosts = [];
    private readonly List<KeyWaiter> _waiting = [];

    // Admitted requests without a response, and reservations.
    private readonly List<KeyWaiter> _admitted = [];
    private readonly TakenKeys _taken = new();

    // A reservation cannot wait for writes that have bypassed the queue, and some write of a busy range always has. So
    // all writes queue for a while after a range was reserved, and the next run of that transaction finds it quiet.
    private Instant? _queuesAllUntil;

    public RegionHandle Region => region;

    public IReadOnlyList<KeyWaiter> Waiting => _waiting;

    /// <summary>Whether a new request could overtake a waiting one or a reservation.</summary>
    public bool IsContended =>
        _waiting.Count > 0 || _queuesAllUntil is not null || _admitted.Exists(static one => one.Reserves);

    public bool IsEmpty => _waiting.Count == 0 && _admitted.Count == 0 && _queuesAllUntil is null;

    /// <summary>Whether anything has changed since <see cref="Serve"/>.</summary>
    public bool IsChanged { get; private set; }

    public void Add(KeyWaiter waiter, Instant now)
    {
        IsChanged = true;
        _queuesAllUntil = waiter.ReservesRange ? now.PlusMs(ReservationMs) : _queuesAllUntil;
        bool hasTurn = waiter.Reservation != 0
            && _admitted.RemoveAll(one => one.Reserves && one.Reservation == waiter.Reservation) > 0;
        if (waiter.Releases)
        {
            waiter.Answer(error: null, now);
        }
        else
        {
            long rank = waiter.Rank = waiter.IsRead ? RankRead(waiter) : waiter.WaitsSince;
            _waiting.Insert(
                hasTurn || waiter.Settles ? 0 : _waiting.FindLastIndex(one => one.Rank <= rank) + 1, waiter);
        }
    }

    /// <summary>A hold may have ended without passing through here.</summary>
    public void OnReleased() => IsChanged = true;

    public void OnAnswered(KeyWaiter waiter, bool succeeded, Instant now)
    {
        IsChanged = true;
        if (waiter.Reserves && succeeded)
        {
            waiter.ReservedUntil = now.PlusMs(ReservationMs);
        }
        else
        {
            _admitted.Remove(waiter);
        }
    }

    /// <summary>
    /// Adds the requests whose turn has come to <paramref name="ready"/>, and rejects those that may not wait longer,
    /// or that exceed their share of <paramref name="costs"/>.
    /// </summary>
    public void Serve(Instant now, ulong regionTime, KeyWaitCosts costs, List<KeyWaiter> ready)
    {
        IsChanged = false;
        _admitted.RemoveAll(one => one.ReservedUntil is { } end && end <= now);
        _queuesAllUntil = _queuesAllUntil <= now ? null : _queuesAllUntil;
        _taken.Clear();
        _callerCosts.Clear();
        _admitted.ForEach(one => Take(one, isAdmitted: true));
        HoldSet? holds = region.Holds;
        bool leads = region.Leader.Peer == region.Self && !region.IsGone;
        bool hangs = _admitted.Exists(one => now.MsSince(one.AdmittedAt) >= UnansweredMsMax);
        KeyWaiter[] waiters = [.. _waiting];
        _waiting.Clear();
        foreach (KeyWaiter waiter in waiters)
        {
            if (!leads || hangs || FindObstacle(waiter, holds) is not (ByteString key, var hold))
            {
                _admitted.Add(waiter);
                ready.Add(waiter);
                Take(waiter, isAdmitted: true);
            }
            else if (waiter.Deadline <= now || hold?.IsLate(regionTime) == true || !costs.Allows(waiter)
                || _callerCosts.GetValueOrDefault(waiter.Caller) >= CallerCostMax)
            {
                RegionError error =
                    hold is null ? Errors.KeyQueued(key.Span) : Errors.KeyHeld(key.Span, hold, regionTime);
                waiter.Answer(error, now);
            }
            else
            {
                costs.Add(waiter);
                _callerCosts[waiter.Caller] =
                    _callerCosts.GetValueOrDefault(waiter.Caller) + Math.Max(waiter.Cost, CallerCostMin);
                waiter.HasWaited = true;
                _waiting.Add(waiter);
                Take(waiter, isAdmitted: false);
            }
        }
    }

    /// <summary>
    /// On its way to the log, a large write waits for the disk or in a bulk window, where small ones overtake it. So
    /// one that uses its reservation keeps its keys until it has a response.
    /// </summary>
    private static bool IsLarge(KeyWaiter write) =>
        write.Claims.Length > SmallWriteKeysMax || write.Cost > CallerCostMin;

    /// <summary>The uses by earlier requests that a claim has to wait for.</summary>
    private static KeyUse ConflictsOf(KeyClaim claim, KeyWaiter waiter) => claim.Use == KeyUse.Read
        ? KeyUse.None
        : KeyUse.Write
            | (claim.Use == KeyUse.Write ? KeyUse.Share : KeyUse.None)
            | (claim.Use == KeyUse.Write && waiter.TakesHolds ? KeyUse.Read : KeyUse.None)
            | (waiter.Reserves ? KeyUse.Admitted : KeyUse.None);

    /// <summary>
    /// A read costs the next writer a round of consensus, because that writer cannot share a log entry with the end of
    /// the hold. So it joins a long queue in the middle: frequent reads would otherwise halve the rate of commits.
    /// </summary>
    private long RankRead(KeyWaiter read)
    {
        HashSet<ByteString> keys = [.. read.Claims.Select(static claim => claim.Key)];
        List<KeyWaiter> writers =
            _waiting.FindAll(one => !one.IsRead && Array.Exists(one.Claims, claim => keys.Contains(claim.Key)));
        return writers.Count <= ShortQueueMax ? long.MinValue : writers[(writers.Count / 2) - 1].Rank;
    }

    private (ByteString Key, Hold? Hold)? FindObstacle(KeyWaiter waiter, HoldSet? holds)
    {
        ByteString? queued = null;
        bool isRetry = waiter.TakesHolds
            && holds?.Ranges.Any(one => one.Hold.Transaction == waiter.Transaction) == true;
        foreach (KeyClaim claim in waiter.Claims)
        {
            foreach ((ByteString key, Hold hold) in claim.BlockingHolds(holds))
            {
                isRetry |= hold.Transaction == waiter.Transaction;

                // A write may follow the end of a hold into the same log entry; a read needs it applied.
                if (!isRetry && !(waiter.IsWrite && IsEnding(hold)))
                {
                    return (key, hold);
                }
            }

            if ((_taken.UsesOf(claim) & ConflictsOf(claim, waiter)) != KeyUse.None)
            {
                queued ??= claim.Key;
            }
        }

        return queued is null || isRetry ? null : (queued, null);
    }

    private bool IsEnding(Hold hold) => region.Settling?.Transaction == hold.Transaction
        || _admitted.Exists(one => one.Settles && one.Transaction == hold.Transaction);

    private void Take(KeyWaiter waiter, bool isAdmitted)
    {
        // Otherwise a stream of overlapping reads of a free key would keep its writers waiting.
        if (waiter is { IsRead: true, HasWaited: false })
        {
            return;
        }

        bool leavesNothing = isAdmitted && waiter is { IsWrite: true, TakesHolds: false, ChecksRanges: false }
            && !(waiter.Reservation != 0 && IsLarge(waiter));
        foreach (KeyClaim claim in waiter.Claims)
        {
            KeyUse left = claim.Use == KeyUse.Write ? KeyUse.Admitted : KeyUse.None;
            _taken.Add(leavesNothing ? claim with { Use = left } : claim);
        }
    }
}
