using System.Diagnostics;
using System.Xml.Linq;
using Kv.Cluster.Tests.Foreign;

namespace Kv.Cluster.Tests.Releases;

/// <summary>Runs a release's own tests, as <c>eng/released-tests.sh</c> builds them, and judges the results.</summary>
internal static class ReleasedTests
{
    private const int AttemptsMax = 3;

    public static string Folder => Path.Combine(Programs.RepositoryRoot, "artifacts", "releases");

    /// <summary>Runs a test program without its long tests and soaks, and judges it.</summary>
    /// <param name="run">The run's name in the first column of exceptions.txt.</param>
    /// <param name="program">The test program.</param>
    /// <param name="classes">Patterns for the classes to run; none = all.</param>
    public static Task RequirePassAsync(string run, string program, params string[] classes)
    {
        Assert.True(File.Exists(program), $"{program} is missing: run eng/released-tests.sh");
        string[] selection =
        [
            "-trait-", "Tier=Long", "-trait-", "Tier=Soak",
            .. classes.SelectMany(name => new[] { "-class", name }),
            .. Exceptions("skipped").SelectMany(name => new[] { "-method-", $"*.{name}" }),
        ];
        return JudgeAsync(run, only => RunAsync(
            program, [.. selection, .. only.SelectMany(name => new[] { "-method", $"*.{name}" })]));
    }

    /// <summary>
    /// Requires that exactly those tests fail that exceptions.txt lists for the run. A released test cannot be
    /// corrected if it depends on the machine's speed, or meets a race in its release's own stores. A broken promise
    /// fails every time, so a test that fails is repeated.
    /// </summary>
    /// <param name="run">The run's name in the first column of exceptions.txt.</param>
    /// <param name="runTests">Runs at least the named tests, or all if none is named.</param>
    public static async Task JudgeAsync(string run, Func<string[], Task<SuiteResult>> runTests)
    {
        ITestOutputHelper output = TestContext.Current.TestOutputHelper!;
        SuiteResult first = await runTests([]);
        string[] expected = [.. Exceptions(run).Intersect(first.Ran)];
        output.WriteLine($"{first.Ran.Length} tests ran; exceptions: {expected.Length}");
        Assert.NotEmpty(first.Ran);
        string[] outdated = [.. expected.Except(first.Failed)];
        Assert.True(outdated.Length == 0, $"these exceptions passed: {string.Join(' ', outdated)}");

        string[] failed = [.. first.Failed.Except(expected)];
        for (int attempt = 2; attempt <= AttemptsMax && failed.Length > 0; attempt++)
        {
            output.WriteLine($"attempt {attempt} of: {string.Join(' ', failed)}");
            Watchdog.Current.Reach($"attempt {attempt}");
            SuiteResult again = await runTests(failed);
            failed = [.. failed.Except(again.Ran.Except(again.Failed))];
        }

        Assert.True(failed.Length == 0, $"these failed {AttemptsMax} times: {string.Join(' ', failed)}");
    }

    private static async Task<SuiteResult> RunAsync(string program, string[] selection)
    {
        using var folder = new TemporaryFolder();

        // The verbose reporter prints the start and the end of each test, which are steps for the watchdog.
        ProcessStartInfo start =
            OwnSession.Of(program, ["-noColor", .. selection, "-reporter", "verbose", "-xml", folder["results.xml"]]);
        start.Environment.Remove("KV_TEST_SEED");

        (_, string output) = await OwnProcess.RunAsync(start);

        Assert.True(File.Exists(folder["results.xml"]), output);
        XDocument report = XDocument.Load(folder["results.xml"]);
        Assert.Empty(report.Descendants("error"));
        XElement[] tests = [.. report.Descendants("test").Where(test => ResultOf(test) is "Pass" or "Fail")];
        XElement[] failed = [.. tests.Where(test => ResultOf(test) == "Fail")];
        foreach (XElement test in failed)
        {
            TestContext.Current.TestOutputHelper!.WriteLine($"{NameOf(test)} failed: {test.Value}");
        }

        return new SuiteResult([.. tests.Select(NameOf)], [.. failed.Select(NameOf)]);
    }

    private static string? ResultOf(XElement test) => (string?)test.Attribute("result");

    private static string NameOf(XElement test) =>
        $"{test.Attribute("type")!.Value.Split('.')[^1]}.{test.Attribute("method")!.Value}";

    private static IEnumerable<string> Exceptions(string run) =>
        File.ReadLines(Path.Combine(Programs.RepositoryRoot, "tests/Kv.Cluster.Tests/Releases/exceptions.txt"))
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .Where(words => words is [var runs, _, ..] && runs.Split(',').Contains(run))
            .Select(words => words[1]);
}
