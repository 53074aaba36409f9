// Owns the size of .NET's thread pool.
using System.Globalization;

namespace Kv.Server.Hosting;

internal static class Scheduling
{
    /// <summary>
    /// Gives .NET's pool, which receives and sends, a thread for every second CPU; the other CPUs are for the loops.
    /// With one for each, every message wakes a thread that finds its work done by the one that runs: a tenth of all
    /// CPU time on two cores. Nothing on the pool waits for the disk or for a loop; should something hold its threads
    /// up all the same, as a name that is slow to resolve does, .NET adds one every half second. The project file
    /// keeps the pool from growing otherwise. Called before anything uses the pool, or it has no effect.
    /// </summary>
    public static void SizePool()
    {
        string count = Math.Max(1, Environment.ProcessorCount / 2).ToString(CultureInfo.InvariantCulture);
        AppContext.SetData("System.Threading.ThreadPool.MinThreads", count);

        // The threads that poll sockets serve framed streams themselves, so they have to be as many.
        const string Pollers = "DOTNET_SYSTEM_NET_SOCKETS_THREAD_COUNT";
        Environment.SetEnvironmentVariable(Pollers, Environment.GetEnvironmentVariable(Pollers) ?? count);
    }

    /// <summary>
    /// Takes back the threads that .NET has added to the pool when its threads were held up: as it is set here it never
    /// would, and each one more costs as <see cref="SizePool"/> says. One more stays for each that is at work now: it
    /// may wait for a name to be resolved. Not to be called on the pool, where the caller itself would be at work.
    /// </summary>
    public static void ShrinkPool()
    {
        ThreadPool.GetMinThreads(out int least, out _);
        ThreadPool.GetMaxThreads(out int most, out int completions);
        ThreadPool.GetAvailableThreads(out int free, out _);
        ThreadPool.SetMaxThreads(Math.Min(most, least + most - free), completions);
        ThreadPool.SetMaxThreads(most, completions);
    }
}
