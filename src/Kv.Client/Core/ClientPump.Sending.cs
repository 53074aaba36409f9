using Kv.Base;

namespace Kv.Client.Core;

// Which store a call is queued for, and what follows when its attempt times out.
internal sealed partial class ClientPump
{
    /// <summary>
    /// Puts the call in the queue of a store; it is sent when the store's window allows. A store that did not answer
    /// last is only asked whether it does again, when another one has a peer of the region: that one knows the leader,
    /// or becomes it.
    /// </summary>
    internal void Queue(Call call, StoreLane lane)
    {
        ReplaceSuspectConnection(lane, call);
        call.Lane = lane;
        call.SentAt = Now;
        if (!lane.IsDown && call is RegionCall { AttemptCount: 0, Operation.IsDelayed: true })
        {
            lane.Delay(call, Now);
        }
        else if (!lane.IsDown)
        {
            lane.Ready.Add(call, Now);
        }
        else if (call is RegionCall { Region: { } region } && FindAnswering(region, call.Rotation) is { } other)
        {
            var probe = new ProbeCall(region.Id, isLarge: lane.WasSilentLately(Now));
            lane.BeginProbe(probe);
            ReplaceSuspectConnection(other, call);
            other.Ready.Add(call, Now);
        }
        else
        {
            lane.BeginProbe(call);
        }
    }

    /// <summary>
    /// A retry after a timeout does not use a connection that has been silent too. A firewall that has forgotten one
    /// connection has often forgotten all.
    /// </summary>
    private void ReplaceSuspectConnection(StoreLane lane, Call call)
    {
        if (!lane.IsDown && call.AttemptTimeoutCount == 0)
        {
            return;
        }

        long silentMs = Now.MsSince(Instant.Later(lane.LastHeardAt, lane.ReconnectedAt));
        if (2 * silentMs >= _options.AttemptTimeout.TotalMilliseconds && _transport!.Reconnect(lane.Address))
        {
            lane.ReconnectedAt = Now;
            _window.TakeParked(lane).ForEach(DispatchSoon);
        }
    }

    private StoreLane? FindAnswering(CachedRegion region, int rotation)
    {
        for (int i = 0; i < region.StoreIds.Length; i++)
        {
            ulong storeId = region.StoreIds[(int)((uint)(rotation + i) % (uint)region.StoreIds.Length)];
            if (_stores.LaneOf(storeId) is { IsDown: false } lane)
            {
                return lane;
            }
        }

        return null;
    }

    /// <summary>A retry has a longer timeout, which it need not sit out on a store that is found silent.</summary>
    private void AddCallsWithAnotherWay(StoreLane lane)
    {
        for (Call? call = lane.Flying.First; call is not null; call = call.NextInList)
        {
            if (call is RegionCall { AttemptTimeoutCount: > 0, Region: { } region }
                && FindAnswering(region, call.Rotation) is not null)
            {
                _scratch.Add(call);
            }
        }
    }

    private bool ExpireAttempts()
    {
        bool any = false;
        foreach (StoreLane lane in _stores.Lanes)
        {
            if (Now < lane.AttemptsDue)
            {
                continue;
            }

            any = true;
            Invariant.Require(_scratch.Count == 0);
            if (_window.FindExpired(lane, Now, _scratch))
            {
                FailLane(lane, "no response within AttemptTimeout");
                lane.OnSilent(Now);
                AddCallsWithAnotherWay(lane);
            }

            foreach (Call call in _scratch.Where(static call => call.InFlight))
            {
                Late.Add(call);
                _window.Land(call);
                call.AttemptTimeoutCount++;
                call.OnInDoubt(lane);
            }

            _scratch.Clear();
        }

        return any;
    }
}
