using System.Diagnostics;
using System.Text.RegularExpressions;
using Kv.Ctl.Playground;

namespace Kv.Cluster.Tests.Packages;

/// <summary>
/// docs/start.md as somebody follows it who has nothing but the packages: typed into a shell, in an empty folder, with
/// a home of its own. Only the port is another.
/// </summary>
[Long]
public sealed partial class FirstTenMinutesTests : IDisposable
{
    private readonly TemporaryFolder _folder = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _folder.Dispose();

    [Fact(Timeout = 1_200_000)]
    public async Task Page_WordForWord_EndsWithAnAnswerOfTheCluster()
    {
        string page = await File.ReadAllTextAsync(Path.Combine(Programs.RepositoryRoot, "docs", "start.md"), Token);
        string[] commands = [.. Block("bash").Matches(page).Select(static match => match.Groups[1].Value)];
        string[] programs = [.. Block("csharp").Matches(page).Select(static match => match.Groups[1].Value)];
        Assert.Equal((5, 2), (commands.Length, programs.Length));
        string port = $"{FreePorts.Choose(1)[0]}";
        await PackAsync();

        await using var shell = new TypedShell(_folder.Path, Environment());
        await shell.TypeAsync(commands[0]);
        await shell.TypeAsync(await shell.ReadUntilAsync("export ConnectionStrings__Kv="));
        await shell.TypeAsync(commands[2]);
        await shell.RunAsync();
        await File.WriteAllTextAsync(_folder["shop/Program.cs"], programs[0], Token);

        string[] requests = commands[3].Replace("5000", port, StringComparison.Ordinal).Split('\n', 2);
        await shell.TypeAsync(requests[0]);
        await shell.ReadUntilAsync("Application started");
        await shell.TypeAsync(requests[1]);
        Assert.EndsWith("red", await shell.RunAsync(), StringComparison.Ordinal);
        await shell.TypeAsync($"curl -s -w '%{{http_code}}' http://127.0.0.1:{port}/absent");
        Assert.EndsWith("404", await shell.RunAsync(), StringComparison.Ordinal);
        await shell.TypeAsync($"curl -s http://127.0.0.1:{port}/health");
        Assert.EndsWith("Healthy", await shell.RunAsync(), StringComparison.Ordinal);

        await shell.TypeAsync(commands[4]);
        await shell.RunAsync();
        await File.WriteAllTextAsync(_folder["shop/hello/Program.cs"], programs[1], Token);
        await shell.TypeAsync("dotnet build -v q -o out");
        await shell.RunAsync();
        LeaveOutAspNet(_folder["runtime"]);
        await shell.TypeAsync($"DOTNET_ROOT={_folder["runtime"]} {_folder["runtime/dotnet"]} out/hello.dll");
        Assert.EndsWith("hello", await shell.RunAsync(), StringComparison.Ordinal);
    }

    [GeneratedRegex("```bash\n(.*?)```", RegexOptions.Singleline)]
    private static partial Regex Commands();

    [GeneratedRegex("```csharp\n(.*?)```", RegexOptions.Singleline)]
    private static partial Regex Sources();

    private static Regex Block(string language) => language == "bash" ? Commands() : Sources();

    /// <summary>A .NET runtime as it is without ASP.NET.</summary>
    private static void LeaveOutAspNet(string folder)
    {
        string whole = Path.GetDirectoryName(DotNet())!;
        Directory.CreateDirectory(Path.Combine(folder, "shared"));
        File.Copy(DotNet(), Path.Combine(folder, "dotnet"));
        Directory.CreateSymbolicLink(Path.Combine(folder, "host"), Path.Combine(whole, "host"));
        const string Core = "shared/Microsoft.NETCore.App";
        Directory.CreateSymbolicLink(Path.Combine(folder, Core), Path.Combine(whole, Core));
    }

    /// <summary>The program itself, behind every link.</summary>
    private static string DotNet() =>
        Path.GetFullPath(Path.Combine(Path.GetDirectoryName(typeof(object).Assembly.Location)!, "../../../dotnet"));

    private Dictionary<string, string> Environment()
    {
        string user = System.Environment.GetFolderPath(System.Environment.SpecialFolder.UserProfile);
        string packages =
            System.Environment.GetEnvironmentVariable("NUGET_PACKAGES") ?? Path.Combine(user, ".nuget/packages");
        string home = _folder["home"];
        string settings = Path.Combine(home, ".nuget/NuGet/NuGet.Config");
        Directory.CreateDirectory(Path.GetDirectoryName(settings)!);

        // What the packages depend on is on this machine, so that no network is needed.
        File.WriteAllText(settings, $"""
            <configuration>
              <packageSources><clear /><add key="kvstore" value="{_folder["feed"]}" /></packageSources>
              <fallbackPackageFolders><add key="machine" value="{packages}" /></fallbackPackageFolders>
            </configuration>
            """);
        return new Dictionary<string, string>(StringComparer.Ordinal)
        {
            ["HOME"] = home,
            ["DOTNET_CLI_HOME"] = home,
            ["NUGET_PACKAGES"] = Path.Combine(home, "packages"),
            ["DOTNET_ROOT"] = Path.GetDirectoryName(DotNet())!,
            ["DOTNET_NOLOGO"] = "1",
            ["DOTNET_CLI_TELEMETRY_OPTOUT"] = "1",
            ["DOTNET_GENERATE_ASPNET_CERTIFICATE"] = "false",
            ["MSBUILDDISABLENODEREUSE"] = "1",
            ["UseSharedCompilation"] = "false",
            ["PATH"] = string.Join(
                ':', Path.Combine(home, ".dotnet/tools"), Path.GetDirectoryName(DotNet()),
                System.Environment.GetEnvironmentVariable("PATH")),
        };
    }

    private async Task PackAsync()
    {
        ProcessStartInfo start = OwnSession.Of(
            "/bin/bash", [Path.Combine(Programs.RepositoryRoot, "eng/packages.sh"), "--built", _folder["feed"]]);
        start.RedirectStandardError = true;
        using Process packing = TestScope.Start(start);
        string error = await packing.StandardError.ReadToEndAsync(Token);
        await packing.WaitForExitAsync(Token);
        Assert.True(packing.ExitCode == 0, error);
        Assert.Equal(7, Directory.GetFiles(_folder["feed"], "*.nupkg").Length);
    }
}
