using System.Globalization;
using Kv.Client;
using Kv.Cluster.Tests.Faults;
using Kv.Cluster.Tests.Folders;

namespace Kv.Cluster.Tests.Disks;

/// <summary>A store fills a real file system. Each kind counts and reserves space in its own way.</summary>
[Long]
public sealed class FileSystemTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("ext4")]
    [InlineData("ext3")]
    [InlineData("xfs")]
    [InlineData("btrfs")]
    public async Task FullDisk_RejectsWrites_ServesReadsAfterARestart_AndGetsItsSpaceBack(string kind)
    {
        await using TestCluster cluster = TestCluster.Prepare(1);
        string folder = cluster.Stores[0].DataFolder;
        await using LoopDisk disk = await LoopDisk.MountAsync(LoopDisk.NewFolder(), folder, mebi: 512, kind);
        await cluster.FoundAsync(regions: 1);
        await using KvClient client = await cluster.ConnectAsync();
        int count = 0;
        while (await TryPutAsync(client, $"row/{count:D5}"))
        {
            Watchdog.Current.ReachCount("rows", count++, 2_000);
        }

        Assert.InRange(count, 100, 2_000);
        await cluster.KillAsync(0);
        File.WriteAllBytes($"{folder}/LOCK", []);
        (_, _) = await ShortProgram.RunAsync("dd", "if=/dev/urandom", $"of={folder}/foreign", "bs=64k", "conv=fsync");
        cluster.Start(0);

        Assert.NotNull(await client.GetAsync("row/00000", Token));
        Assert.False(await TryPutAsync(client, "more"));
        File.Delete($"{folder}/foreign");
        await client.DeleteRangeAsync(KvRange.Prefix("row/"), Token);
        await Wait.UntilAsync(async () => await TryPutAsync(client, "more") ? null : "writes are rejected");
        string[] blocks = (await Monitoring.Tools.RunAsync("stat", "-f", "-c", "%a %S %b", folder)).Split(' ');
        Assert.Equal(
            long.Parse(blocks[1], CultureInfo.InvariantCulture) * long.Parse(blocks[2], CultureInfo.InvariantCulture),
            Os.ThisSystem.Machine.SpaceOf(folder).TotalBytes);
        string attributes = (await Monitoring.Tools.RunAsync("lsattr", "-d", $"{folder}/log")).Split(' ')[0];
        Assert.Equal(kind == "btrfs", attributes.Contains('C', StringComparison.Ordinal));
        await cluster.KillAsync(0);
    }

    private static async Task<bool> TryPutAsync(KvClient client, string key)
    {
        try
        {
            await client.PutAsync(key, System.Security.Cryptography.RandomNumberGenerator.GetBytes(256 << 10), Token);
            return true;
        }
        catch (KvDiskFullException)
        {
            return false;
        }
    }
}
