// Owns how long a call may queue behind others to one store, by the time that it has left (Deadline law). Only results
// count: a rejection is quick, and a region without a quorum says nothing about the others.
using Kv.Base;

namespace Kv.Client.Core;

internal sealed class ResponseTimes
{
    /// <summary>A request may queue for this part of the time that it can spare.</summary>
    private const int QueuePart = 4;

    /// <summary>Queueing below this part of a timeout limits nothing.</summary>
    private const int NoticeablePart = 32;

    /// <summary>A slow disk may take seconds for more of both, and its first results would come too late.</summary>
    private const int UnmeasuredCountMax = 128;
    private const int UnmeasuredBytesMax = 1024 * 1024;

    /// <summary>With so few round trips in a timeout, a window that only doubles would open too late.</summary>
    private const int FewRoundTrips = 12;
    private const int DistantGrowthMax = 16;

    private readonly DelayWindow _window = new();

    /// <summary>Whether calls waited for each other at the last result, at the store or in the client.</summary>
    public bool IsQueueing { get; private set; }

    /// <summary>What a request takes while requests queue; otherwise 0.</summary>
    public long ExpectedMs => IsQueueing ? (long)_window.LightMs + (long)_window.QueuedMs : 0;

    /// <summary>Called with each result.</summary>
    /// <param name="call">Of the request.</param>
    /// <param name="inFlightCount">With the request.</param>
    /// <param name="ms">What it took.</param>
    public void Note(Call call, int inFlightCount, long ms)
    {
        // The first requests of a wave are no light load: they wait behind the waves of other stores and clients.
        bool wasLight = IsLight(call.SentWith) && (!IsQueueing || inFlightCount <= DelayWindow.LightCountMax);
        _window.Note(call.SentWith.Bytes, wasLight, inFlightCount, ms);
        IsQueueing = call.Lane!.HasBacklog || _window.QueuedMs > call.TimeoutMs / NoticeablePart;
    }

    /// <summary>Whether the call would queue only briefly, with so much in flight.</summary>
    public bool Allows(Call call, (int Count, long Bytes) load, Instant now)
    {
        if (!IsQueueing || IsLight(load))
        {
            long bytesMax = Math.Max(UnmeasuredBytesMax, (long)UnmeasuredCountMax * call.CostBytes);
            return _window.GrowthOf(load.Bytes) <= DelayWindow.GrowthMax || load.Count <= UnmeasuredCountMax
                || load.Bytes <= bytesMax;
        }

        double leftMs = call.Deadline.MsSince(now);
        double queueMsMax = (leftMs - _window.LightMs) / QueuePart;
        if (now < call.Lane!.OverloadedUntil)
        {
            // The calls that an overload has left behind keep the store busy, but its queue short.
            queueMsMax *= leftMs / call.TimeoutMs;
        }

        bool isDistant = FewRoundTrips * _window.LightMs > call.TimeoutMs;
        return _window.Allows(load.Bytes, queueMsMax, isDistant ? DistantGrowthMax : DelayWindow.GrowthMax);
    }

    private static bool IsLight((int Count, long Bytes) load) =>
        load.Count == 1 || load is { Count: <= DelayWindow.LightCountMax, Bytes: <= DelayWindow.LightBytesMax };
}
