using System.Runtime.InteropServices;

namespace Kv.Embedded;

/// <summary>What this machine offers to run a store.</summary>
/// <param name="Name">A runtime identifier, such as linux-x64.</param>
/// <param name="Program">Where its kvserver should be.</param>
internal sealed record Platform(string Name, string Program)
{
    public static Platform Current { get; } = Find();

    public bool IsLinux => Name.StartsWith("linux-", StringComparison.Ordinal);

    /// <exception cref="InvalidOperationException">The store cannot run here.</exception>
    public void RequireProgram()
    {
        if (!IsLinux || OperatingSystem.IsWindows())
        {
            throw new InvalidOperationException(
                $"KvStore has a durable store only on Linux, and this is {Name}; set the connection string 'Kv' to "
                    + "use a separate cluster");
        }

        if (!File.Exists(Program))
        {
            throw new InvalidOperationException(
                $"KvStore's store for {Name} is missing: there is no {Program}; reference the package "
                    + $"KvStore.Embedded.{Name}, and deploy the directory kvserver-native with the application");
        }

        const UnixFileMode Execute = UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;
        if ((File.GetUnixFileMode(Program) & Execute) == UnixFileMode.None)
        {
            throw new InvalidOperationException(
                $"{Program} lacks the execute bit, as after publishing on Windows; run 'chmod 755' on it");
        }
    }

    private static Platform Find()
    {
        string name = RuntimeInformation.RuntimeIdentifier;
        if (OperatingSystem.IsLinux())
        {
            // A distribution's own .NET has an identifier such as alpine.3.22-x64.
            bool isMusl = name.Contains("musl", StringComparison.Ordinal)
                || name.StartsWith("alpine", StringComparison.Ordinal);
            string processor = RuntimeInformation.ProcessArchitecture.ToString().ToLowerInvariant();
            name = isMusl ? $"linux-musl-{processor}" : $"linux-{processor}";
        }

        string packaged = Path.Combine(AppContext.BaseDirectory, "kvserver-native", name, "kvserver");

        // A project that references the sources has no packaged store.
        string? named = File.Exists(packaged) ? null : Environment.GetEnvironmentVariable("KVSERVER_PATH");
        return new Platform(name, string.IsNullOrEmpty(named) ? packaged : Path.GetFullPath(named));
    }
}
