using System.Diagnostics;
using System.Xml.Linq;

namespace Kv.Cluster.Tests.Releases;

/// <summary>Runs a release's own tests, as <c>eng/released-tests.sh</c> builds them, and judges the results.</summary>
internal static class ReleasedTests
{
    public static string Folder => Path.Combine(Programs.RepositoryRoot, "artifacts", "releases");

    /// <summary>Runs the default tier of a test program, and judges it.</summary>
    /// <param name="run">The run's name in the first column of that file.</param>
    /// <param name="program">The test program.</param>
    /// <param name="classes">Patterns for the classes to run; none = all.</param>
    public static async Task RequirePassAsync(string run, string program, params string[] classes)
    {
        Assert.True(File.Exists(program), $"{program} is missing: run eng/released-tests.sh");
        string results = Path.Combine(Programs.ResultsFolder, $"{run}-{Path.GetFileName(program)}.xml");
        Directory.CreateDirectory(Programs.ResultsFolder);
        File.Delete(results);
        string[] selection =
        [
            "-trait-", "Tier=Long", "-trait-", "Tier=Soak",
            .. classes.SelectMany(name => new[] { "-class", name }),
            .. Exceptions("skipped").SelectMany(name => new[] { "-method-", $"*.{name}" }),
        ];
        ProcessStartInfo start = OwnSession.Of(program, ["-noColor", "-xml", results, .. selection]);
        start.Environment.Remove("KV_TEST_SEED");

        (_, string output) = await OwnProcess.RunAsync(start);

        TestScope.Current.OnFailure("the output of the released tests", () => output);
        XDocument report = XDocument.Load(results);
        XElement[] tests = [.. report.Descendants("test").Where(test => ResultOf(test) is "Pass" or "Fail")];
        Assert.Empty(report.Descendants("error"));
        Judge(run, [.. tests.Select(NameOf)], tests.Where(test => ResultOf(test) == "Fail").Select(NameOf));
    }

    /// <summary>Requires that exactly those tests have failed that exceptions.txt lists for the run.</summary>
    public static void Judge(string run, string[] tests, IEnumerable<string> failed)
    {
        string[] expected = [.. Exceptions(run).Intersect(tests).Order()];
        TestContext.Current.TestOutputHelper!.WriteLine($"{tests.Length} tests ran; exceptions: {expected.Length}");
        Assert.NotEmpty(tests);
        Assert.True(
            failed.ToHashSet().SetEquals(expected),
            $"these failed: {string.Join(' ', failed.Except(expected))}\n"
                + $"these exceptions passed: {string.Join(' ', expected.Except(failed))}");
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
