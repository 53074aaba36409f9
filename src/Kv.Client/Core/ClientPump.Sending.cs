using Kv.Base;

namespace Kv.Client.Core;

// Which store a call is queued for, and what follows when its attempt times out.
public sealed partial class ClientPump
{
    /// <summary>
    /// Puts the call in the queue of a store; it is sent when the store's window allows. A store that did not answer
    /// last is only asked whether it does again, when another one has a peer of the region: that one knows the leader,
    /// or becomes it.
    /// </summary>
    internal void Queue(Call call, StoreLane lane)
    {
        if (!lane.IsDown && call is RegionCall { AttemptCount: 0, Operation.IsDelayed: true })
        {
            lane.Delay(call, Now);
        }
        else if (!lane.IsDown)
        {
            lane.Ready.Add(call);
        }
        else if (call is RegionCall { Region: { } region } && FindAnswering(region, call.Rotation) is { } other)
        {
            var probe = new ProbeCall(region.Id);
            lane.BeginProbe(probe);
            lane.Ready.Add(probe);
            other.Ready.Add(call);
        }
        else
        {
            lane.BeginProbe(call);
            lane.Ready.Add(call);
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

    /// <summary>
    /// Whether nothing at all came from the store for the time of a full attempt. A lookup gives up sooner and tries
    /// elsewhere, but that alone says nothing about the store.
    /// </summary>
    private bool IsSilentSince(StoreLane lane, Instant sentAt) =>
        lane.LastHeardAt <= sentAt && Now.MsSince(sentAt) >= (long)_options.AttemptTimeout.TotalMilliseconds;

    /// <summary>A retry has a longer timeout, which it need not sit out on a store that is found silent.</summary>
    private void AddCallsWithAnotherWay(StoreLane lane)
    {
        for (Call? call = lane.Flying.First; call is not null; call = call.NextInList)
        {
            if (call is RegionCall { AttemptTimeoutCount: > 0, Region: { } region } && call.AttemptDeadline > Now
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
            Instant next = Instant.Never;
            bool silent = false;
            for (Call? call = lane.Flying.First; call is not null; call = call.NextInList)
            {
                if (call.AttemptDeadline <= Now)
                {
                    _scratch.Add(call);
                    silent |= IsSilentSince(lane, call.SentAt);
                }
                else if (call.AttemptDeadline < next)
                {
                    next = call.AttemptDeadline;
                }
            }

            lane.AttemptsDue = next;
            if (silent)
            {
                FailLane(lane, "no response within AttemptTimeout");
                AddCallsWithAnotherWay(lane);
            }

            foreach (Call call in _scratch)
            {
                _window.Land(call);
                call.AttemptTimeoutCount++;
                call.OnInDoubt(lane);
            }

            _scratch.Clear();
        }

        return any;
    }
}
