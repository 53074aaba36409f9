using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Kv.Os;

/// <summary>Starts KvStore's programs. A portable one is an assembly, which the <c>dotnet</c> command runs.</summary>
public static class ProgramStart
{
    /// <summary>
    /// The <c>dotnet</c> command of the installation that runs this process, so that a child needs no other runtime.
    /// Null in a self-contained or native program.
    /// </summary>
    public static string? OwnDotnet
    {
        get
        {
            // The runtime is in shared/Microsoft.NETCore.App/VERSION.
            string runtime = Path.TrimEndingDirectorySeparator(RuntimeEnvironment.GetRuntimeDirectory());
            string? framework = Path.GetDirectoryName(runtime);
            if (Path.GetFileName(framework) != "Microsoft.NETCore.App")
            {
                return null;
            }

            string dotnet = Path.GetFullPath(Path.Combine(framework!, "..", "..", DotnetFile));
            return File.Exists(dotnet) ? dotnet : null;
        }
    }

    /// <summary>Whether that installation lacks ASP.NET Core's runtime, which the portable store needs.</summary>
    public static bool LacksAspNetCore => OwnDotnet is { } dotnet
        && !Directory.Exists(Path.Combine(Path.GetDirectoryName(dotnet)!, "shared", "Microsoft.AspNetCore.App"));

    private static string DotnetFile => ThisSystem.Platform.ProgramFile("dotnet");

    /// <summary>The program of this process, whose assembly has the given name.</summary>
    public static string FindSelf(string name) => Path.GetFileName(Environment.ProcessPath) == DotnetFile
        ? Path.Combine(AppContext.BaseDirectory, name + ".dll")
        : Environment.ProcessPath!;

    public static bool IsPortable(string program) => program.EndsWith(".dll", StringComparison.OrdinalIgnoreCase);

    public static ProcessStartInfo Of(string program, IEnumerable<string> arguments) => IsPortable(program)
        ? new ProcessStartInfo(OwnDotnet ?? DotnetFile, [program, .. arguments])
        : new ProcessStartInfo(program, arguments);
}
