using Kv.Client;
using Kv.Engine.Files;
using Kv.Recovery.Backup;

namespace Kv.Cluster.Tests.Backups;

/// <summary>Compares a cluster with the backup that was restored into it.</summary>
internal static class RestoredCluster
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>The cluster holds each key of the backup with its value, and no other.</summary>
    public static async Task HoldsAsync(TestCluster cluster, string folder)
    {
        var backup = FinishedBackup.Open(new ReadOnlyFileSystem(), folder);
        await using KvClient client = await cluster.ConnectAsync();
        List<string> found = [];
        await foreach (KeyValueEntry row in client.ScanAsync(new ScanOptions(), Token))
        {
            found.Add($"{Convert.ToHexString(row.Key.Span)}={Convert.ToHexString(row.Value.Span)}");
        }

        KvViewRow[] rows =
        [
            .. backup.Manifest.Regions.SelectMany(backup.ReadBlocks).SelectMany(static block => block),
        ];
        Assert.Equal(
            rows.Where(static row => row.Value is not null).Select(static row =>
                $"{Convert.ToHexString(row.Key.Span)}={Convert.ToHexString(row.Value!.Value.Span)}"),
            found);
        foreach (KvViewRow row in rows.Where(static row => row.Sequence is not null))
        {
            Assert.Equal(row.Sequence + 1_000_000, await client.GetSequenceAsync(row.Key, Token));
        }
    }

    public static async Task IsCutAsync(TestCluster cluster, string folder)
    {
        await using KvClient client = await cluster.ConnectAsync();
        HashSet<string> starts =
        [
            .. (await client.RegionsAsync(cancellationToken: Token)).Select(
                static region => Convert.ToHexString(region.StartKey.Span)),
        ];
        Assert.Subset(
            starts,
            FinishedBackup.Open(new ReadOnlyFileSystem(), folder).Manifest.Regions.Select(
                static region => Convert.ToHexString(region.Start)).ToHashSet());
    }
}
