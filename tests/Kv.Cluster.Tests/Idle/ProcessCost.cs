using System.Diagnostics;
using System.Globalization;

namespace Kv.Cluster.Tests.Idle;

/// <summary>
/// What the stores of a cluster have used in some time, as the kernel counts it: waiting for a busy CPU is not in it.
/// </summary>
/// <param name="Span">The time.</param>
/// <param name="CpuSeconds">User plus system time of all threads.</param>
/// <param name="ResidentBytes">In memory at the end.</param>
/// <param name="Threads">What each thread has used, the busiest first.</param>
internal sealed record ProcessCost(
    TimeSpan Span, double CpuSeconds, long ResidentBytes, IReadOnlyList<ProcessCost.ThreadCost> Threads)
{
    // USER_HZ: what /proc counts in on every Linux that .NET runs on.
    private const double TicksPerSecond = 100;

    /// <summary>Without the runtime's compiler, which goes over hot methods once in the minute after a start.</summary>
    public double WorkSeconds => Workers.Sum(static thread => thread.Seconds);

    public double WakeUpsPerSecond => Workers.Sum(static thread => thread.WakeUps) / Span.TotalSeconds;

    /// <summary>The part of the time in which the busiest thread ran.</summary>
    public double BusiestShare => Workers.First().Seconds / Span.TotalSeconds;

    private IEnumerable<ThreadCost> Workers =>
        Threads.Where(static thread => !thread.Name.Contains(".NET Tiered", StringComparison.Ordinal));

    /// <summary>Lets the time pass. Threads come and go, so they are looked at every second.</summary>
    public static async Task<ProcessCost> MeasureAsync(TestCluster cluster, TimeSpan span, CancellationToken token)
    {
        string[] processes = [.. cluster.Stores.Select(static store => $"/proc/{store.ProcessId}")];
        var first = ReadThreads(processes).ToDictionary(static thread => thread.Name);
        var last = new Dictionary<string, ThreadCost>(first);
        double before = processes.Sum(ReadCpuSeconds);
        var watch = Stopwatch.StartNew();
        while (watch.Elapsed < span)
        {
            await Task.Delay((int)Math.Clamp((span - watch.Elapsed).TotalMilliseconds, 1, 1_000), token);
            ReadThreads(processes).ForEach(thread => last[thread.Name] = thread);
        }

        return new ProcessCost(
            watch.Elapsed,
            processes.Sum(ReadCpuSeconds) - before,
            processes.Sum(static process => ReadStatus(process, "VmRSS:") * 1024),
            [
                .. last.Values.Select(thread => thread.Since(first.GetValueOrDefault(thread.Name)))
                    .OrderByDescending(static thread => thread.Seconds),
            ]);
    }

    public override string ToString() => string.Create(
        CultureInfo.InvariantCulture,
        $"{CpuSeconds:0.00} CPU seconds in {Span.TotalSeconds:0} s, {WorkSeconds:0.00} without the compiler, "
        + $"{WakeUpsPerSecond:0} wake-ups a second, {ResidentBytes / 1024} KiB resident; "
        + $"busiest: {string.Join(", ", Threads.Take(8))}");

    private static List<ThreadCost> ReadThreads(string[] processes)
    {
        var threads = new List<ThreadCost>();
        foreach (string folder in processes.SelectMany(static one => Directory.EnumerateDirectories($"{one}/task")))
        {
            try
            {
                string name = $"{Path.GetFileName(folder)} {File.ReadAllText($"{folder}/comm").Trim()}";
                threads.Add(new(name, ReadCpuSeconds(folder), ReadStatus(folder, "voluntary_ctxt_switches:")));
            }
            catch (IOException)
            {
                // The thread has just ended.
            }
        }

        return threads;
    }

    private static double ReadCpuSeconds(string folder)
    {
        // The name in parentheses may hold blanks; utime and stime are fields 14 and 15.
        string stat = File.ReadAllText($"{folder}/stat");
        string[] fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
        return (Number(fields[11]) + Number(fields[12])) / TicksPerSecond;
    }

    private static long ReadStatus(string folder, string name)
    {
        string line = File.ReadLines($"{folder}/status").First(line => line.StartsWith(name, StringComparison.Ordinal));
        return Number(line.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries)[1]);
    }

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    internal readonly record struct ThreadCost(string Name, double Seconds, long WakeUps)
    {
        public ThreadCost Since(ThreadCost earlier) => new(Name, Seconds - earlier.Seconds, WakeUps - earlier.WakeUps);

        public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Name} {Seconds:0.00} s");
    }
}
