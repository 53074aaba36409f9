// Owns how long a store takes to respond, and how much of that requests spend behind each other (Deadline law). Only
// results count: a rejection is quick, and a region without a quorum says nothing about the others.
using Kv.Base;

namespace Kv.Client.Core;

internal sealed class ResponseTimes
{
    /// <summary>
    /// A light load is always sent. Its time is that of distance and disks, and not of queues. It is so small because
    /// the loads of all stores add up on the client's line.
    /// </summary>
    private const int LightCountMax = 2;
    private const int LightBytesMax = 256 * 1024;

    /// <summary>A request may queue for this part of the time that it can spare.</summary>
    private const int QueuePart = 4;

    /// <summary>Queueing below this part of a timeout limits nothing.</summary>
    private const int NoticeablePart = 32;

    /// <summary>A measurement says little about a greater load.</summary>
    private const int GrowthMax = 2;

    /// <summary>A slow disk may take seconds for more of both, and its first results would come too late.</summary>
    private const int UnmeasuredCountMax = 128;
    private const int UnmeasuredBytesMax = 1024 * 1024;

    /// <summary>The means are over so many results and a quarter of the window.</summary>
    private const int MeanCountMin = 8;

    private long _lightMs = long.MaxValue;
    private double _meanQueuedMs;
    private double _meanBytes;

    /// <summary>Whether calls waited for each other at the last result, at the store or in the client.</summary>
    public bool IsQueueing { get; private set; }

    /// <summary>What a request takes while requests queue; otherwise 0.</summary>
    public long ExpectedMs => IsQueueing ? _lightMs + (long)_meanQueuedMs : 0;

    /// <summary>Called with each result.</summary>
    /// <param name="call">Of the request.</param>
    /// <param name="inFlightCount">With the request.</param>
    /// <param name="ms">What it took.</param>
    public void Note(Call call, int inFlightCount, long ms)
    {
        // The first requests of a wave are no light load: they wait behind the waves of other stores and clients.
        bool wasLight = IsLight(call.SentWith) && (!IsQueueing || inFlightCount <= LightCountMax);
        _lightMs = wasLight ? ms : Math.Min(_lightMs, ms);
        long queuedMs = ms - _lightMs;
        int count = (inFlightCount / 4) + MeanCountMin;
        _meanQueuedMs += (queuedMs - _meanQueuedMs) / count;
        _meanBytes += (call.SentWith.Bytes - _meanBytes) / count;
        IsQueueing = call.Lane!.HasBacklog || _meanQueuedMs > call.TimeoutMs / NoticeablePart;
    }

    /// <summary>Whether the call would queue only briefly, with so much in flight.</summary>
    public bool Allows(Call call, (int Count, long Bytes) load, Instant now)
    {
        double growth = load.Bytes / _meanBytes;
        if (!IsQueueing || IsLight(load))
        {
            long bytesMax = Math.Max(UnmeasuredBytesMax, (long)UnmeasuredCountMax * call.CostBytes);
            return growth <= GrowthMax || load.Count <= UnmeasuredCountMax || load.Bytes <= bytesMax;
        }

        double leftMs = call.Deadline.MsSince(now);
        double queueMsMax = (leftMs - _lightMs) / QueuePart;
        if (now < call.Lane!.OverloadedUntil)
        {
            // The calls that an overload has left behind keep the store busy, but its queue short.
            queueMsMax *= leftMs / call.TimeoutMs;
        }

        return growth <= GrowthMax && growth * _meanQueuedMs <= queueMsMax;
    }

    private static bool IsLight((int Count, long Bytes) load) =>
        load.Count == 1 || (load.Count <= LightCountMax && load.Bytes <= LightBytesMax);
}
