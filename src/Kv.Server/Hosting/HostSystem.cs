namespace Kv.Server.Hosting;

/// <summary>
/// Decides whether a store may use the system calls of Linux. Only in-memory stores run without them.
/// </summary>
internal static class HostSystem
{
    /// <summary>Set before the first store starts, it makes Linux use the code of other systems.</summary>
    public const string PortableSwitch = "KvStore.UsePortableApis";

    public static bool HasLinuxCalls { get; } =
        OperatingSystem.IsLinux() && !(AppContext.TryGetSwitch(PortableSwitch, out bool isPortable) && isPortable);
}
