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

    /// <summary>One measurement says nothing about a much greater load.</summary>
    private const int GrowthMax = 8;

    /// <summary>A request may queue for this part of its time. A transaction needs up to three in a row.</summary>
    private const int QueuePart = 4;

    private long _lightMs;
    private long _lastMs;
    private Instant _lastAt;
    private double _bytesMax = double.PositiveInfinity;
    private Instant _limitedUntil;

    /// <summary>Called with each result, while its request still counts as in flight.</summary>
    /// <param name="call">Of the request.</param>
    /// <param name="bytes">What the request counts in the window.</param>
    /// <param name="ms">What it took.</param>
    /// <param name="now">The time.</param>
    public void Note(Call call, int bytes, long ms, Instant now)
    {
        _lightMs = IsLight(call.SentWith) ? ms : Math.Min(_lightMs, ms);
        (_lastMs, _lastAt) = (ms, now);
        double growth = (double)call.TimeoutMs / QueuePart / (ms - _lightMs);
        if (growth >= GrowthMax && !call.Lane!.HasBacklog)
        {
            _limitedUntil = default;
            return;
        }

        // One result moves the limit by one request, since it may have been quick or slow by chance.
        double most = now < _limitedUntil ? _bytesMax + bytes : double.PositiveInfinity;
        double fitting = growth >= GrowthMax ? most : Math.Min(most, call.SentWith.Bytes * growth);
        _bytesMax = Math.Max(fitting, Math.Min(most, call.Lane!.FlyingBytes - bytes));

        // The window may be full of requests that will get no result.
        _limitedUntil = now.PlusMs(call.TimeoutMs / 2);
    }

    /// <summary>
    /// The time of the last result, which counts for as long as it took; after that this is 0. Its queueing counts
    /// twice. Otherwise the last calls of an overload would keep the queue full until their deadline.
    /// </summary>
    public long ExpectedMs(Instant now) => now.MsSince(_lastAt) < _lastMs ? _lastMs + (_lastMs - _lightMs) : 0;

    /// <summary>Whether a request would queue only briefly, with so much in flight.</summary>
    public bool Allows((int Count, long Bytes) load, Instant now) =>
        now >= _limitedUntil || load.Bytes <= _bytesMax || IsLight(load);

    private static bool IsLight((int Count, long Bytes) load) =>
        load.Count == 1 || (load.Count <= LightCountMax && load.Bytes <= LightBytesMax);
}
