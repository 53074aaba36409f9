namespace Kv.Bench.Endurance;

/// <summary>The counters of a run at one moment, summed over the stores.</summary>
internal readonly record struct Sample(double Seconds, long Operations, double CpuMicroseconds, double WrittenBytes)
{
    /// <summary>A span without a finished operation is charged to the one that is in progress.</summary>
    public double CpuPerOperation => CpuMicroseconds / Math.Max(1, Operations);

    public double BytesPerOperation => WrittenBytes / Math.Max(1, Operations);

    public Sample Since(Sample start) => new(
        Seconds - start.Seconds, Operations - start.Operations, CpuMicroseconds - start.CpuMicroseconds,
        WrittenBytes - start.WrittenBytes);
}
