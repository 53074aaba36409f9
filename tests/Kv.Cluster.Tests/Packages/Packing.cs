namespace Kv.Cluster.Tests.Packages;

internal static class Packing
{
    /// <summary>eng/packages.sh writes into the projects' directories, so tests run it one at a time.</summary>
    public static string Command =>
        $"flock --close '{Programs.RepositoryRoot}/artifacts/pack.lock' '{Programs.RepositoryRoot}/eng/packages.sh'";
}
