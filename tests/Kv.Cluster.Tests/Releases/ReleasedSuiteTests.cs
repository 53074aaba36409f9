using System.Text.RegularExpressions;
using Kv.Cluster.Tests.Foreign;

namespace Kv.Cluster.Tests.Releases;

/// <summary>
/// The last two releases' tests of the clients, HTTP and kvctl pass with today's libraries and programs.
/// </summary>
[Long]
[Collection(nameof(Alone))]
public sealed partial class ReleasedSuiteTests
{
    private static readonly Dictionary<string, string[]> Classes = new()
    {
        ["Kv.Client.Tests"] = [],
        ["Kv.Client.Extensions.Tests"] = [],
        ["Kv.Orleans.Tests"] = [],
        ["Kv.Ctl.Tests"] = ["*.Backup.*", "*.Commands.*", "*.Transfer.*", "*.MistakenInputTests", "*.Policy*"],
        ["Kv.Server.Tests"] = ["*.HttpApi*", "*.KvServiceTests", "*.Access*", "*.MetricsTests"],
        ["Kv.Cluster.Tests"] =
        [
            "*.GatewayTests", "*.ProtocolPageTests", "*.PythonClientTests", "*.TupleEncodingTests", "*.KvctlTests",
            "*.Backups.*", "*.BadInput.*", "*.Locks.*",
        ],
    };

    public static IEnumerable<TheoryDataRow<string, string>> Suites =>
        from version in Release.LastTwo
        from project in Classes.Keys
        select new TheoryDataRow<string, string>(version, project);

    [Theory]
    [MemberData(nameof(Suites))]
    public Task Suite_CompiledAgain_Passes(string version, string project) => ReleasedTests.RequirePassAsync(
        version,
        $"{ReleasedTests.Folder}/suites/{version}/tests/{project}/bin/Release/net10.0/{project}",
        Classes[project]);

    [Theory]
    [MemberData(nameof(Release.Judges), MemberType = typeof(Release))]
    public async Task PythonSuite_WithTodaysPackage_Passes(string version)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(stores: 1, regions: 1);
        (await Kvctl.RunAsync(cluster.Seeds, "region", "split", "--key", "m", "--timeout", "2m")).Succeeded();

        string printed = await Examples.RunAsync(
            "bash",
            $"""
            cd '{ReleasedTests.Folder}/suites/{version}'
            $PYTHON -m unittest discover -v clients/python/tests || true
            """,
            cluster.Stores);

        TestScope.Current.OnFailure("the output of the released tests", () => printed);
        Assert.Matches(@"Ran [1-9]\d* tests", printed);
        ReleasedTests.Judge(
            version,
            [.. Started().Matches(printed).Select(match => match.Groups[1].Value)],
            Failed().Matches(printed).Select(match => match.Groups[1].Value));
    }

    [GeneratedRegex(@"^(test_\w+) \(", RegexOptions.Multiline)]
    private static partial Regex Started();

    [GeneratedRegex(@"^(?:FAIL|ERROR): (\w+)", RegexOptions.Multiline)]
    private static partial Regex Failed();
}
