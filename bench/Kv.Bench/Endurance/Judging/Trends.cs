namespace Kv.Bench.Endurance;

/// <summary>Reduces the samples of a run to the figures that have bounds.</summary>
internal static class Trends
{
    /// <summary>The sliding window with the most CPU time per operation; the whole run, if that is shorter.</summary>
    public static Sample WorstWindow(IReadOnlyList<Sample> samples, double seconds) => samples
        .SelectMany(start => samples.Select(end => end.Since(start)).Where(span => span.Seconds >= seconds).Take(1))
        .DefaultIfEmpty(samples[^1].Since(samples[0]))
        .MaxBy(static span => span.CpuPerOperation);

    /// <summary>Divides the bytes that two runs wrote for the operations that both have finished.</summary>
    public static double WrittenRatio(IReadOnlyList<Sample> run, IReadOnlyList<Sample> baseline)
    {
        long common = Math.Min(run[^1].Operations, baseline[^1].Operations);
        double BytesOf(IReadOnlyList<Sample> samples) =>
            samples.First(sample => sample.Operations >= common).Since(samples[0]).BytesPerOperation;
        return BytesOf(run) / BytesOf(baseline);
    }

    /// <summary>The percentile by nearest rank; NaN without values.</summary>
    public static double Percentile(IEnumerable<double> values, int percent)
    {
        double[] sorted = [.. values.Order()];
        return sorted.Length == 0 ? double.NaN : sorted[(int)Math.Ceiling(sorted.Length * percent / 100.0) - 1];
    }

    /// <summary>
    /// The factor by which evenly spaced values grow in their second half. The last quarter has to exceed both the mean
    /// of the third and the peaks of the first half: the flank of a sawtooth exceeds only the mean.
    /// </summary>
    public static double Growth(double[] values)
    {
        int half = values.Length / 2;
        int last = values.Length * 3 / 4;
        return values.Length < 4 ? double.NaN : Math.Min(
            values[last..].Average() / values[half..last].Average(),
            Percentile(values[last..], 95) / Percentile(values[..half], 95));
    }
}
