using Kv.Cluster.Tests.Foreign;

namespace Kv.Cluster.Tests.Releases;

/// <summary>
/// The last two releases' tests of the clients, HTTP and kvctl pass with today's libraries and programs.
/// </summary>
[Long]
public sealed class ReleasedSuiteTests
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
    public Task PythonSuite_WithTodaysPackage_Passes(string version) => ReleasedTests.JudgeAsync(version, async _ =>
    {
        await using TestCluster cluster = await TestCluster.StartAsync(stores: 1, regions: 1);
        (await Kvctl.RunAsync(cluster.Seeds, "region", "split", "--key", "m", "--timeout", "2m")).Succeeded();
        var suite = new PythonSuite("clients/python/tests", cluster.Stores)
        {
            WorkingDirectory = $"{ReleasedTests.Folder}/suites/{version}",
        };
        return await suite.RunAsync("test_*.py");
    });
}
