using System.Diagnostics;
using Kv.Client.Testing;

namespace Kv.Client.Extensions.Tests;

/// <summary>
/// Programs that use the whole public API of an earlier release work with today's libraries. Each archive holds the
/// source, and the assembly as it was compiled against that release. The last line that such a program prints is "ok".
/// </summary>
[Collection(nameof(AloneCollection))]
public sealed class ReleasedProgramTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("kvprogram-").FullName;

    public static TheoryData<string> Versions => ["0.6.0", "0.5.0", "0.4.0", "0.3.0", "0.2.0", "0.1.0"];

    private string Built => Path.Combine(_directory, "built");

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [MemberData(nameof(Versions))]
    [Sweep(QuickRows = 1)]
    public async Task Program_WithoutRecompiling_Runs(string version)
    {
        await ExtractAsync(version);
        await using KvTestCluster cluster =
            await KvTestCluster.StartAsync(cancellationToken: TestContext.Current.CancellationToken);

        string output = await DotNetAsync([Path.Combine(Built, "compat.dll"), .. cluster.Addresses]);

        Assert.EndsWith("\nok\n", "\n" + output, StringComparison.Ordinal);
        Assert.DoesNotContain("left out", output, StringComparison.Ordinal);
    }

    [Theory]
    [Long]
    [MemberData(nameof(Versions))]
    public async Task Program_Unchanged_Compiles(string version)
    {
        await ExtractAsync(version);

        await DotNetAsync(["build", _directory, $"-p:KvLibraries={Built}", "-nodeReuse:false"]);

        Assert.True(File.Exists(Path.Combine(_directory, "bin", "Debug", "net10.0", "compat.dll")));
    }

    private static async Task<string> DotNetAsync(string[] arguments)
    {
        var start = new ProcessStartInfo("dotnet", arguments);

        // For the embedded store.
        start.Environment["KVSERVER_PATH"] = Path.GetFullPath(
            Path.Combine(AppContext.BaseDirectory, "../../../../../src/Kv.Server/bin/Release/net10.0/kvserver.dll"));
        (int exitCode, string output) = await OwnProcess.RunAsync(start);
        Assert.True(exitCode == 0, output);
        return output.ReplaceLineEndings("\n");
    }

    /// <summary>Unpacks the program and copies today's libraries into its output directory.</summary>
    private async Task ExtractAsync(string version)
    {
        await Archive.ExtractAsync(
            Path.Combine(AppContext.BaseDirectory, "Fixtures", $"program-{version}.tar.gz"), _directory);
        foreach (string library in Directory.GetFiles(AppContext.BaseDirectory, "*.dll")
            .Where(static path => !path.EndsWith(".Tests.dll", StringComparison.Ordinal)))
        {
            File.Copy(library, Path.Combine(Built, Path.GetFileName(library)));
        }
    }
}
