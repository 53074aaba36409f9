using System.Diagnostics;
using System.Text.RegularExpressions;
using Kv.Ctl.Playground;

namespace Kv.Cluster.Tests.Foreign;

/// <summary>
/// Runs Python tests through python/suite.py. Each of them is a step for the watchdog, and a line of the test's output.
/// If one hangs, the test fails with its name and with Python's stacks.
/// </summary>
internal sealed partial class PythonSuite(string directory, IReadOnlyList<LocalStoreProcess> stores)
{
    public string Python { get; init; } = PythonClientTests.Python.Value ?? "";

    public string WorkingDirectory { get; init; } = Programs.RepositoryRoot;

    public async Task RequirePassAsync(string pattern)
    {
        SuiteResult result = await RunAsync(pattern);
        Assert.True(result.Failed.Length == 0, $"these failed: {string.Join(' ', result.Failed)}");
    }

    public async Task<SuiteResult> RunAsync(string pattern)
    {
        OptionalTool.Require(Python.Length > 0, "python's gRPC is missing");
        CancellationToken limit = TestContext.Current.CancellationToken;
        string[] variables =
            [.. Examples.VariablesOf(stores), $"KVSERVER={Programs.KvServer}", $"KVCTL={Programs.KvCtl}"];
        string[] command = [Python, $"{AppContext.BaseDirectory}/Foreign/python/suite.py", directory, pattern];
        using Process python = TestScope.Start(
            new ProcessStartInfo("sh", ["-c", "exec \"$0\" \"$@\" 2>&1", "env", .. variables, .. command])
            {
                WorkingDirectory = WorkingDirectory,
                RedirectStandardOutput = true,
            });
        var output = new ProcessOutput(python.StandardOutput);
        string title = $"Python (process {python.Id}) is still running";
        TestScope.Current.OnFailure(title, () => AskForStacks(python, output));
        await output.ReadAsync(limit);
        await python.WaitForExitAsync(limit);
        TestScope.Current.OnFailure(title, null);

        string printed = output.Text;
        var result = new SuiteResult(NamesIn(printed, Started()), NamesIn(printed, Failed()));
        TestContext.Current.TestOutputHelper!.Write(Started().Replace(printed, ""));
        Assert.True(Regex.IsMatch(printed, @"Ran [1-9]\d* test"), $"Python ended in '{result.Ran.LastOrDefault()}'");
        Assert.Equal(result.Failed.Length == 0 ? 0 : 1, python.ExitCode);
        return result;
    }

    private static string AskForStacks(Process python, ProcessOutput output)
    {
        using Process kill = TestScope.Start(new ProcessStartInfo("sh", ["-c", $"kill -USR1 {python.Id}"]));

        // An interpreter that is stuck in native code prints only the stacks of its threads.
        SpinWait.SpinUntil(() => output.Text.Contains("end of the stacks"), TimeSpan.FromSeconds(30));
        return output.Text;
    }

    private static string[] NamesIn(string printed, Regex line) =>
        [.. line.Matches(printed).Select(match => match.Groups[1].Value)];

    [GeneratedRegex(@"\nstarted \S+\.(\w+)\n")]
    private static partial Regex Started();

    [GeneratedRegex(@"^(?:FAIL|ERROR): (\w+)", RegexOptions.Multiline)]
    private static partial Regex Failed();
}
