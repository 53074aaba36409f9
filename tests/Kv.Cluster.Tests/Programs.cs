using System.Reflection;

namespace Kv.Cluster.Tests;

/// <summary>Where the programs under test are: the ones built together with these tests.</summary>
internal static class Programs
{
    /// <summary>The long tier and the soaks name the native program.</summary>
    public static string KvServer =>
        Environment.GetEnvironmentVariable("KV_TEST_KVSERVER") ?? Find("Kv.Server", "kvserver");

    /// <summary>The long tier names the native program, and so do the soaks that measure it.</summary>
    public static string KvCtl => Environment.GetEnvironmentVariable("KV_TEST_KVCTL") ?? Find("Kv.Ctl", "kvctl");

    /// <summary>Where the whole test run puts its results; not made.</summary>
    public static string ResultsFolder =>
        Path.Combine(RepositoryRoot, "artifacts", "test-results");

    public static string RepositoryRoot => Path.GetFullPath(Metadata("RepositoryRoot"));

    private static string Find(string project, string program)
    {
        string path =
            Path.Combine(RepositoryRoot, "src", project, "bin", Metadata("Configuration"), "net10.0", program);
        return File.Exists(path) ? path : throw new FileNotFoundException($"{program} is not built: {path}");
    }

    private static string Metadata(string key) =>
        typeof(Programs).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>()
            .First(item => item.Key == key).Value!;
}
