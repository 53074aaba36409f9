using Kv.Ctl.Playground;

namespace Kv.Cluster.Tests.Files;

/// <summary>Data that earlier builds have written.</summary>
internal static class Fixture
{
    /// <summary>A playground in it gets free ports, since its own may be in use here.</summary>
    public static async Task ExtractAsync(string name, TemporaryFolder folder)
    {
        await Archive.ExtractAsync(
            Path.Combine(Programs.RepositoryRoot, "tests", "Kv.Cluster.Tests", "Fixtures", name), folder.Path);
        if (LocalClusterFile.Load(LayoutOf(folder)) is { } layout)
        {
            LocalClusterFile.Save(
                LayoutOf(folder),
                layout with { Stores = [.. layout.Stores.Select(static _ => KvServerRun.FreeAddresses())] });
        }
    }

    /// <summary>Starts no store. All have moved at once, so they find each other by <c>--join</c>.</summary>
    public static LocalCluster OpenPlayground(TemporaryFolder folder, string program, params string[] arguments)
    {
        IEnumerable<string> peers = LocalClusterFile.Load(LayoutOf(folder))!.Stores.Select(static store => store.Peer);
        string[] join = ["--join", string.Join(',', peers), "--set", "cluster.founding=auto"];
        return LocalCluster.Open(folder["pg"], null, program, [.. join, .. arguments]).OwnedByTest();
    }

    private static string LayoutOf(TemporaryFolder folder) => Path.Combine(folder["pg"], "cluster.json");
}
