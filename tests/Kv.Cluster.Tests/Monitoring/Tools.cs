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
        (int exitCode, string output) = await OwnProcess.RunAsync(
            new ProcessStartInfo(program, arguments) { WorkingDirectory = Programs.RepositoryRoot });
        Assert.True(exitCode == 0, output);
        return output;
    }
}
