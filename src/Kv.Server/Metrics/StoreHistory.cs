// Owns the samples of the last hour, which the dashboard shows when it opens. They are kept in memory. Thread-safe.
using Kv.Protocol.V1;
using Kv.Server.Logging;

namespace Kv.Server.Metrics;

internal sealed class StoreHistory(RequestMetrics requests, Func<long> freeBytes, TimeProvider clock)
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    private const int SamplesMax = 360;

    private readonly Recent<StoreSample> _samples = new(SamplesMax);

    /// <summary>Oldest first.</summary>
    public IEnumerable<StoreSample> Samples => _samples.Last(SamplesMax);

    public void AddSample() => _samples.Add(SampleNow());

    public StoreSample SampleNow()
    {
        StoreSample sample = requests.Sample(clock.GetUtcNow().ToUnixTimeMilliseconds());
        sample.CpuSeconds = Environment.CpuUsage.TotalTime.TotalSeconds;
        sample.MemoryBytes = (ulong)Environment.WorkingSet;
        try
        {
            sample.FreeBytes = (ulong)freeBytes();
        }
        catch (Engine.Files.StorageException)
        {
            // Diagnostics have to work on a failing disk too.
        }

        return sample;
    }
}
