using System.Text.RegularExpressions;
using Kv.Cluster.Tests.Packages;

namespace Kv.Cluster.Tests.Embedded;

/// <summary>A directory outside the repository, with the packages of this build and a shell that uses them.</summary>
internal sealed class Workshop : IAsyncDisposable
{
    public static readonly string Feed = Path.Combine(Programs.RepositoryRoot, "artifacts", "test-feed");

    /// <summary>Names the run whose packages are in the feed.</summary>
    private static readonly string PackedMark = Path.Combine(Feed, $"packed-{Guid.NewGuid():N}");

    private readonly TemporaryFolder _folder = new();
    private readonly TypedShell _shell;

    private Workshop() => _shell = new TypedShell(_folder.Path, new Dictionary<string, string>
    {
        // The packages of this build must not stay in the machine's cache under their version.
        ["NUGET_PACKAGES"] = _folder["packages"],
        ["DOTNET_ROOT"] = DotnetRoot,
        ["DOTNET_NOLOGO"] = "1",
        ["DOTNET_CLI_TELEMETRY_OPTOUT"] = "1",
        ["MSBUILDDISABLENODEREUSE"] = "1",
    });

    public static string DotnetRoot =>
        Path.GetFullPath(Path.Combine(Path.GetDirectoryName(typeof(object).Assembly.Location)!, "../../.."));

    public string this[string name] => _folder[name];

    public static async Task<Workshop> OpenAsync()
    {
        var workshop = new Workshop();
        string cache = Environment.GetEnvironmentVariable("NUGET_PACKAGES")
            ?? Path.Combine(Environment.GetFolderPath(Environment.SpecialFolder.UserProfile), ".nuget/packages");
        await File.WriteAllTextAsync(workshop["nuget.config"], $"""
            <configuration>
              <packageSources><add key="kvstore" value="{Feed}" /></packageSources>
              <fallbackPackageFolders><add key="machine" value="{cache}" /></fallbackPackageFolders>
            </configuration>
            """);
        await workshop.RunAsync($"""
            exec 9>'{Feed}.lock'
            flock 9
            [ -e '{PackedMark}' ] || {Packing.Command} --built '{Feed}' 9>&-
            touch '{PackedMark}'
            """);
        return workshop;
    }

    /// <summary>The blocks of one language in one section of docs/guide/embedded.md.</summary>
    public static string[] Blocks(string title, string language)
    {
        string page = File.ReadAllText($"{Programs.RepositoryRoot}/docs/guide/embedded.md");
        string section = page.Split($"\n## {title}\n")[1].Split("\n## ")[0];
        return [.. Regex.Matches(section, $"(?s)```{language}\n(.*?)```").Select(static one => one.Groups[1].Value)];
    }

    /// <summary>Runs commands, each of which must succeed, and returns their output.</summary>
    public async Task<string> RunAsync(string commands)
    {
        Watchdog.Current.ReachText(commands);
        await File.WriteAllTextAsync(_folder["commands"], commands + "\n");
        await _shell.TypeAsync("bash -euo pipefail ./commands </dev/null");
        return await _shell.RunAsync();
    }

    /// <summary>Publishes the sample's sources, as an application of its own, to the directory "published".</summary>
    public Task PublishSampleAsync(string options) => RunAsync($"""
        dotnet new web -o shop --no-restore --no-update-check
        cp '{Programs.RepositoryRoot}'/samples/Kv.MultiRaft/*.cs shop
        cp '{Programs.RepositoryRoot}'/samples/Kv.MultiRaft/appsettings.json shop
        cp '{Programs.RepositoryRoot}/tests/Kv.Cluster.Tests/Embedded/BlockedPool.cs.txt' shop/BlockedPool.cs
        dotnet add shop package KvStore.Embedded --version {Kv.Embedded.InstancePlan.Release} --no-restore
        dotnet publish shop -o published -p:InvariantGlobalization=true {options}
        """);

    public async ValueTask DisposeAsync()
    {
        await _shell.DisposeAsync();
        _folder.Dispose();
    }
}
