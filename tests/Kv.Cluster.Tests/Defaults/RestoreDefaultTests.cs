using Kv.Client;
using Kv.Cluster.Tests.Backups;
using Kv.Recovery.Backup;

namespace Kv.Cluster.Tests.Defaults;

/// <summary>What a full restore without options does to sequences, leases and TTLs.</summary>
public sealed class RestoreDefaultTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Restore_AdvancesSequencesByAMillion_AndKeepsLeasesApartFromTtls()
    {
        await using BackupLab source = await BackupLab.StartAsync();
        await source.Client.NextSequenceAsync("orders", 5, Token);
        await source.Client.PutIfAbsentAsync("claim", "v", new PutOptions { TimeToLive = Hour }, Token);
        await using KvLock held = await source.Client.LockAsync("lock", Hour, Token);
        (await source.RunAsync("backup", source["backup"])).Succeeded();
        await using BackupLab target = await BackupLab.StartAsync();

        (await target.RunAsync("restore", source["backup"])).Succeeded();

        Assert.Equal(1_000_005, await target.Client.GetSequenceAsync("orders", Token));
        Assert.Equal(0, await target.Client.GetSequenceAsync("claim", Token));
        foreach (KvClient client in (KvClient[])[source.Client, target.Client])
        {
            await using KvView view = await client.OpenViewAsync(KvRange.All, Token);
            KvViewRow claim = await view.ReadRowsAsync(KvRange.Key("claim"), Token).SingleAsync(Token);
            KvViewRow locked = await view.ReadRowsAsync(KvRange.Key("lock"), Token).SingleAsync(Token);
            Assert.Null(claim.Lease);
            Assert.NotNull(claim.Expires);
            Assert.Equal(Hour, locked.Lease);
        }

        Assert.Null(await target.Client.TryLockAsync("lock", Token));
    }

    [Theory]
    [Sweep]
    [InlineData(0)]
    [InlineData(70)]
    [InlineData(2_000_000)]
    public async Task ResumedRestore_KeepsTheAdvanceThatItWasBegunWith(long advance)
    {
        await using BackupLab source = await BackupLab.StartAsync();
        await source.Client.NextSequenceAsync("orders", 5, Token);
        (await source.RunAsync("backup", source["backup"])).Succeeded();
        await using BackupLab target = await BackupLab.StartAsync();
        RestoreMark left = RestoreMark.New(BackupLab.Open(source["backup"]).Manifest, revision: 1 << 20);
        await using var begun = new KvClient(new KvClientOptions { Seeds = target.Cluster.Seeds, IsRestore = true });
        await begun.PutAsync(RestoreMark.Key, left.AdvancedBy(advance).ToBytes(), Token);

        (await target.RunAsync("restore", source["backup"])).Succeeded();

        Assert.Equal(advance + 5, await target.Client.GetSequenceAsync("orders", Token));
    }
}
