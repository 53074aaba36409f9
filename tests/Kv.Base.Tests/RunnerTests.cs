using System.Diagnostics;
using System.Runtime.Versioning;

namespace Kv.Base.Tests;

/// <summary>Runs Kv.Runner in a directory whose only tests are <see cref="RunnerSampleTests"/>.</summary>
[NeedsLinux("sh")]
[SupportedOSPlatform("linux")]
[Sweep]
public sealed class RunnerTests : IDisposable
{
    private const string Area = nameof(RunnerSampleTests);

    private readonly string _root = Directory.CreateTempSubdirectory("kvrunner-").FullName;
    private readonly Dictionary<string, string> _variables = [];

    public RunnerTests()
    {
        string program = $"{_root}/tests/Kv.Base.Tests/bin/Release/net10.0/Kv.Base.Tests";
        Directory.CreateDirectory(Path.GetDirectoryName(program)!);
        File.WriteAllText($"{_root}/tests/Kv.Base.Tests/{Area}.cs", $"public sealed class {Area}\n");
        File.WriteAllText(program, $"""
            #!/bin/sh -f
            [ "$1" != @@ ] || set -- $(cat "$2")
            exec '{OwnProcess.Self[0]}' -explicit only "$@"
            """);
        File.SetUnixFileMode(program, UnixFileMode.UserRead | UnixFileMode.UserExecute);
    }

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public async Task QuickTierAndSweeps_TogetherRunEachRowOnce()
    {
        Assert.EndsWith("\n1 passed, 0 failed\n", await RunAsync(0, Area));
        Assert.Equal("a", TakeRows());

        Assert.EndsWith("\n3 passed, 0 failed\n", await RunAsync(0, "--sweeps", Area));
        Assert.Equal("bcd", string.Concat(TakeRows().Order()));
    }

    [Fact]
    public async Task Failed_RepeatsOnlyTheFailedRow_UntilItPasses()
    {
        File.WriteAllText($"{_root}/fail-c", "");
        Assert.Matches("(?s)FAILED .*\"c\".*on purpose.*\n2 passed, 1 failed\n$", await RunAsync(1, "--sweeps", Area));
        TakeRows();

        Assert.EndsWith("\n0 passed, 1 failed\n", await RunAsync(1, "--sweeps", "--failed"));
        File.Delete($"{_root}/fail-c");

        // A rejected command keeps the results.
        File.WriteAllText($"{_root}/tests/Kv.Base.Tests/EmptyTests.cs", "public sealed class EmptyTests\n");
        Assert.Contains("has no test in EmptyTests", await RunAsync(1, "--sweeps", Area, "EmptyTests"));
        Assert.EndsWith("\n1 passed, 0 failed\n", await RunAsync(0, "--sweeps", "--failed"));
        Assert.EndsWith("\n0 passed, 0 failed\n", await RunAsync(0, "--sweeps", "--failed"));
        Assert.Equal("cc", TakeRows());
    }

    [Fact]
    public async Task Crash_NamesTheRunningTest_AndResumeRunsTheRest()
    {
        File.WriteAllText($"{_root}/crash", "");
        string output = await RunAsync(1, "--sweeps", Area);
        string before = TakeRows();
        File.Delete($"{_root}/crash");

        Assert.Matches($"exited with code 137\\s+still running: .*\"{before[1]}\"", output);
        Assert.EndsWith("\n2 passed, 0 failed\n", await RunAsync(0, "--sweeps", "--resume"));
        Assert.Equal("bcd", string.Concat((before[0] + TakeRows()).Order()));
    }

    [Fact]
    public async Task Failed_WhileTestsHaveNotRun_DoesNotPass()
    {
        File.WriteAllText($"{_root}/crash", "");
        await RunAsync(1, "--sweeps", Area);
        File.Delete($"{_root}/crash");

        string output = await RunAsync(1, "--sweeps", "--failed");

        Assert.Matches("(?s)have not run yet.*--resume.*\n1 passed, 1 failed\n$", output);
        Assert.EndsWith("\n1 passed, 0 failed\n", await RunAsync(0, "--sweeps", "--resume"));
    }

    [Theory]
    [InlineData("tests/Kv.Base.Tests/")]
    [InlineData("tests/Kv.Base.Tests/" + Area + ".cs")]
    [InlineData("Kv.Base.Tests." + Area)]
    [InlineData("runnersampletests")]
    public async Task Name_AsAPathOrInAnotherCase_IsFound(string name) =>
        Assert.Equal("Kv.Base.Tests\n", await RunAsync(0, "--projects", name));

    [Theory]
    [InlineData(Area, "Kv.Base.Tests\nKv.Other.Tests\n")]
    [InlineData("Kv.Other.Tests." + Area, "Kv.Other.Tests\n")]
    [InlineData("tests/Kv.Other.Tests/NamedOtherwiseTests.cs", "Kv.Other.Tests\n")]
    public async Task Name_WithItsProject_SelectsNoOtherProject(string name, string projects)
    {
        Directory.CreateDirectory($"{_root}/tests/Kv.Other.Tests");
        File.WriteAllText($"{_root}/tests/Kv.Other.Tests/NamedOtherwiseTests.cs", $"public class {Area}\n");

        Assert.Equal(projects, await RunAsync(0, "--projects", name));
    }

    [Theory]
    [InlineData("KV_TEST_LIMIT_SECONDS", "3m")]
    [InlineData("KV_TEST_SEEDS", "0")]
    public async Task WrongVariable_FailsWithItsName(string variable, string value)
    {
        _variables[variable] = value;

        Assert.Contains($"{variable} must be a whole number above 0, not '{value}'", await RunAsync(1, Area));
    }

    [Theory]
    [InlineData("'Nothing' is no test project", "Nothing")]
    [InlineData("is no test project", "Kv.Other.Tests." + Area)]
    [InlineData("'--sweeps' is unknown, or conflicts", "--long", "--sweeps")]
    [InlineData("no earlier run of ./test.sh --long", "--long", "--resume")]
    [InlineData("areas of the last run", "--failed", Area)]
    [InlineData("--long has no test in " + Area + "; ./test.sh has some", "--long", Area)]
    public async Task WrongArguments_FailWithTheReason(string reason, params string[] arguments) =>
        Assert.Contains(reason, await RunAsync(1, arguments));

    private async Task<string> RunAsync(int expectedExitCode, params string[] arguments)
    {
        var start = new ProcessStartInfo(OwnProcess.ProgramBeside("Kv.Runner"), arguments)
        {
            WorkingDirectory = _root,
            Environment = { ["KV_TEST_SAMPLE"] = _root },
        };
        foreach ((string name, string value) in _variables)
        {
            start.Environment[name] = value;
        }

        (int exitCode, string output) = await OwnProcess.RunAsync(start);
        Assert.True(exitCode == expectedExitCode, output);
        return output;
    }

    private string TakeRows()
    {
        string rows = File.ReadAllText($"{_root}/ran");
        File.Delete($"{_root}/ran");
        return rows;
    }
}
