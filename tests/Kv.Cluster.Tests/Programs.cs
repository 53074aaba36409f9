using System.Reflection;

namespace Kv.Cluster.Tests;

/// <summary>Where the programs under test are: the ones built together with these tests.</summary>
internal static class Programs
{
    /// <summary>The long tier and the soaks name the native program.</summary>
    public static string KvServer => Environment.GetEnvironmentVariable("KV_TEST_KVSERVER") ?? Find("kvserver");

    /// <summary>The soaks name the native program where they measure it.</summary>
    public static string KvCtl => Environment.GetEnvironmentVariable("KV_TEST_KVCTL") ?? Find("kvctl");

    /// <summary>Where the whole test run puts its results; not made.</summary>
    public static string ResultsFolder =>
        Path.Combine(RepositoryRoot, "artifacts", "test-results");

    public static string RepositoryRoot => Path.GetFullPath(Metadata("RepositoryRoot"));

    private static string Find(string program)
    {
        string path = Path.Combine(AppContext.BaseDirectory, "programs", program, program);
        return File.Exists(path) ? path : throw new FileNotFoundException($"{program} is not built: {path}");
    }

    private static string Metadata(string key) =>
        typeof(Programs).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>()
            .First(item => item.Key == key).Value!;
}
