// Owns the size of the pages that the process's memory lies on. With thousands of busy regions each message meets
// objects on pages whose addresses the processor has to look up first, twice over in a virtual machine. .NET commits
// its heap in steps too small for the kernel to choose huge pages, so it is asked for them afterwards (decision 0024).
//
// Invariant: no byte of memory changes, whatever has become of a range since it was looked at.
using System.Globalization;
using System.Runtime.InteropServices;

namespace Kv.Os;

public static partial class HugePages
{
    public const int Bytes = 2 << 20;

    /// <summary>MADV_COLLAPSE, from Linux 6.1 on.</summary>
    private const int Collapse = 25;

    private const int OutOfMemory = 12;

    /// <summary>Asked for in one call, which costs the kernel something on every CPU.</summary>
    private const int RunPagesMax = 32;

    /// <summary>What is missing of a range is added: at most a seventh of what was there.</summary>
    private const int PresentEighthsMin = 7;

    private const string Settings = "/sys/kernel/mm/transparent_hugepage";

    /// <summary>Whether the kernel has huge pages of that size, knows the advice, and nobody turned them off.</summary>
    public static bool AreOffered() => ThisSystem.IsLinux
        && Read($"{Settings}/enabled") is [string mode] && !mode.Contains("[never]", StringComparison.Ordinal)
        && Read($"{Settings}/hpage_pmd_size") is ["2097152"]
        && Advise(0, 0, Collapse) == 0;

    /// <summary>The whole huge pages that fit into each piece of the process's own, writable memory.</summary>
    public static IEnumerable<(nuint Start, nuint End)> Ranges() => RangesOf(Read("/proc/self/maps"));

    public static IEnumerable<(nuint Start, nuint End)> RangesOf(IEnumerable<string> maps)
    {
        foreach (string line in maps)
        {
            if (!line.Contains(" rw-p 00000000 00:00 ", StringComparison.Ordinal))
            {
                // Most lines are of files, and are not worth splitting.
                continue;
            }

            if (line.Split(' ', StringSplitOptions.RemoveEmptyEntries) is [string span, "rw-p", _, _, "0", .. var name]
                && name is [] or ["[heap]"] && span.Split('-') is [string from, string to])
            {
                nuint start = (Address(from) + Bytes - 1) / Bytes * Bytes;
                nuint end = Address(to) / Bytes * Bytes;
                if (start < end)
                {
                    yield return (start, end);
                }
            }
        }
    }

    /// <summary>Moves what is nearly all in use onto huge pages. False = the kernel has none to spare.</summary>
    public static bool Gather(nuint start, nuint end)
    {
        Span<byte> present = stackalloc byte[Bytes / Environment.SystemPageSize];
        nuint run = start;
        for (nuint at = start; at < end; at += Bytes)
        {
            bool isUsed = IsUsed(at, present);
            nuint next = at + Bytes;
            if (!isUsed || next == end || next - run == RunPagesMax * Bytes)
            {
                // Other failures are of one range, which was busy or is gone.
                nuint length = (isUsed ? next : at) - run;
                if (length > 0 && Advise(run, length, Collapse) != 0 && Marshal.GetLastPInvokeError() == OutOfMemory)
                {
                    return false;
                }

                run = next;
            }
        }

        return true;
    }

    private static bool IsUsed(nuint start, Span<byte> present) =>
        FindPresent(start, Bytes, present) == 0 && present.Count((byte)1) * 8 >= present.Length * PresentEighthsMin;

    private static nuint Address(string text) =>
        nuint.Parse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture);

    /// <summary>Nothing where the file is missing or no handle is free: the store is only slower then.</summary>
    private static string[] Read(string path)
    {
        try
        {
            return File.ReadAllLines(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    [LibraryImport(Libc.Library, EntryPoint = "madvise", SetLastError = true)]
    private static partial int Advise(nuint start, nuint length, int advice);

    [LibraryImport(Libc.Library, EntryPoint = "mincore")]
    private static partial int FindPresent(nuint start, nuint length, Span<byte> present);
}
