using Kv.Os;

namespace Kv.Embedded;

/// <summary>What this machine offers to run a store.</summary>
/// <param name="Name">A runtime identifier, such as linux-x64.</param>
/// <param name="Program">Where its kvserver should be.</param>
internal sealed record Platform(string Name, string Program)
{
    public static Platform Current { get; } =
        Find(ThisSystem.Platform, AppContext.BaseDirectory, Environment.GetEnvironmentVariable("KVSERVER_PATH"));

    public bool HasStore => new PlatformName(Name).HasStore;

    /// <summary>Prefers the platform's own store to the portable one.</summary>
    /// <param name="name">This platform.</param>
    /// <param name="folder">The application's directory.</param>
    /// <param name="named">Another store, for a project that references the sources and so has no packaged one.</param>
    public static Platform Find(PlatformName name, string folder, string? named)
    {
        string native = Path.Combine(folder, "kvserver-native", name.Id, name.ProgramFile("kvserver"));
        string portable = Path.Combine(folder, "kvserver-portable", "kvserver.dll");
        string program = File.Exists(native) ? native
            : !string.IsNullOrEmpty(named) ? Path.GetFullPath(named)
            : File.Exists(portable) ? portable
            : native;
        return new Platform(name.Id, program);
    }

    /// <exception cref="InvalidOperationException">The store cannot run here.</exception>
    public void RequireProgram()
    {
        if (!HasStore)
        {
            throw new InvalidOperationException(
                $"KvStore has no durable store for {Name}, because RocksDB has no library for it; set the connection "
                    + "string 'Kv' to use a separate cluster");
        }

        if (!File.Exists(Program))
        {
            throw new InvalidOperationException(
                $"KvStore's store for {Name} is missing: there is no {Program}; deploy the directory kvserver-portable "
                    + $"with the application, or reference the package KvStore.Embedded.{Name}");
        }

        if (ProgramStart.IsPortable(Program) && ProgramStart.LacksAspNetCore)
        {
            throw new InvalidOperationException(
                $"KvStore's portable store needs the ASP.NET Core runtime, which {ProgramStart.OwnDotnet} lacks; "
                    + $"install it, or reference the package KvStore.Embedded.{Name}");
        }

        if (!ProgramStart.IsPortable(Program) && !ThisSystem.Files.IsExecutable(Program))
        {
            throw new InvalidOperationException(
                $"{Program} lacks the execute bit, as after publishing on Windows; run 'chmod 755' on it");
        }
    }
}
