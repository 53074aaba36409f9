// Owns the question whether all copies of the data are equal. It reads the folders of stores that have stopped, so that
// no leader can cover for a copy that is wrong.
using System.Security.Cryptography;
using Kv.Client.Admin;
using Kv.Ctl.Playground;
using Kv.Engine;
using Kv.Engine.RocksDb;

namespace Kv.Cluster.Tests.Folders;

internal static class FolderContent
{
    /// <summary>
    /// Stops all stores in order, and asserts that each user key lies on so many of them, with the same bytes. Before
    /// that it waits until all regions sleep: then every peer has applied the same (Sleep law).
    /// </summary>
    public static async Task AssertEqualAsync(IReadOnlyList<LocalStoreProcess> stores, int copies)
    {
        await using (var admin = new KvAdmin(
            [.. stores.Select(static store => store.Addresses.Client)], TimeSpan.FromSeconds(5)))
        {
            await Wait.UntilAsync(() => WhyAwakeAsync(stores, admin));
        }

        foreach (LocalStoreProcess store in stores)
        {
            store.Terminate();
        }

        foreach (LocalStoreProcess store in stores)
        {
            await store.WaitAsync(Timeout.InfiniteTimeSpan);
        }

        var rows = new Dictionary<string, List<(string Store, string Digest)>>(StringComparer.Ordinal);
        foreach (LocalStoreProcess store in stores)
        {
            foreach ((string key, string digest) in Read(store.DataFolder))
            {
                if (!rows.TryGetValue(key, out List<(string, string)>? held))
                {
                    rows.Add(key, held = []);
                }

                held.Add((store.Name, digest));
            }
        }

        string[] different =
        [
            .. rows.Where(row => row.Value.Count != copies
                || row.Value.DistinctBy(static copy => copy.Digest).Count() != 1)
                .Select(static row => $"{row.Key}: {string.Join(", ", row.Value.Select(static copy =>
                    $"{copy.Store} {copy.Digest}"))}"),
        ];
        Assert.True(
            different.Length == 0,
            $"{different.Length} of {rows.Count} keys differ or are not there {copies} times: "
            + string.Join('\n', different.Take(5)));
    }

    /// <summary>The system region never sleeps.</summary>
    private static async Task<string?> WhyAwakeAsync(IReadOnlyList<LocalStoreProcess> stores, KvAdmin admin)
    {
        foreach (LocalStoreProcess store in stores)
        {
            if ((await StoreStatusPage.ReadAsync(store.Addresses)).AwakeCount > 1)
            {
                return $"regions do not go to sleep on {store.Name}";
            }
        }

        return (await admin.RegionsAsync(TestContext.Current.CancellationToken)).FirstOrDefault(
            static region => !region.System && !region.Asleep) is { } awake ? $"{awake} does not go to sleep" : null;
    }

    /// <summary>Keys as the engine holds them, the system region's left out: that changes while stores stop.</summary>
    private static IEnumerable<(string Key, string Digest)> Read(string folder)
    {
        using var engine = ReadOnlyEngine.Open(Path.Combine(folder, "engine"));
        using IEngineIterator all = engine.Iterate(ColumnFamily.Data, new[] { Protocol.KeySpace.UserPrefix }, null);
        for (all.SeekToFirst(); all.Valid; all.Next())
        {
            yield return (
                Convert.ToHexString(all.Key), Convert.ToHexString(SHA256.HashData(all.Value).AsSpan(0, 8)));
        }
    }
}
