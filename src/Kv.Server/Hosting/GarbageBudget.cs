// Owns how much the process may allocate between two collections of young objects. Each of them stops all threads and
// looks through what lives, which grows with the number of regions; what .NET chooses by the processor's caches may be
// as little as 2 MiB, which a store under load has allocated within milliseconds.
using System.Collections;
using System.Runtime.InteropServices;

namespace Kv.Server.Hosting;

internal static partial class GarbageBudget
{
    /// <summary>Read by .NET before any code runs; hexadecimal. No file of the program can say it.</summary>
    private const string Variable = "DOTNET_GCgen0size";

    private const string Bytes = "0x1000000";

    /// <summary>
    /// Starts the program anew in this process, with the budget in its environment, unless it has one. Returns if that
    /// is not possible, and then the store is only slower.
    /// </summary>
    public static void Ensure()
    {
        if (!OperatingSystem.IsLinux() || Environment.GetEnvironmentVariable(Variable) is not null
            || Environment.GetEnvironmentVariable("COMPlus_GCgen0size") is not null)
        {
            return;
        }

        string[] arguments = File.ReadAllText("/proc/self/cmdline").Split('\0')[..^1];
        string?[] environment =
        [
            .. Environment.GetEnvironmentVariables().Cast<DictionaryEntry>().Select(
                static one => $"{one.Key}={one.Value}"),
            $"{Variable}={Bytes}",
            null,
        ];
        RemoveDiagnosticFiles();

        // By its real path, from which the kernel takes the name that ps shows.
        _ = Execute(Environment.ProcessPath ?? "/proc/self/exe", [.. arguments, null], environment);
    }

    /// <summary>
    /// The runtime names its diagnostics socket and debugger pipes after the id and start time of the process. Both
    /// stay the same, and the new runtime cannot listen on files that exist.
    /// </summary>
    private static void RemoveDiagnosticFiles()
    {
        const int StartTimeAfterName = 19;
        string stat = File.ReadAllText("/proc/self/stat");
        string key = $"{Environment.ProcessId}-{stat[(stat.LastIndexOf(')') + 2)..].Split(' ')[StartTimeAfterName]}";
        string[] names = [$"dotnet-diagnostic-{key}-socket", $"clr-debug-pipe-{key}-in", $"clr-debug-pipe-{key}-out"];
        foreach (string path in names.Select(static name => Path.Combine(Path.GetTempPath(), name)).Where(File.Exists))
        {
            File.Delete(path);
        }
    }

    [LibraryImport("libc", EntryPoint = "execve", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Execute(string path, string?[] arguments, string?[] environment);
}
