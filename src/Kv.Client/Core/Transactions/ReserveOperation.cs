using Google.Protobuf;
using Kv.Protocol;
using Kv.Protocol.V1;

namespace Kv.Client.Core;

/// <summary>
/// Reserves and reads the keys of a transaction, or releases them. It takes one region after the other in key order,
/// so that transactions do not wait in a cycle. A store without key queues only reads.
/// </summary>
/// <param name="reserved">In rising order; none overlaps another.</param>
/// <param name="id">Names the reservation; not 0.</param>
/// <param name="action">Whether to reserve or release.</param>
internal sealed class ReserveOperation(IReadOnlyList<ReservedKey> reserved, ulong id, ReservationAction action)
    : RegionOperation
{
    private readonly List<ReservedKey> _keys = [.. reserved];
    private RegionCall? _call;

    /// <summary>The keys that were read. Large values may be missing.</summary>
    public Dictionary<ByteString, GetResult> Values { get; } = [];

    /// <summary>How long the transaction has run before.</summary>
    public long WaitedMs { get; init; }

    /// <summary>Whether its caller reads the keys by itself, as an update does.</summary>
    public bool OmitsValues { get; init; }

    internal override bool IsUrgent => action == ReservationAction.Release;

    internal override string Kind => action == ReservationAction.Reserve ? "reserve" : "release";

    internal override int BatchSize => _keys.Count;

    internal override bool IsWrite => false;

    internal override SiteChange AfterSiteChange =>
        action == ReservationAction.Reserve ? SiteChange.Moves : SiteChange.Stays;

    internal override bool Queues => true;

    internal override long WaitedBeforeMs => WaitedMs;

    internal override KvInvalidRequestException? Check(Limits limits) => null;

    internal override void Begin(ClientPump pump) => Continue(pump, 0);

    internal override ReadOnlyMemory<byte> LookupKey(RegionCall call) => _keys[call.First].Key.Memory;

    internal override void OnRouted(ClientPump pump, RegionCall call, CachedRegion region)
    {
        int crossing = region.End.IsEmpty ? -1 : _keys.FindIndex(call.First, call.MutationCount, one =>
            region.IsBelowEnd(one.Key.Span) && one.End?.Span.SequenceCompareTo(region.End.Span) > 0);
        if (crossing >= 0)
        {
            var bound = ByteString.CopyFrom(region.End.Span);
            _keys.Insert(crossing + 1, _keys[crossing] with { Key = bound });
            _keys[crossing] = _keys[crossing] with { End = bound };
            call.CutTo(crossing + 1 - call.First, CostOf(call.First, crossing + 1 - call.First));
        }

        int last = call.First + call.MutationCount - 1;
        if (!region.IsBelowEnd(_keys[last].Key.Span))
        {
            int count = FirstBehind(region, call.First, last, at => _keys[at].Key.Memory) - call.First;
            call.CutTo(count, CostOf(call.First, count));
        }
    }

    internal override void Fill(RegionCall call, Request request)
    {
        request.MultiGet = new MultiGetRequest { ExistsOnly = OmitsValues || action == ReservationAction.Release };
        request.Wait.Reservation = id;
        request.Wait.Action = action;
        for (int i = 0; i < call.MutationCount; i++)
        {
            request.MultiGet.Keys.Add(_keys[call.First + i].Key);
            if (_keys[call.First + i].IsShared)
            {
                request.Wait.Shared.Add((uint)i);
            }

            if (_keys[call.First + i].End is { } end && action == ReservationAction.Reserve)
            {
                request.Wait.Ranges.Add(new ReservedRange { Index = (uint)i, EndKey = end });
            }
        }
    }

    internal override bool OnResult(ClientPump pump, RegionCall call, Response response)
    {
        if (response.MultiGet is not { } read)
        {
            return false;
        }

        for (int i = 0; i < Math.Min(read.Results.Count, call.MutationCount); i++)
        {
            Values[_keys[call.First + i].Key] = read.Results[i];
        }

        Continue(pump, call.First + call.MutationCount);
        return true;
    }

    internal override bool OnError(ClientPump pump, RegionCall call, RegionError error)
    {
        // A reservation that is not released expires. A store with a lower limit for multi-gets reserves nothing.
        bool skips = action == ReservationAction.Release || error.InvalidRequest is not null;
        if (skips)
        {
            Continue(pump, call.First + call.MutationCount);
        }

        return skips;
    }

    internal override Exception DescribeEnd(string what, Exception? cause)
    {
        string keys = OmitsValues && _keys.Count == 1
            ? $"key {KeyText.Of(_keys[0].Key.Span)}"
            : $"{_keys.Count} keys of a transaction";
        return DescribeEnd($"the wait for {keys} {what}; nothing was written", cause, _call!);
    }

    internal override void DetachCalls() => _call?.Detach();

    private void Continue(ClientPump pump, int first)
    {
        if (first == _keys.Count)
        {
            pump.Finish(this, error: null);
            return;
        }

        int count = _keys.Count - first;
        _call = new RegionCall(pump, this, CostOf(first, count)) { First = first, MutationCount = count };
        pump.DispatchSoon(_call);
    }

    private int CostOf(int first, int count) =>
        _keys.Skip(first).Take(count).Sum(static one => one.Key.Length + (one.End?.Length ?? 0));
}

/// <summary>A key of a transaction, or with an end a range; shared if the transaction only reads it.</summary>
internal readonly record struct ReservedKey(ByteString Key, bool IsShared, ByteString? End = null);
