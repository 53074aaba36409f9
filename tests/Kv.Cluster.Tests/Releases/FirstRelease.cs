using System.Diagnostics;

namespace Kv.Cluster.Tests.Releases;

/// <summary>The programs of the first release, built once for all tests.</summary>
internal static class FirstRelease
{
    private const string Commit = "fa411ee";

    private static readonly Lazy<Task<string>> Folder = new(BuildAsync);

    /// <summary>Where its <c>kvserver</c> and <c>kvctl</c> are.</summary>
    public static Task<string> FolderAsync() => Folder.Value;

    /// <summary>The first release looked for the library of the system.</summary>
    public static string RocksDb() => Directory.GetFiles(
        Path.GetDirectoryName(Programs.KvServer)!, "librocksdb.so", SearchOption.AllDirectories)[0];

    private static async Task<string> BuildAsync()
    {
        ProcessStartInfo start = OwnSession.Of(
            "/bin/bash", [Path.Combine(Programs.RepositoryRoot, "eng/release.sh"), Commit]);
        start.RedirectStandardError = true;
        using Process building = Process.Start(start)!;
        string error = await building.StandardError.ReadToEndAsync(CancellationToken.None);
        await building.WaitForExitAsync(CancellationToken.None);
        Assert.True(building.ExitCode == 0, error);
        return Path.Combine(Programs.RepositoryRoot, "artifacts/releases", Commit);
    }
}
