namespace Kv.Cluster.Tests.Foreign;

public sealed class PythonPackageTests
{
    private const string Tests = "clients/python/tests";

    [Fact]
    public async Task TestsOfItsOperations_Pass()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(stores: 1, regions: 1);

        await new PythonSuite(Tests, cluster.Stores).RequirePassAsync("test_operations.py");
    }

    [Fact]
    [Sweep]
    public async Task ItsTestsAndReadme_Pass()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(stores: 1, regions: 1);
        (await Kvctl.RunAsync(cluster.Seeds, "region", "split", "--key", "m", "--timeout", "2m")).Succeeded();

        await new PythonSuite(Tests, cluster.Stores).RequirePassAsync("test_*.py");
        string readme = await Examples.RunAsync("python", Examples.PythonReadme(), cluster.Stores);

        Assert.Contains("put b'user/ann' b'Anna'", readme);
    }

    /// <summary>With Debian's Python, the oldest that the package accepts, and with conda-forge's newest.</summary>
    [Long]
    [Fact]
    public Task ItsFaultAndDeploymentTests_Pass() =>
        Task.WhenAll(RunAllTestsAsync("/usr/bin/python3"), RunAllTestsAsync("artifacts/tools/python/bin/python"));

    /// <summary>setuptools is the system's, so that the test needs no package index.</summary>
    [Long]
    [Theory]
    [InlineData("$pip wheel $offline --no-deps ./repository/clients/python && $pip install $offline ./*.whl")]
    [InlineData("$pip install $offline \"git+file://$PWD/repository#subdirectory=clients/python\"")]
    public async Task InstalledInANewEnvironment_RunsItsReadme(string install)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(stores: 1);
        using var folder = new TemporaryFolder();
        File.WriteAllText(folder["readme.py"], Examples.PythonReadme());

        string printed = await Examples.RunAsync(
            "bash",
            $"""
            git clone -q . '{folder["repository"]}' && cd '{folder.Path}' && unset PYTHONPATH
            $PYTHON -m venv --system-site-packages env
            pip=env/bin/pip offline='--no-index --no-build-isolation --no-cache-dir'
            {install}
            ls env/lib/*/site-packages/kvstore/py.typed
            env/bin/python readme.py
            """,
            cluster.Stores);

        Assert.Contains("put b'user/ann' b'Anna'", printed);
    }

    private static async Task RunAllTestsAsync(string python)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(stores: 1);
        string missing = await Examples.RunAsync(
            "bash", $"{python} -W ignore -c 'import aiohttp, gevent, gunicorn' || true", cluster.Stores);
        OptionalTool.Require(missing.Length == 0, $"run eng/setup.sh --long: {missing}");

        await new PythonSuite(Tests, cluster.Stores) { Python = python }.RequirePassAsync("*test_*.py");
    }
}
