using Kv.Ctl.Playground;

namespace Kv.Cluster.Tests.Releases;

/// <summary>The programs of an earlier release, as <c>./test.sh --long</c> builds them.</summary>
internal static class Release
{
    public static TheoryData<string> Versions => ["0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0"];

    public static string Program(string version, string name)
    {
        string path = Path.Combine(Programs.RepositoryRoot, "artifacts", "releases", version, name);
        Assert.True(File.Exists(path), $"{path} is missing: run eng/release.sh {version}");
        return path;
    }

    /// <summary>Lays out three stores of the release and starts none.</summary>
    public static LocalCluster OpenCluster(string version, string folder)
    {
        LocalCluster cluster =
            LocalCluster.Open(folder, 3, Program(version, "kvserver"), ["--log-level", "info"]).OwnedByTest();
        foreach (LocalStoreProcess store in cluster.Stores.Where(_ => version == "0.1.0"))
        {
            // That release looks for the system's library.
            store.Variables["KV_ROCKSDB_LIBRARY"] = Directory.GetFiles(
                Path.GetDirectoryName(Programs.KvServer)!, "librocksdb.so", SearchOption.AllDirectories)[0];
        }

        return cluster;
    }
}
