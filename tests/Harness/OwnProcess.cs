using System.Diagnostics;

namespace Kv.Harness;

/// <summary>Runs programs to their end, among them explicit tests of this assembly.</summary>
internal static class OwnProcess
{
    /// <summary>The command of this assembly. Under Wine it has no launcher, and is run by dotnet.exe.</summary>
    public static string[] Self { get; } =
        ProgramBeside(typeof(OwnProcess).Assembly.GetName().Name!) is var launcher && File.Exists(launcher)
            ? [launcher]
            : [Environment.ProcessPath!, typeof(OwnProcess).Assembly.Location];

    /// <summary>The path of a program that is built into the tests' directory.</summary>
    public static string ProgramBeside(string name) =>
        Path.Combine(AppContext.BaseDirectory, OperatingSystem.IsWindows() ? name + ".exe" : name);

    /// <summary>Runs the explicit tests whose full names match <paramref name="pattern"/> in a new process.</summary>
    public static Task<(int ExitCode, string Output)> RunExplicitAsync(
        string pattern, params (string Name, string Value)[] variables)
    {
        var start = new ProcessStartInfo(
            Self[0], [.. Self[1..], "-noColor", "-noLogo", "-explicit", "only", "-method", pattern]);
        foreach ((string name, string value) in variables)
        {
            start.Environment[name] = value;
        }

        return RunAsync(start);
    }

    /// <summary>Returns the exit code, and standard output followed by standard error.</summary>
    public static async Task<(int ExitCode, string Output)> RunAsync(ProcessStartInfo start)
    {
        CancellationToken limit = TestContext.Current.CancellationToken;
        start.RedirectStandardOutput = true;
        start.RedirectStandardError = true;
        using Process process = TestScope.Start(start);
        var output = new ProcessOutput(process.StandardOutput);
        var errors = new ProcessOutput(process.StandardError);
        string title = $"{Path.GetFileName(start.FileName)} (process {process.Id}) is still running";
        TestScope.Current.OnFailure(title, () => output.Text + errors.Text);
        await Task.WhenAll(output.ReadAsync(limit), errors.ReadAsync(limit));
        await process.WaitForExitAsync(limit);
        TestScope.Current.OnFailure(title, null);
        return (process.ExitCode, output.Text + errors.Text);
    }
}
