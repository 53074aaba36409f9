// Owns how region calls find their store and what each answer leads to: the typed reaction to every region error. The
// stores are the truth and placement a hint: what an error says about regions and leaders is believed before any
// lookup.
using System.Globalization;
using Kv.Base;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

internal sealed class RegionCalls(ClientPump pump, RegionCache cache, StoreBook stores, RouteFinder finder)
{
    // Two stores that point at each other, or an epoch that flips, may cost this many requests without a wait in
    // between.
    private const int HopsMax = 3;

    /// <summary>One read in so many that may go to any store goes to one that is not known to be the nearest.</summary>
    private const uint ExploreEvery = 32;

    /// <summary>
    /// An operation without a deadline waits for memory so many times, which take some seconds.
    /// </summary>
    private const int MemoryWaitsMax = 12;

    private uint _nearestCount;

    public void Dispatch(RegionCall call)
    {
        if (!call.Wanted)
        {
            return;
        }

        if (call.UnreservedBytes > 0 && !call.TryReserveResponse())
        {
            OnNoMemory(call);
            return;
        }

        CachedRegion? region = call.Operation.Find(cache, call);
        if (region is null)
        {
            finder.Await(call);
            return;
        }

        if (pump.Site.TryHold(call))
        {
            return;
        }

        call.Region = region;
        if (call.Operation.FindBacklog(pump, call) is { } busy)
        {
            call.IsPlaceholder = true;
            pump.Queue(call, busy);
            return;
        }

        call.Operation.OnRouted(pump, call, region);
        if (!call.Wanted)
        {
            return;
        }

        // A nearest store that could not answer has said who can.
        StoreLane? near = call.Operation.AsksNearest && call.LastError is null ? Nearest(region) : null;
        if ((near ?? ChooseLane(region, call)) is { } lane)
        {
            pump.Queue(call, lane);
        }
        else
        {
            finder.Refresh(region);
            call.Rotation++;
            call.LastError ??= DescribeUnreachable(region);
            pump.Delay(call, BackoffKind.StoreUnreachable);
        }
    }

    /// <summary>Whether the region's leader is known, and its store was reachable and heard within the time.</summary>
    public bool HasLeader(CachedRegion region, long heardWithinMs = long.MaxValue) =>
        stores.LaneOf(region.LeaderStoreId) is { IsDown: false } lane
        && pump.Now.MsSince(lane.LastHeardAt) <= heardWithinMs;

    /// <summary>
    /// An attempt was not sent, or not answered: another peer is asked; it knows the leader or becomes it.
    /// </summary>
    public void OnUnanswered(RegionCall call)
    {
        Invariant.Require(call.Region is not null && call.Lane is not null);
        StoreLane lane = call.Lane;
        call.LastError = $"{call.Region} at {lane.Address}: {lane.WhyUnanswered}";
        call.Silent = lane;
        call.Rotation++;
        if (lane.StoreId == call.Region.LeaderStoreId && !lane.IsDown)
        {
            // The store answers others: it may have been cut off from its quorum. Ask who leads.
            call.Region.LeaderStoreId = 0;
        }

        finder.Refresh(call.Region);
        if (call.Wanted)
        {
            Hop(call, BackoffKind.NoLeader);
        }
    }

    public void OnResponse(RegionCall call, StoreLane lane, Response response)
    {
        call.Silent = null;
        RegionError? error = response.ResultCase == Response.ResultOneofCase.Error ? response.Error
            : response.ResultCase == Response.ResultOneofCase.Scan ? response.Scan.RegionError
            : response.ResultCase == Response.ResultOneofCase.MultiGet ? response.MultiGet.RegionError
            : null;
        CachedRegion region = call.Region!;
        region.Time = error?.StampTooOld is { } refused ? RegionTimeEstimate.Of(refused.RegionTime, pump.Now)
            : response.ResultCase == Response.ResultOneofCase.Write
                ? RegionTimeEstimate.Of(response.RegionTime, pump.Now)
            : region.Time.AtLeast(response.RegionTime, pump.Now);
        if (error?.MaybeApplied == true)
        {
            call.MarkMaybeExecuted();
        }

        if (error is not null)
        {
            OnError(call, lane, error);
            return;
        }

        pump.Site.Serving = lane;
        if (call.Wanted && !call.Operation.OnResult(pump, call, response))
        {
            // An answer that is neither a result nor an error says nothing about what was done.
            call.MarkMaybeExecuted();
            call.LastError = $"{call.Region} at {lane.Address}: a response of the wrong kind ({response.ResultCase})";
            pump.Delay(call, BackoffKind.RegionMiss);
        }
    }

    private void OnError(RegionCall call, StoreLane lane, RegionError error)
    {
        string? earlierError = call.LastError;
        call.LastError = string.Create(
            CultureInfo.InvariantCulture, $"{call.Region} at {lane.Address}: {error.KindCase}: {error.Message}");
        bool hasLeftSession = error is { Undetermined: not null, MaybeApplied: false } && call.TryLeaveSession();
        if (call.Wanted && (DenialRetry.TryStart(pump, call, error) || call.Operation.OnError(pump, call, error)))
        {
            return;
        }

        switch (error.KindCase)
        {
            case RegionError.KindOneofCase.KeyHeld:
                OnKeyHeld(call, error.KeyHeld, earlierError);
                break;
            case RegionError.KindOneofCase.NotLeader:
                OnNotLeader(call, lane, error.NotLeader);
                break;
            case RegionError.KindOneofCase.EpochNotMatch:
                OnEpochNotMatch(call, lane, error.EpochNotMatch);
                break;
            case RegionError.KindOneofCase.RegionNotFound:
                OnRegionNotFound(call, lane);
                break;
            case RegionError.KindOneofCase.KeyNotInRegion:
                OnKeyNotInRegion(call, error.KeyNotInRegion);
                break;
            case RegionError.KindOneofCase.ServerIsBusy when error.ServerIsBusy.DiskFull is { } full:
                OnDiskFull(call, error, full);
                break;
            case RegionError.KindOneofCase.ServerIsBusy when error.ServerIsBusy.ResponseBytes > 0:
                OnLargeResponse(call, error.ServerIsBusy.ResponseBytes);
                break;
            case RegionError.KindOneofCase.ServerIsBusy:
                Wait(call, BackoffKind.ServerBusy, (int)Math.Min(error.ServerIsBusy.RetryAfterMs, 60_000));
                break;
            case RegionError.KindOneofCase.LogFull:
                Wait(call, BackoffKind.ServerBusy);
                break;
            case RegionError.KindOneofCase.StampTooOld:
                OnStampTooOld(call, error.StampTooOld);
                break;
            case RegionError.KindOneofCase.Undetermined:
                OnUndetermined(call, error, hasLeftSession);
                break;
            case RegionError.KindOneofCase.InvalidRequest:
                OnInvalidRequest(call, error);
                break;
            case RegionError.KindOneofCase.NotReady
                when error.NotReady.DataDamaged is { } damaged && !call.MaybeExecuted:
                OnDataDamaged(call, error, damaged);
                break;
            case RegionError.KindOneofCase.NotReady:
                call.Region!.Deny(lane.StoreId);
                TurnAway(call, BackoffKind.NoLeader);
                break;
            case RegionError.KindOneofCase.DeadlineExceeded:
                Wait(call, BackoffKind.RegionMiss);
                break;
            case RegionError.KindOneofCase.NotPlacementLeader:
            case RegionError.KindOneofCase.None:
            default:
                // A kind from a newer server, or one that makes no sense here: look again and ask elsewhere.
                TurnAway(call, BackoffKind.RegionMiss);
                break;
        }
    }

    private void OnKeyHeld(RegionCall call, KeyHeld held, string? earlierError)
    {
        call.HasQueued = true;
        call.LastError += pump.Abandoned.DescribeWait(held);

        // Between two status queries, neither the client nor the store knows which region the outcome waits for.
        if (earlierError is not null && earlierError.StartsWith(call.LastError, StringComparison.Ordinal))
        {
            call.LastError = earlierError;
        }

        pump.Abandoned.OnHeld(held);
        Wait(call, BackoffKind.KeyHeld);
    }

    private void OnLargeResponse(RegionCall call, uint bytes)
    {
        call.UnreservedBytes = bytes;
        if (call.Wanted)
        {
            Hop(call, BackoffKind.ServerBusy);
        }
    }

    private void OnNoMemory(RegionCall call)
    {
        if (MayWaitForMemory(call))
        {
            Wait(call, BackoffKind.ServerBusy);
        }
        else
        {
            call.Operation.OnCallFailed(pump, call, new KvTimeoutException("no memory was free for a large response"));
        }
    }

    private static bool MayWaitForMemory(RegionCall call)
    {
        if (call.Deadline == Instant.Never)
        {
            return call.MemoryWaitCount < MemoryWaitsMax;
        }

        // Only a write of one call that is not in doubt is known to have no effect.
        bool mayHaveEffect = call.Operation.IsWrite && (call.MaybeExecuted || call.Operation is not RelayOperation);
        return mayHaveEffect || call.Operation.Budget?.MayWait != false;
    }

    private void OnNotLeader(RegionCall call, StoreLane lane, NotLeader notLeader)
    {
        if (notLeader.LeaderStore is not null)
        {
            stores.Learn(notLeader.LeaderStore);
        }

        CachedRegion region = cache.FindById(call.Region!.Id) ?? call.Region;
        region.Deny(lane.StoreId);
        ulong named = notLeader.LeaderStore?.Id is > 0 ? notLeader.LeaderStore.Id : notLeader.Leader?.StoreId ?? 0;
        if (named == 0 || named == lane.StoreId)
        {
            TurnAway(call, BackoffKind.NoLeader);
            return;
        }

        region.LeaderStoreId = named;
        if (stores.LaneOf(named) is not { } leaderLane)
        {
            // A leader whose address nobody told.
            TurnAway(call, BackoffKind.NoLeader);
        }
        else if (leaderLane.IsDown && !leaderLane.MayProbe(pump.Now))
        {
            // This peer has not noticed yet that its leader is gone.
            call.Rotation++;
            Wait(call, BackoffKind.NoLeader);
        }
        else
        {
            Hop(call, BackoffKind.NoLeader);
        }
    }

    private void OnEpochNotMatch(RegionCall call, StoreLane lane, EpochNotMatch mismatch)
    {
        foreach (RegionRoute route in mismatch.CurrentRegions)
        {
            pump.Learn(route);
            if (cache.FindById(route.Region?.Id ?? 0) is not { } region)
            {
                continue;
            }

            if (route.Region?.Epoch?.Version < region.Version)
            {
                // This store lags, and may stay cut off from the leader.
                region.Deny(lane.StoreId);
            }
            else if (route.LeaderPeerId == 0)
            {
                // A new region campaigns first where the one it came from is led (Split law).
                region.GuessLeader(lane.StoreId);
            }
        }

        HopIfRegionChanged(call);
    }

    private void OnKeyNotInRegion(RegionCall call, KeyNotInRegion wrong)
    {
        if (wrong.Region is not null)
        {
            pump.Learn(wrong.Region);
        }

        HopIfRegionChanged(call);
    }

    private void OnRegionNotFound(RegionCall call, StoreLane lane)
    {
        CachedRegion region = call.Region!;
        region.Deny(lane.StoreId);
        region.NotFoundCount++;
        if (region.NotFoundCount > 2 * region.StoreIds.Length)
        {
            cache.Drop(region);
        }

        TurnAway(call, BackoffKind.RegionMiss);
    }

    private void OnStampTooOld(RegionCall call, StampTooOld refused)
    {
        if (call.MaybeExecuted)
        {
            Fail(call, $"the region has forgotten the outcomes of writes this old: {call.LastError}");
            return;
        }

        pump.Session.OnRegionTime(refused.RegionTime);
        if (call.Wanted)
        {
            call.StampAnew(refused.RegionTime);
            Hop(call, BackoffKind.RegionMiss);
        }
    }

    private void OnUndetermined(RegionCall call, RegionError error, bool hasLeftSession)
    {
        if (hasLeftSession && call.Wanted && !call.MaybeExecuted)
        {
            call.ForgetIdentity();
            Hop(call, BackoffKind.RegionMiss);
            return;
        }

        if (!call.Operation.IsWrite || error.MaybeApplied)
        {
            // A read may always be asked again; a write may with the same identity, for the region remembers it.
            TurnAway(call, BackoffKind.RegionMiss);
            return;
        }

        call.MarkMaybeExecuted();
        Fail(call, call.LastError!);
    }

    private void OnInvalidRequest(RegionCall call, RegionError error)
    {
        bool mayMove = pump.Site.OnRejected(error);
        if (call.MaybeExecuted)
        {
            Fail(call, call.LastError!);
        }
        else if (mayMove && call.Operation.WaitsForPrimary)
        {
            // The switchover may also be undone.
            Wait(call, BackoffKind.StoreUnreachable);
        }
        else if (mayMove && call.Wanted)
        {
            var rejection = new KvReadOnlyException(error.Message) { WaitKey = call.Operation.LookupKey(call) };
            call.Operation.OnCallFailed(pump, call, rejection);
        }
        else if (call.Wanted)
        {
            string field = error.InvalidRequest.Field;
            string message = error.Message.Length > 0 ? error.Message : "the store rejected the request as invalid";
            call.Operation.OnCallFailed(pump, call, KvAccessDeniedException.Of(error)
                ?? new KvInvalidRequestException(field, field.Length > 0 ? $"{field}: {message}" : message));
        }
    }

    /// <summary>
    /// Somebody has to make room, which may take days: the caller is told at once. Unless an earlier attempt is in
    /// doubt; then only its outcome says what is true, and it may come within the time budget.
    /// </summary>
    private void OnDiskFull(RegionCall call, RegionError error, DiskFull full)
    {
        if (call.MaybeExecuted || !call.Operation.IsWrite)
        {
            Wait(call, BackoffKind.ServerBusy, (int)Math.Min(error.ServerIsBusy.RetryAfterMs, 60_000));
        }
        else if (call.Wanted)
        {
            var cause = new KvDiskFullException($"{call.Region}: {error.Message}", [.. full.StoreIds])
            {
                QuotaPrefix = full.QuotaPrefix.Memory,
            };
            call.Operation.OnCallFailed(pump, call, cause);
        }
    }

    /// <summary>Nobody has the data but the store that cannot read it: no waiting helps.</summary>
    private void OnDataDamaged(RegionCall call, RegionError error, DataDamaged damaged)
    {
        if (call.Wanted)
        {
            string message = $"{call.Region}: {error.Message}";
            call.Operation.OnCallFailed(
                pump, call, new KvDataDamagedException(message, damaged.StoreId) { IsLost = damaged.IsLost });
        }
    }

    private void Fail(RegionCall call, string reason)
    {
        if (call.Wanted)
        {
            call.Operation.OnCallFailed(
                pump,
                call,
                call.MaybeExecuted
                    ? new KvUndeterminedException($"a write was sent and may have been executed: {reason}")
                    : new KvException(reason));
        }
    }

    private void HopIfRegionChanged(RegionCall call)
    {
        CachedRegion asked = call.Region!;
        if (call.Operation.Find(cache, call) is { } found && (found.Id != asked.Id || found.Version != asked.Version))
        {
            Hop(call, BackoffKind.RegionMiss);
        }
        else
        {
            TurnAway(call, BackoffKind.RegionMiss);
        }
    }

    /// <summary>Asks for a fresh look at the region, and another peer after a wait.</summary>
    private void TurnAway(RegionCall call, BackoffKind kind)
    {
        finder.Refresh(call.Region!);
        call.Rotation++;
        Wait(call, kind);
    }

    /// <summary>At once when that has not happened too often in a row, otherwise after a wait.</summary>
    private void Hop(RegionCall call, BackoffKind kind)
    {
        if (call.HopCount < HopsMax)
        {
            call.HopCount++;
            pump.DispatchSoon(call);
        }
        else
        {
            Wait(call, kind);
        }
    }

    private void Wait(RegionCall call, BackoffKind kind, int floorMs = 0) => pump.Delay(call, kind, floorMs);

    /// <summary>
    /// The store that answers soonest; now and then another one, since what is known of it may have changed.
    /// </summary>
    private StoreLane? Nearest(CachedRegion region)
    {
        if (++_nearestCount % ExploreEvery == 0)
        {
            ulong other = region.StoreIds[(int)(_nearestCount / ExploreEvery % (uint)region.StoreIds.Length)];
            if (stores.LaneOf(other) is { IsDown: false } explored)
            {
                return explored;
            }
        }

        StoreLane? nearest = null;
        foreach (ulong storeId in region.StoreIds)
        {
            if (stores.LaneOf(storeId) is { IsDown: false } lane
                && (nearest is null || lane.AnswerNanoseconds < nearest.AnswerNanoseconds))
            {
                nearest = lane;
            }
        }

        return nearest;
    }

    /// <summary>
    /// The leader when it answers, or may be tried again; else a peer on a store that answers, rather not on the one
    /// that has just been silent; else one that may be tried again.
    /// </summary>
    private StoreLane? ChooseLane(CachedRegion region, RegionCall call)
    {
        if (stores.LaneOf(region.LeaderStoreId) is { } leader && (!leader.IsDown || leader.MayProbe(pump.Now)))
        {
            return leader;
        }

        StoreLane? spare = null;
        for (int i = 0; i < region.StoreIds.Length; i++)
        {
            ulong storeId = region.StoreIds[(int)((uint)(call.Rotation + i) % (uint)region.StoreIds.Length)];
            if (stores.LaneOf(storeId) is not { } lane)
            {
                continue;
            }

            if (!lane.IsDown && lane != call.Silent)
            {
                return lane;
            }

            if (spare is null && (!lane.IsDown || lane.MayProbe(pump.Now)))
            {
                spare = lane;
            }
        }

        return spare;
    }

    private string DescribeUnreachable(CachedRegion region)
    {
        foreach (ulong storeId in region.StoreIds)
        {
            if (stores.LaneOf(storeId) is { } lane)
            {
                return $"{region}: none of its stores is reachable; {lane.Address}: {lane.LastFailure}";
            }
        }

        return $"{region}: the address of none of its stores is known";
    }
}
