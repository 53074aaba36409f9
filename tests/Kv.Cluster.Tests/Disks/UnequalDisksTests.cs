using Kv.Base;
using Kv.Client;
using Kv.Client.Admin;
using Kv.Cluster.Tests.Faults;

namespace Kv.Cluster.Tests.Disks;

/// <summary>Placement moves replicas to where the space is, on real processes.</summary>
public sealed class UnequalDisksTests(ITestOutputHelper output)
{
    private const int Regions = 16;
    private const int ValueBytes = 16_000;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Long]
    public async Task TwoOfFiveDisksAreFilledByOthers_AndEveryRegionTakesWritesAgain()
    {
        await using SmallDisks disks = await SmallDisks.StartAsync([256, 256, 1_024, 1_024, 1_024], Regions, []);
        await using KvClient client = await disks.Cluster.ConnectAsync();
        await using var admin = new KvAdmin(disks.Cluster.Seeds, TimeSpan.FromMinutes(2));
        Assert.Null(await WhatIsRejectedAsync(client));

        ulong[] small =
        [
            .. (await admin.StoreListAsync(Token)).Stores
                .Where(static one => one.FreeBytes < 256 << 20).Select(static one => one.Store.Id),
        ];
        Assert.Contains(
            await admin.RegionsAsync(Token),
            region => !region.System && region.Region.Peers.Count(peer => small.Contains(peer.StoreId)) == 2);

        // Only the stores' own reserve is left.
        foreach (int store in (int[])[0, 1])
        {
            await disks.Volumes[store].ResizeAsync(256 - (int)(disks.FreeBytes(store) >> 20) + 8);
        }

        await Wait.UntilAsync(async () =>
            (await admin.StoreListAsync(Token)).Stores.Count(static one => one.Troubles.Contains("full")) == 2
                ? await WhatIsRejectedAsync(client)
                : "the small disks are not full");
        disks.RequireAllRun();
    }

    /// <summary>
    /// The ideal is measured too: three equal stores hold every region, so no placement could do better with them. The
    /// reserves of a store grow in step with its volume, up to 2 GiB.
    /// </summary>
    [Fact]
    [Soak]
    public async Task UnequalDisks_TakeWhatAnIdealPlacementWould_AndWritesResumeWithMoreStores()
    {
        int unit = TestVariables.Number("KV_TEST_VOLUME_MB", 512);
        string[] settings = ["--set", $"placement.regionBytesMax={unit / 16}MiB"];
        long ideal;
        await using (SmallDisks equal = await SmallDisks.StartAsync([unit, unit, unit], Regions, settings))
        {
            ideal = await FillAsync(equal, unit) * 14 / 3;
        }

        // A cluster is bootstrapped with an odd number of stores.
        using var folder = new TemporaryFolder();
        int[] volumes = [unit, unit, 2 * unit, 2 * unit, 4 * unit];
        await using SmallDisks disks = await SmallDisks.StartAsync(volumes, Regions, settings);
        await using Tmpfs volume = await Tmpfs.MountAsync(folder["6"], 4 * unit);
        await using KvServerRun sixth = Join(disks.Cluster, folder["6"], settings);
        long taken = await FillAsync(disks, unit);
        output.WriteLine($"{taken >> 20} MiB of an ideal {ideal >> 20} MiB: {100 * taken / ideal} %");

        await using KvClient client = await disks.Cluster.ConnectAsync();
        long began = Environment.TickCount64;
        await using KvServerRun seventh = Join(disks.Cluster, folder["7"], settings);
        await using KvServerRun eighth = Join(disks.Cluster, folder["8"], settings);
        await Wait.UntilAsync(() => WhatIsRejectedAsync(client));
        output.WriteLine($"writes resumed {(Environment.TickCount64 - began) / 1_000} s after two stores started");

        disks.RequireAllRun();
        Assert.InRange(taken, ideal * 8 / 10, long.MaxValue);
    }

    private static KvServerRun Join(TestCluster cluster, string folder, string[] settings) =>
        KvServerRun.Start(KvServerRun.Arguments(
            folder, KvServerRun.FreeAddresses(), ["--join", cluster.Stores[0].Addresses.Peer, .. settings]));

    /// <summary>Writes random rows at a steady rate until one is rejected. Returns the bytes that were taken.</summary>
    private static async Task<long> FillAsync(SmallDisks disks, int unit)
    {
        await using KvClient client = await disks.Cluster.ConnectAsync(TimeSpan.FromSeconds(10));
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        var random = new DeterministicRandom(1);
        long taken = 0;
        async Task<bool> TryPutAsync()
        {
            byte[] row = new byte[8 + ValueBytes];
            random.Fill(row);
            (byte[] key, byte[] value) = (row[..8], row[8..]);
            return await Record.ExceptionAsync(async () => await client.PutAsync(key, value)) is null;
        }

        while (await pace.WaitForNextTickAsync(Token))
        {
            bool[] done = await Task.WhenAll(Enumerable.Range(0, Math.Max(1, unit / 25)).Select(_ => TryPutAsync()));
            taken += (long)ValueBytes * done.Count(static one => one);
            Watchdog.Current.ReachCount("MiB written", taken >> 20, 5L * unit);
            if (done.Contains(false))
            {
                break;
            }
        }

        return taken;
    }

    /// <summary>Writes under every first byte. Null = no write was rejected for lack of space.</summary>
    private static async Task<string?> WhatIsRejectedAsync(KvClient client)
    {
        for (int first = 0; first < 256; first++)
        {
            byte[] key = [(byte)first, 0x80];
            if (await Record.ExceptionAsync(async () => await client.PutAsync(key, "x")) is { } error)
            {
                return Assert.IsType<KvDiskFullException>(error).Message;
            }
        }

        return null;
    }
}
