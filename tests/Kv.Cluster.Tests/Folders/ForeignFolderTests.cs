namespace Kv.Cluster.Tests.Folders;

/// <summary>Volumes are mixed up: a copy of another store's whole folder lies in the place of a store's own.</summary>
[Long]
public sealed class ForeignFolderTests
{
    private const int Refused = 6;

    /// <summary>
    /// It speaks as a store that runs, in what seems a later life, from an address where nobody looks for it.
    /// </summary>
    [Fact]
    public async Task CopyOfARunningStoresFolder_InAnothersPlace_IsRefused_AndTheRealOneServesOn()
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        using var folder = new TemporaryFolder();
        await using JudgedCluster judged = await JudgedCluster.StartAsync(keys: 300, valueBytes: 100);
        TestCluster cluster = judged.Cluster;
        cluster.Pause(0);
        string copy = await FolderFiles.CopyAsync(cluster.Stores[0].DataFolder, folder["copy"]);
        cluster.Resume(0);
        await judged.Keys.FillAsync(judged.Client);
        await judged.KillAsync();
        await FolderFiles.ReplaceAsync(judged.Folder, copy);

        judged.Store.Start();

        await Wait.UntilAsync(() => !judged.Store.IsRunning);
        Assert.Equal(Refused, judged.Store.ExitCode);
        Assert.Contains(
            "this directory is an older copy of store ", judged.Store.LastLogLine(), StringComparison.Ordinal);

        // Two of three are there, and each of them is needed.
        await judged.Keys.FillAsync(judged.Client);
        await judged.Keys.VerifyAsync(judged.Client, token);
        Assert.Empty(judged.Keys.Problems);
        Assert.True(cluster.Stores[0].IsRunning);
    }
}
