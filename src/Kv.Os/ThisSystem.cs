using System.Runtime.InteropServices;

namespace Kv.Os;

/// <summary>
/// The seam to the operating system: it chooses one implementation of each part. On a system without its own, the parts
/// use only .NET. That is enough for clients and in-memory stores, but not for a durable store.
/// </summary>
public static class ThisSystem
{
    /// <summary>
    /// Set before the first use of this class, it makes Linux use only .NET, as an unknown system does.
    /// </summary>
    private const string PortableSwitch = "KvStore.UsePortableApis";

    private static readonly FileCalls? KnownFiles;

#pragma warning disable CA1810 // One test of the platform chooses all parts.
    static ThisSystem()
#pragma warning restore CA1810
    {
        bool usesOnlyDotnet = AppContext.TryGetSwitch(PortableSwitch, out bool isSet) && isSet;
        string system = RuntimeInformation.RuntimeIdentifier.Split('-')[0];
        if (OperatingSystem.IsLinux() && !usesOnlyDotnet)
        {
            system = IsMusl(RuntimeInformation.RuntimeIdentifier) ? "linux-musl" : "linux";
            KnownFiles = new LinuxFiles();
            Machine = new LinuxMachine();
            Processes = new LinuxProcesses();
            Sockets = new LinuxSockets();
            IsLinux = true;
        }
        else if (OperatingSystem.IsMacOS())
        {
            system = "osx";
            KnownFiles = new MacFiles();
            Machine = new MacMachine();
            Processes = new UnixProcesses();
        }
        else if (OperatingSystem.IsWindows())
        {
            system = "win";
            KnownFiles = new WindowsFiles();
            Machine = new WindowsMachine();
            Processes = new WindowsProcesses();
            Sockets = new WindowsSockets();
        }

        Platform = new PlatformName($"{system}-{RuntimeInformation.ProcessArchitecture.ToString().ToLowerInvariant()}");
    }

    public static PlatformName Platform { get; }

    /// <summary>
    /// Whether this system has the syncs and the clock that the laws need, and RocksDB has a library.
    /// </summary>
    public static bool CanRunStore => KnownFiles is not null && Platform.HasStore;

    /// <exception cref="PlatformNotSupportedException">The system is not Linux, macOS or Windows.</exception>
    public static FileCalls Files =>
        KnownFiles ?? throw new PlatformNotSupportedException($"KvStore cannot write durable files on {Platform}");

    public static Machine Machine { get; } = new();

    public static ProcessCalls Processes { get; } = new();

    public static SocketCalls Sockets { get; } = new();

    /// <summary>The system and the runtime, for a report.</summary>
    public static string Description =>
        $"{RuntimeInformation.OSDescription}, {Platform}, {RuntimeInformation.FrameworkDescription}";

    internal static bool IsLinux { get; }

    /// <summary>A distribution's own build of .NET has an identifier such as alpine.3.22-x64.</summary>
    internal static bool IsMusl(string runtimeIdentifier) =>
        runtimeIdentifier.Contains("musl", StringComparison.Ordinal)
        || runtimeIdentifier.StartsWith("alpine", StringComparison.Ordinal);
}
