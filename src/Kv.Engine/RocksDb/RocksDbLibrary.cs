// Owns the finding and loading of librocksdb. The binding names one logical library; this file alone knows where it
// lies: the RocksDB package brings it, and a build lays it beside the program. Loading happens once per process, on the
// first open, and never half: either every function the binding needs is there, or the error says what to do.
using System.Reflection;
using System.Runtime.InteropServices;
using Kv.Os;

namespace Kv.Engine.RocksDb;

/// <summary>Loads librocksdb. Thread-safe.</summary>
public static class RocksDbLibrary
{
    /// <summary>A path or name to load instead of searching.</summary>
    public const string OverrideVariable = "KV_ROCKSDB_LIBRARY";

    /// <summary>The name the binding imports from; the resolver maps it to the loaded library.</summary>
    internal const string LogicalName = "kv-rocksdb";

    // The youngest functions of the C API that the binding calls: a library that has them has the older ones.
    private static readonly string[] NeededFunctions =
        ["rocksdb_options_set_open_files_async", "rocksdb_create_column_family_with_import"];

    private static readonly Lock LoadLock = new();
    private static nint _library;
    private static string? _loadedName;

    /// <summary>
    /// The path of what was loaded. Null before the first successful <see cref="EnsureLoaded"/>.
    /// </summary>
    public static string? LoadedName => Volatile.Read(ref _loadedName);

    /// <summary>
    /// Loads the library once. Throws <see cref="EngineException"/> with one line that says why not, and what to do.
    /// </summary>
    public static void EnsureLoaded()
    {
        if (Volatile.Read(ref _loadedName) is not null)
        {
            return;
        }

        lock (LoadLock)
        {
            if (_loadedName is not null)
            {
                return;
            }

            (_library, string name) = Find(Environment.GetEnvironmentVariable(OverrideVariable), Candidates());
            LimitMallocArenas();
            NativeLibrary.SetDllImportResolver(typeof(RocksDbLibrary).Assembly, Resolve);
            Volatile.Write(ref _loadedName, name);
        }
    }

    /// <summary>
    /// Whether the library loads here; otherwise the reason, for tests that skip and for start-up checks.
    /// </summary>
    public static bool TryLoad(out string? reason)
    {
        try
        {
            EnsureLoaded();
            reason = null;
            return true;
        }
        catch (EngineException e)
        {
            reason = e.Message;
            return false;
        }
    }

    /// <summary>
    /// The first of <paramref name="candidates"/> that loads and is complete; only <paramref name="override"/> when
    /// set.
    /// </summary>
    internal static (nint Library, string Name) Find(string? @override, IEnumerable<string> candidates)
    {
        bool overridden = !string.IsNullOrEmpty(@override);
        string? reason = null;
        foreach (string candidate in overridden ? [@override!] : candidates)
        {
            if (!TryLoad(candidate, out nint library, out string? refusal))
            {
                reason ??= refusal;
                continue;
            }

            string? missing = Array.Find(NeededFunctions, f => !NativeLibrary.TryGetExport(library, f, out _));
            if (missing is null)
            {
                return (library, candidate);
            }

            reason ??= $"{candidate} is too old, it has no {missing}";
            NativeLibrary.Free(library);
        }

        throw new EngineException(overridden
            ? $"cannot load librocksdb from {OverrideVariable}={@override}: {reason}; correct the variable, or unset "
                + "it to use the bundled library"
            : $"cannot load librocksdb: {reason ?? $"it is not in {AppContext.BaseDirectory}"}; reinstall KvStore, "
                + $"with all its files and for this platform, or set {OverrideVariable} to a library's path");
    }

    private static bool TryLoad(string path, out nint library, out string? refusal)
    {
        try
        {
            library = NativeLibrary.Load(path);
            refusal = null;
            return true;
        }
        catch (Exception e) when (e is DllNotFoundException or BadImageFormatException)
        {
            // .NET's advice comes first, and the system's own reason last.
            library = 0;
            refusal = e.Message.Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)[^1];
            return false;
        }
    }

    /// <summary>Where a build or a publish has put it, as the program's own list of dependencies says.</summary>
    private static IEnumerable<string> Candidates()
    {
        string listed = AppContext.GetData("NATIVE_DLL_SEARCH_DIRECTORIES") as string ?? "";
        return listed.Split(Path.PathSeparator, StringSplitOptions.RemoveEmptyEntries)
            .Append(AppContext.BaseDirectory)
            .Append(Path.Combine(AppContext.BaseDirectory, ThisSystem.Platform.RocksDbDirectory))
            .Select(static folder => Path.Combine(folder, ThisSystem.Platform.RocksDbFile))
            .Where(File.Exists);
    }

    /// <summary>
    /// Has glibc return large blocks to the system when RocksDB frees them. By default it soon keeps blocks of up to
    /// 32 MiB in its arenas, each of which then stays at its own peak.
    /// </summary>
    public static void ReturnLargeBlocks() => ThisSystem.Processes.ReturnFreedBlocks(256 << 10);

    private static nint Resolve(string libraryName, Assembly assembly, DllImportSearchPath? searchPath) =>
        libraryName == LogicalName ? _library : 0;

    // glibc gives each thread its own arena, and RocksDB frees on one thread what another allocated: with the default
    // of eight arenas per core the process holds far more than is in use. Two are enough for two writers and cost no
    // measurable time. Only glibc knows the call; elsewhere its absence changes nothing.
    private static void LimitMallocArenas() => ThisSystem.Processes.LimitAllocatorArenas(2);
}
