// Owns how the process's threads are scheduled: its class in the kernel and the size of .NET's pool. A store's loops
// and pool threads wake each other thousands of times a second; where a woken thread at once takes the CPU from its
// waker, most of those wakes become two thread switches and batches stay small. Measured on two cores with three
// stores: a fifth less CPU time per write, and a shorter tail.
using System.Globalization;
using System.Runtime.InteropServices;

namespace Kv.Server.Hosting;

internal static partial class Scheduling
{
    private const int Other = 0;
    private const int Batch = 3;

    /// <summary>
    /// Puts the calling thread, and every thread that descends from it, into the kernel's batch class: the same share
    /// of the CPU, no preemption on waking. Needs no privilege. An operator's own choice of class is left alone.
    /// Called first thing, on the main thread. False = the process runs in another class, which costs speed only.
    /// </summary>
    public static bool UseBatch()
    {
        var parameters = default(Parameters);
        return GetScheduler(0) == Other && SetScheduler(0, Batch, in parameters) == 0;
    }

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

    [LibraryImport("libc", EntryPoint = "sched_getscheduler")]
    private static partial int GetScheduler(int process);

    [LibraryImport("libc", EntryPoint = "sched_setscheduler")]
    private static partial int SetScheduler(int process, int policy, in Parameters parameters);

    [StructLayout(LayoutKind.Sequential)]
    private struct Parameters
    {
        public int Priority;
    }
}
