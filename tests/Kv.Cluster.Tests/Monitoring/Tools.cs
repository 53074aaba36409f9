using System.Diagnostics;

namespace Kv.Cluster.Tests.Monitoring;

/// <summary>Outside programs, run in the root of the repository.</summary>
internal static class Tools
{
    public static void Require(params string[] programs)
    {
        string[] path = Environment.GetEnvironmentVariable("PATH")!.Split(':');
        foreach (string program in programs)
        {
            OptionalTool.Require(path.Any(folder => File.Exists($"{folder}/{program}")), $"{program} is not installed");
        }
    }

    /// <summary>Asserts that the program succeeds, and returns its output.</summary>
    public static async Task<string> RunAsync(string program, params string[] arguments)
    {
        Require(program);
        using Process process = TestScope.Start(new ProcessStartInfo(program, arguments)
        {
            WorkingDirectory = Programs.RepositoryRoot,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        });
        string output = string.Concat(
            await Task.WhenAll(process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync()));
        await process.WaitForExitAsync();
        Assert.True(process.ExitCode == 0, output);
        return output;
    }
}
