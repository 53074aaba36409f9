// Owns the delivery of one write mode to the regions of a range. Invariant: it succeeds only when every key was in a
// region that has applied the mode, whatever was split or merged meanwhile (Read-only law).
using Google.Protobuf;
using Kv.Protocol;
using Kv.Protocol.V1;
using Kv.Protocol.Watching;

namespace Kv.Client.Core;

/// <param name="mode">With epoch 0 it changes nothing, and only reads.</param>
/// <param name="keys">The regions that have any of these keys get the mode.</param>
internal sealed class WriteModeOperation(WriteMode mode, KeyInterval keys) : RegionOperation
{
    private const int RequestBytes = 64;

    /// <summary>The calls that have not succeeded, each with the keys that it still has to reach.</summary>
    private readonly Dictionary<RegionCall, KeyInterval> _open = [];

    /// <summary>The newest mode of these regions. Valid once completed without error.</summary>
    public WriteMode Newest { get; private set; } = new();

    /// <summary>Null = the caller has to be an administrator.</summary>
    public DemotionGrant? Grant { get; init; }

    /// <summary>Whether regions whose keys are lost serve all callers afterwards.</summary>
    public bool OpensLostKeys { get; init; }

    internal override bool IsUrgent => true;

    internal override string Kind => "write_mode";

    /// <summary>Sending a mode again does no harm.</summary>
    internal override bool IsWrite => false;

    internal override KvInvalidRequestException? Check(Limits limits) => null;

    internal override void Begin(ClientPump pump) => Send(pump, keys);

    internal override void OnRouted(ClientPump pump, RegionCall call, CachedRegion region) =>
        MaybeSplit(pump, call, ByteString.CopyFrom(region.End.Span));

    internal override void Fill(RegionCall call, Request request)
    {
        request.WriteMode = mode;
        request.Grant = Grant;
        request.OpensLostKeys = OpensLostKeys;
    }

    internal override bool OnResult(ClientPump pump, RegionCall call, Response response)
    {
        if (response.WriteMode is not { Region: { } region } result)
        {
            return false;
        }

        if (!new KeyInterval(region.StartKey, region.EndKey).Contains(call.Key))
        {
            call.LastError = $"region {region.Id} was split";
            pump.Delay(call, BackoffKind.RegionMiss);
            return true;
        }

        // A standby has the intents of its services at all times, and the primary's keys replace all others.
        if (result.HasWriteIntents && mode.Kind is WriteModeKind.Maintenance or WriteModeKind.Demoted)
        {
            call.LastError = $"a transaction in region {region.Id} has not ended";
            pump.Delay(call, BackoffKind.KeyHeld);
            return true;
        }

        Newest = WriteModes.Newer(Newest, result.Mode)!;
        MaybeSplit(pump, call, region.EndKey);
        _open.Remove(call);
        call.Detach();
        if (_open.Count == 0)
        {
            pump.Finish(this, error: null);
        }

        return true;
    }

    internal override Exception DescribeEnd(string what, Exception? cause) =>
        DescribeEnd($"a request for the write mode {what}", cause, _open.Keys.First());

    internal override void DetachCalls()
    {
        foreach (RegionCall call in _open.Keys)
        {
            call.Detach();
        }
    }

    internal override bool Wants(Call call) => base.Wants(call) && _open.ContainsKey((RegionCall)call);

    /// <summary>Gives the keys after the region's end a call of their own.</summary>
    private void MaybeSplit(ClientPump pump, RegionCall call, ByteString regionEnd)
    {
        KeyInterval range = _open[call];
        if (!regionEnd.IsEmpty && range.IsBelowEnd(regionEnd))
        {
            _open[call] = range with { End = regionEnd };
            Send(pump, range with { Start = regionEnd });
        }
    }

    private void Send(ClientPump pump, KeyInterval range)
    {
        var call = new RegionCall(pump, this, RequestBytes) { Key = range.Start, MutationCount = 1 };
        _open.Add(call, range);
        pump.DispatchSoon(call);
    }
}
