using System.Diagnostics;
using Kv.Client;
using Kv.Os;

namespace Kv.Cluster.Tests.Standby;

/// <summary>The way back after a failover: what init saves, and what the import of its file may replace.</summary>
[Long]
public sealed class LostWriteTests : IDisposable
{
    private static readonly PutOptions Hour = new() { TimeToLive = TimeSpan.FromHours(1) };
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);
    private static readonly KvExpectation Old = KvExpectation.Value("old");

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task Import_ReplacesNothingThatTheNewPrimaryHasChanged_BeforeOrAfterInit()
    {
        await using Sites sites = await Sites.StartAsync();
        string[] fates = ["deleted", "deleted late", "kept", "touched", "touched late", "written", "written late"];
        string[] keys = [.. fates.SelectMany(fate => new[] { $"put/{fate}", $"delete/{fate}" })];
        await Task.WhenAll(keys.Select(key => sites.Writer.PutAsync(key, "old").AsTask()));
        await FailOverAsync(sites, async lost =>
        {
            foreach (string fate in fates)
            {
                await lost.BatchAsync(new WriteBatch().Put($"put/{fate}", "lost").Delete($"delete/{fate}"));
                await lost.PutAsync($"create/{fate}", "lost", Hour);
            }

            await lost.NextSequenceAsync("orders", 5);
        });

        await ChangeAsync("");
        KvctlResult init = (await InitAsync(sites, "--save-lost", _folder["lost"])).Succeeded();
        await ChangeAsync(" late");
        KvctlResult import = await Kvctl.RunAsync(sites.Standby.Seeds, "import", _folder["lost"]);

        Assert.Contains("of 21 keys (conflicts: 8, unjudged: 0)", init.Error);
        Assert.Equal((1, 8), (import.ExitCode, import.Error.Split(": conflict: ").Length - 1));
        string[] expected =
        [
            "create/kept=lost (TTL)", "create/touched=old (TTL)", "create/touched late=old (TTL)", "create/written=new",
            "create/written late=new", "delete/touched=old (TTL)", "delete/touched late=old (TTL)",
            "delete/written=new", "delete/written late=new", "mark=last", "put/kept=lost", "put/touched=old (TTL)",
            "put/touched late=old (TTL)", "put/written=new", "put/written late=new",
        ];
        Assert.Equal(expected, await Sites.RowsAsync(sites.Reader.ScanAsync()));
        Assert.Equal(5, (await sites.Reader.NextSequenceAsync("orders", 1)).Start);
        KvctlResult again = await Kvctl.RunAsync(sites.Standby.Seeds, "import", _folder["lost"]);
        Assert.Equal(8, again.Error.Split(": conflict: ").Length - 1);
        Assert.All(Directory.GetFiles(_folder.Path), file => Assert.False(ThisSystem.Files.HasModeForAllToRead(file)));

        (await Kvctl.RunAsync(sites.Standby.Seeds, "import", _folder["lost.conflicts"])).Succeeded();
        Assert.Equal("lost", await sites.Reader.GetTextAsync("put/deleted"));
        Assert.Null(await sites.Reader.GetAsync("delete/touched"));

        async Task ChangeAsync(string when)
        {
            await sites.Reader.BatchAsync(
                new WriteBatch().Put($"create/deleted{when}", "new").Put($"create/touched{when}", "old"));
            foreach (string kind in (string[])["put", "delete", "create"])
            {
                await sites.Reader.DeleteAsync($"{kind}/deleted{when}");
                await sites.Reader.PutAsync($"{kind}/written{when}", "new");
                await sites.Reader.TouchAsync($"{kind}/touched{when}", Old, Day);
            }
        }
    }

    [Fact]
    public async Task KeysWithATtl_AreAllListed_AndNoneIsImportedOverATouch()
    {
        await using Sites sites = await Sites.StartAsync();
        await sites.Writer.PutAsync("added", "old");
        foreach (string key in new[] { "changed", "deleted", "kept", "longer", "shorter", "touched and gone" })
        {
            await sites.Writer.PutAsync(key, "old", Hour);
        }

        await sites.Writer.PutAsync("ends soon", "old", Hour);
        await FailOverAsync(sites, async lost =>
        {
            await lost.TouchAsync("added", Old, Day);
            await lost.BatchAsync(new WriteBatch().Put("changed", "lost").Delete("deleted").Delete("ends soon"));
            await lost.TouchAsync("longer", Old, Day);
            await lost.TouchAsync("shorter", Old, TimeSpan.FromMinutes(30));
            await lost.TouchAsync("touched and gone", Old, Day);
        });
        await sites.Reader.DeleteAsync("touched and gone");
        await sites.Reader.TouchAsync("ends soon", Old, TimeSpan.FromSeconds(59));

        KvctlResult init = await InitAsync(sites, "--save-lost", _folder["lost"]);

        Assert.Contains("up to 7 keys", init.Succeeded().Error);
        Assert.Equal(["added"], KeysIn("lost"));
        Assert.Equal(["changed", "deleted", "ends soon"], KeysIn("lost.conflicts"));
        Assert.Equal(["longer", "shorter", "touched and gone"], KeysIn("lost.unjudged"));
    }

    [Fact]
    public async Task ForgottenDeletes_MakeAConflictAtTheNewPrimary_AndAnUnjudgedKeyAtTheOld()
    {
        await using Sites sites = await Sites.StartAsync();
        await sites.Writer.PutAsync("key/rewritten", "old");

        // A range delete makes its region forget the deletes before it.
        await FailOverAsync(sites, async lost =>
        {
            await lost.BatchAsync(new WriteBatch().Put("key/created", "lost").Delete("key/rewritten"));
            await lost.DeleteRangeAsync("key/x", "key/y");
        });
        await sites.Reader.PutAsync("key/rewritten", "new");
        await sites.Reader.DeleteRangeAsync("key/x", "key/y");
        await sites.Standby.KillAsync(0);
        sites.Standby.Start(0);
        await sites.Standby.WaitReadyAsync();

        (await InitAsync(sites, "--save-lost", _folder["lost"])).Succeeded();

        Assert.Empty(KeysIn("lost"));
        Assert.Equal(["key/created"], KeysIn("lost.conflicts"));
        Assert.Contains("{\"key\":\"key/rewritten\"}", File.ReadLines(_folder["lost.unjudged"]));
        Assert.Equal(1, (await Kvctl.RunAsync(sites.Standby.Seeds, "import", _folder["lost.unjudged"])).ExitCode);
        Assert.Equal("new", await sites.Reader.GetTextAsync("key/rewritten"));
    }

    [Fact]
    public async Task Init_ErasesLostWritesOnlyIfTold_AlsoIfTheyHaveEmptiedTheCluster()
    {
        await using Sites sites = await Sites.StartAsync();
        await FailOverAsync(sites, lost => lost.DeleteAsync("mark").AsTask());
        string[] plain = ["standby", "init", "--primary", sites.Standby.Seeds[0]];

        (await Kvctl.RunAsync(sites.Primary.Seeds, plain)).FailedWith(1, "1 key", "--save-lost", "--discard-lost");
        (await InitAsync(sites)).FailedWith(1, "--discard-lost");
        (await InitAsync(sites, "--discard-newer")).FailedWith(1, "--discard-lost");
        (await InitAsync(sites, "--discard-lost", "--save-lost", _folder["lost"])).FailedWith(2, "give one of them");
        (await Kvctl.RunAsync(sites.Primary.Seeds, "standby", "status")).FailedWith(2, "is no standby");
        (await InitAsync(sites, "--save-lost", _folder["lost"])).Succeeded();
        Assert.Contains("They are gone", (await InitAsync(sites, "--discard-lost")).Succeeded().Error);

        (await Kvctl.RunAsync(sites.Standby.Seeds, "import", _folder["lost"])).Succeeded();
        Assert.Null(await sites.Reader.GetAsync("mark"));
    }

    [Fact]
    public async Task SameValue_WrittenAtBothSites_IsAConflict()
    {
        await using Sites sites = await Sites.StartAsync();
        await sites.Writer.PutAsync("stock", "1");
        await FailOverAsync(sites, lost => lost.AddAsync("stock", -1).AsTask());
        await sites.Reader.AddAsync("stock", -1);

        (await InitAsync(sites, "--save-lost", _folder["lost"])).Succeeded();

        Assert.Equal(["stock"], KeysIn("lost.conflicts"));
    }

    [Fact]
    public async Task Write_AtAFormerPrimaryThatWasWritableAfterItsSwitchover_IsSaved()
    {
        await using Sites sites = await Sites.StartAsync();
        await sites.FollowAsync();
        (await sites.RunAsync("promote", "--primary", sites.PrimarySeeds, "--yes")).Succeeded();
        (await Kvctl.RunAsync(sites.Primary.Seeds, "cluster", "read-only", "off", "--force")).Succeeded();
        await sites.Writer.PutAsync("order", "77");
        (await sites.RunAsync("demote", "--primary", sites.PrimarySeeds)).Succeeded();

        (await InitAsync(sites, "--save-lost", _folder["lost"])).Succeeded();

        // After a switchover, the new primary does not know whether it has deleted the key.
        Assert.Equal(["order"], KeysIn("lost.conflicts"));
    }

    [Fact]
    public async Task Init_WithADetachedCopyAsThePrimary_IsRejected()
    {
        await using Sites sites = await Sites.StartAsync();
        await sites.FollowAsync();
        (await sites.RunAsync("promote", "--detach", "--yes")).Succeeded();

        (await InitAsync(sites, "--discard-newer")).FailedWith(1, "detached copy");

        (await Kvctl.RunAsync(sites.Primary.Seeds, "put", "still", "the primary")).Succeeded();
    }

    /// <summary>The old primary runs again afterwards, without its recent changes in memory.</summary>
    private static async Task FailOverAsync(Sites sites, Func<KvClient, Task> lose)
    {
        Process send = await sites.FollowAsync();
        await sites.Writer.PutAsync("mark", "last");
        await sites.WaitEqualAsync();
        send.Kill();
        await send.WaitForExitAsync();
        await lose(sites.Writer);
        await sites.Primary.KillAsync(0);
        (await sites.RunAsync("promote", "--yes")).Succeeded();
        sites.Primary.Start(0);
        await sites.Primary.WaitReadyAsync();
    }

    private static Task<KvctlResult> InitAsync(Sites sites, params string[] more) => KvctlProcess.RunAsync(
        sites.Primary.Seeds, ["standby", "init", "--primary", sites.Standby.Seeds[0], "--replace", "--yes", .. more]);

    private IEnumerable<string> KeysIn(string file) => File.ReadLines(_folder[file]).Select(line => line.Split('"')[3]);
}
