using System.Runtime.InteropServices;

namespace Kv.Os;

internal sealed partial class LinuxProcesses : UnixProcesses
{
    // SCHED_OTHER and SCHED_BATCH.
    private const int NormalClass = 0;
    private const int BatchClass = 3;

    // M_MMAP_THRESHOLD and M_ARENA_MAX of glibc's malloc.h.
    private const int MapThreshold = -3;
    private const int ArenasMax = -8;

    public override bool CanGuardCommands => true;

    // musl implements only the calls for threads.
    public override bool UseBatchScheduling()
    {
        // struct sched_param has only the priority in glibc, and reserved fields after it in musl.
        Span<int> parameters = stackalloc int[16];
        parameters.Clear();
        nuint self = CurrentThread();
        return GetScheduling(self, out int policy, parameters) == 0 && policy == NormalClass
            && SetScheduling(self, BatchClass, parameters) == 0;
    }

    public override void LowerThreadPriority(int niceness) => _ = Nice(niceness);

    public override void LimitAllocatorArenas(int count) => SetAllocatorOption("MALLOC_ARENA_MAX", ArenasMax, count);

    public override void ReturnFreedBlocks(int bytesMin) =>
        SetAllocatorOption("MALLOC_MMAP_THRESHOLD_", MapThreshold, bytesMin);

    public override byte[]? ReadCommandLine(int processId)
    {
        try
        {
            return File.ReadAllBytes(processId == Environment.ProcessId
                ? "/proc/self/cmdline"
                : FormattableString.Invariant($"/proc/{processId}/cmdline"));
        }
        catch (IOException)
        {
            // The process has ended.
            return null;
        }
    }

    private static void SetAllocatorOption(string variable, int parameter, int value)
    {
        try
        {
            if (Environment.GetEnvironmentVariable(variable) is null)
            {
                _ = MallocOption(parameter, value);
            }
        }
        catch (EntryPointNotFoundException)
        {
            // musl has neither the call nor the arenas.
        }
    }

    [LibraryImport(Libc.Library, EntryPoint = "pthread_self")]
    private static partial nuint CurrentThread();

    [LibraryImport(Libc.Library, EntryPoint = "pthread_getschedparam")]
    private static partial int GetScheduling(nuint thread, out int policy, Span<int> parameters);

    [LibraryImport(Libc.Library, EntryPoint = "pthread_setschedparam")]
    private static partial int SetScheduling(nuint thread, int policy, ReadOnlySpan<int> parameters);

    [LibraryImport(Libc.Library, EntryPoint = "nice")]
    private static partial int Nice(int increment);

    [LibraryImport(Libc.Library, EntryPoint = "mallopt")]
    private static partial int MallocOption(int parameter, int value);
}
