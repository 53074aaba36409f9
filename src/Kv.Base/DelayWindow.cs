// Owns how much may be in flight without a long queue, wherever that queue would be (Deadline law). A light load takes
// the time of distance and disks. What a greater one takes beyond that is queueing, and grows with the load. Pure.
namespace Kv.Base;

public sealed class DelayWindow
{
    /// <summary>A measurement says little about a greater load.</summary>
    public const int GrowthMax = 2;

    /// <summary>
    /// A light load is always sent. It is so small because the loads of all windows add up on one line.
    /// </summary>
    public const int LightCountMax = 2;
    public const int LightBytesMax = 256 * 1024;

    /// <summary>The means are over so many results and a quarter of the window.</summary>
    private const int MeanCountMin = 8;

    private double _meanBytes;

    /// <summary>What a light load takes; infinite before the first result.</summary>
    public double LightMs { get; private set; } = double.PositiveInfinity;

    /// <summary>The mean time beyond that.</summary>
    public double QueuedMs { get; private set; }

    /// <summary>Called with each result.</summary>
    /// <param name="bytes">What was in flight when its request was sent, with that request.</param>
    /// <param name="wasLight">Whether its request cannot have waited behind others.</param>
    /// <param name="inFlightCount">Now, with the request.</param>
    /// <param name="ms">What it took.</param>
    public void Note(long bytes, bool wasLight, int inFlightCount, double ms)
    {
        LightMs = wasLight ? ms : Math.Min(LightMs, ms);
        int count = (inFlightCount / 4) + MeanCountMin;
        QueuedMs += (ms - LightMs - QueuedMs) / count;
        _meanBytes += (bytes - _meanBytes) / count;
    }

    /// <summary>How many times the measured load this one is.</summary>
    public double GrowthOf(long bytes) => bytes / _meanBytes;

    /// <summary>Whether so many bytes in flight would queue for at most this time.</summary>
    public bool Allows(long bytes, double queueMsMax, int growthMax = GrowthMax) =>
        GrowthOf(bytes) <= growthMax && GrowthOf(bytes) * QueuedMs <= queueMsMax;
}
