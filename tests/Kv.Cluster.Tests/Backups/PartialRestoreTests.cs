using System.Diagnostics;
using System.Text;
using System.Text.Json;
using Kv.Base;
using Kv.Client;
using Kv.Recovery.Backup.Partial;

namespace Kv.Cluster.Tests.Backups;

/// <summary>Restores of some keys into a cluster that has others.</summary>
public sealed class PartialRestoreTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Sweep]
    public async Task EachMode_ChangesOnlyWhatItMay_AndLeavesLeasesAndHigherSequences()
    {
        await using BackupLab lab = await BackupLab.StartAsync();
        KvClient client = lab.Client;
        await lab.PutAsync("t/changed=old", "t/deleted=old", "t/later locked=old", "t/same=old", "u/other=old");
        await client.PutAsync("t/ttl", "old", new PutOptions { TimeToLive = TimeSpan.FromHours(1) }, Token);
        await client.NextSequenceAsync("t/ahead", 5, Token);
        await client.NextSequenceAsync("t/reset", 5, Token);
        await using (await client.LockAsync("t/released", TimeSpan.FromMinutes(10), Token))
        {
            await lab.JsonAsync("backup", lab["b"]);
        }

        await client.DeleteRangeAsync("t/deleted", "t/same", Token);
        await client.DeleteAsync("t/ttl", Token);
        await lab.PutAsync("t/added=new", "t/changed=new", "u/other=new");
        await client.NextSequenceAsync("t/ahead", 5, Token);
        await client.ResetSequenceAsync("t/reset", 1, Token);
        await using KvLock held = await client.LockAsync("t/later locked", TimeSpan.FromMinutes(10), Token);
        string[] restore = ["restore", lab["b"], "--prefix", "t/"];

        (await lab.RunAsync(restore)).FailedWith(1, "not empty", "t/added", "--missing");
        Assert.Equal("2 1 1 1 2", Counts(await lab.JsonAsync([.. restore, "--replace", "--dry-run"])));
        (await lab.RunAsync([.. restore, "--replace"])).FailedWith(2, "--yes");
        Assert.Null(await client.GetAsync("t/deleted", null, Token));

        Assert.Equal("2 0 0 1 2", Counts(await lab.JsonAsync([.. restore, "--missing"])));
        Assert.Equal("t/added=new t/changed=new t/deleted=old t/same=old t/ttl=old", await ValuesAsync());
        Assert.Equal("0 1 1 0 2", Counts(await lab.JsonAsync([.. restore, "--replace", "--yes"])));
        Assert.Equal("t/changed=old t/deleted=old t/same=old t/ttl=old", await ValuesAsync());

        Assert.Equal("u/other=new", await lab.ScanAsync("u/"));
        Assert.Equal(held.Token, (await client.GetWithRevisionAsync("t/later locked", null, Token))!.Value.Revision);
        TimeSpan? left = (await client.GetWithRevisionAsync("t/ttl", null, Token))!.Value.TimeToLive;
        Assert.InRange(left!.Value, TimeSpan.FromMinutes(50), TimeSpan.FromHours(1));
        Assert.Equal(10, await client.GetSequenceAsync("t/ahead", Token));
        Assert.Equal(5, await client.GetSequenceAsync("t/reset", Token));

        async Task<string> ValuesAsync() => string.Join(' ', await client.ScanPrefixAsync("t/", Token)
            .Where(static row => row.KeyText != "t/later locked")
            .Select(static row => $"{row.KeyText}={row.ValueText}").ToListAsync(Token));
    }

    [Fact]
    [Long]
    public async Task To_MovesThePrefix_AlsoIntoItself_AndAtTheEndOfTheKeys()
    {
        await using BackupLab lab = await BackupLab.StartAsync();
        await lab.PutAsync("a/=0", "a/1=1", "a0=outside");
        await lab.Client.PutAsync(new byte[] { 0xff, 0xff, 0x31 }, "last"u8.ToArray(), Token);
        await lab.JsonAsync("backup", lab["b"]);

        await lab.JsonAsync("restore", lab["b"], "--prefix", "a/", "--to", "a/copy/");
        JsonElement again = await lab.JsonAsync("restore", lab["b"], "--prefix", "a/", "--to", "a/copy/");
        await lab.JsonAsync("restore", lab["b"], "--prefix", "0xffff", "--to", "z");
        await lab.JsonAsync("restore", lab["b"], "--prefix", "a0", "--to", "0xfeff");

        Assert.Equal("0 0 0 0 0", Counts(again));
        Assert.Equal("a/=0 a/1=1 a/copy/=0 a/copy/1=1 a0=outside", await lab.ScanAsync("a"));
        Assert.Equal("z1=last", await lab.ScanAsync("z"));
        Assert.Equal("outside"u8.ToArray(), await lab.Client.GetAsync(new byte[] { 0xfe, 0xff }, null, Token));
        (await lab.RunAsync("restore", lab["b"], "--prefix", "a/", "--to", new string('x', 8_192)))
            .FailedWith(1, "8193 bytes", "nothing was written");
        Assert.Equal("", await lab.ScanAsync("x"));
    }

    [Fact]
    [Long]
    public async Task StartAndEnd_UndoARangeDelete_AndLeaveTheKeysAroundIt()
    {
        await using BackupLab lab = await BackupLab.StartAsync();
        await lab.PutAsync("a/1=old", "a/2=old", "b/1=old", "b/2=old", "c=old");
        await lab.JsonAsync("backup", lab["b"]);
        await lab.Client.DeleteRangeAsync("a/1", "c", Token);
        await lab.PutAsync("a/0=new", "a/3=new", "c=new");
        string[] restore = ["restore", lab["b"], "--start", "a/2", "--end", "b/2"];

        await lab.JsonAsync([.. restore, "--missing"]);
        Assert.Equal("a/0=new a/2=old a/3=new b/1=old c=new", await lab.ScanAsync(""));
        await lab.JsonAsync([.. restore, "--replace", "--yes"]);
        Assert.Equal("a/0=new a/2=old b/1=old c=new", await lab.ScanAsync(""));
        await lab.JsonAsync("restore", lab["b"], "--start", "b/2", "--replace", "--yes");
        Assert.Equal("a/0=new a/2=old b/1=old b/2=old c=old", await lab.ScanAsync(""));

        (await lab.RunAsync("restore", lab["b"], "--start", "", "--replace", "--yes")).FailedWith(2, "is empty");
        (await lab.RunAsync("restore", lab["b"], "--start", "a", "--end", "a")).FailedWith(2, "exclusive");
        Assert.DoesNotContain("--reverse", (await lab.RunAsync("restore", lab["b"], "--start=b", "--end=a")).Error);
        (await lab.RunAsync([.. restore, "--prefix", "a/"])).FailedWith(2, "leave out --start");
        (await lab.RunAsync([.. restore, "--to", "z/"])).FailedWith(2, "give --prefix");
    }

    [Fact]
    [Long]
    public async Task Replace_FromTheWrongOrATruncatedBackup_DeletesNothing()
    {
        await using BackupLab lab = await BackupLab.StartAsync();
        await lab.PutAsync("a/1=1");
        await lab.JsonAsync("backup", lab["b"]);
        await lab.PutAsync("a/2=2", "new/1=1");

        (await lab.RunAsync("restore", lab["b"], "--prefix", "new/", "--replace", "--yes")).FailedWith(1, "no keys");
        foreach (string path in Directory.GetFiles(lab["b"], "*.rows"))
        {
            await File.WriteAllBytesAsync(path, (await File.ReadAllBytesAsync(path, Token))[..32], Token);
        }

        (await lab.RunAsync("restore", lab["b"], "--prefix", "a/", "--replace", "--yes")).FailedWith(6, "truncated");
        Assert.Equal("a/1=1 a/2=2 new/1=1", await lab.ScanAsync(""));
    }

    [Fact]
    [Long]
    public async Task WritesAndASplitAfterTheView_AreKeptAndListed_AndTheRestOfTheirBatchIsRestored()
    {
        await using BackupLab lab = await BackupLab.StartAsync();
        await lab.PutAsync("t/1=old", "t/2=old", "t/3=old", "t/4=old");
        await lab.JsonAsync("backup", lab["b"]);
        await lab.Client.DeleteRangeAsync("t/1", "t/3", Token);
        await lab.PutAsync("t/3=bad", "t/4=bad", "t/5=bad", "t/6=bad");
        byte[] prefix = "t/"u8.ToArray();
        var options = new PartialRestoreOptions
        {
            Prefix = prefix,
            To = prefix,
            Mode = RestoreMode.Replace,
            Concurrency = 1,
        };
        var range = new RestoredRange(BackupLab.Open(lab["b"]), prefix, prefix);
        await using KvView view = await lab.Client.OpenViewAsync(range.Target, cancellationToken: Token);
        await lab.PutAsync("t/1=theirs", "t/3=theirs", "t/5=theirs");
        await lab.JsonAsync("region", "split", "--key", "t/4");
        var writer = new ConditionalWriter(lab.Client, TimeProvider.System);

        await new PartialRestore(range, view, options, Protocol.Limits.Default, new(), DateTimeOffset.UtcNow)
            .ForEachBatchAsync(writer.WriteAsync, Token);

        Assert.Equal("t/1=theirs t/2=old t/3=theirs t/4=old t/5=theirs", await lab.ScanAsync("t/"));
        Assert.Equal(["t/1", "t/3", "t/5"], writer.Conflicts.Select(Encoding.UTF8.GetString).Order());
    }

    [Fact]
    [Long]
    public async Task UserWhoMayWriteOnlyAPartOfThePrefix_RestoresNothing_AndItsOwnPartWhole()
    {
        await using BackupLab lab = await BackupLab.StartAsync();
        await lab.PutAsync([.. Enumerable.Range(0, 2_000).Select(static i => $"t/a/{i}=1"), "t/b/1=1"]);
        await lab.JsonAsync("role", "grant", "tenant", "write", "--prefix", "t/a/");
        await lab.JsonAsync("role", "grant", "tenant", "read", "--prefix", "t/");
        await lab.JsonAsync("role", "grant", "tenant", "view");
        foreach (string user in (string[])["admin", "tenant"])
        {
            JsonElement added = await lab.JsonAsync("user", "add", user, "--role", user);
            await File.WriteAllTextAsync(lab[user], added.GetProperty("token").GetString(), Token);
        }

        string[] admin = ["--token-file", lab["admin"]];
        string[] tenant = ["--token-file", lab["tenant"]];
        await lab.JsonAsync(["access", "mode", "on", .. admin]);
        await lab.JsonAsync(["backup", lab["b"], .. admin]);
        await lab.JsonAsync(["delete-range", "--prefix", "t/", "--yes", "--save", lab["saved"], .. admin]);

        Assert.True(BackupLab.Open(lab["saved"]).Manifest.IsClosed);
        (await lab.RunAsync(["backup", "verify", lab["b"], "--record", .. tenant])).FailedWith(1, "read on all keys");
        (await lab.RunAsync(["restore", lab["saved"], "--dry-run", .. tenant])).FailedWith(1, "right write");
        (await lab.RunAsync(["restore", lab["b"], "--prefix", "t/", .. tenant])).FailedWith(1, "right write", "t/b/1");
        Assert.Equal("", (await lab.RunAsync(["scan", .. admin])).Output);
        Assert.Equal("2000 0 0 0 0", Counts(await lab.JsonAsync(["restore", lab["b"], "--prefix", "t/a/", .. tenant])));
    }

    [Fact]
    [Long]
    public async Task DeleteRangeWithSave_LeavesNoFilesWithoutTheRightToSave_AndWarnsWithoutTheRightToUndo()
    {
        await using BackupLab lab = await BackupLab.StartAsync();
        await lab.PutAsync("t/1=1");
        await lab.JsonAsync("role", "grant", "tenant", "delete-range", "--prefix", "t/");
        await lab.JsonAsync("role", "grant", "tenant", "read", "--prefix", "t/");
        foreach (string user in (string[])["admin", "tenant"])
        {
            JsonElement added = await lab.JsonAsync("user", "add", user, "--role", user);
            await File.WriteAllTextAsync(lab[user], added.GetProperty("token").GetString(), Token);
        }

        await lab.JsonAsync("access", "mode", "on", "--token-file", lab["admin"]);
        string[] delete = ["delete-range", "--prefix", "t/", "-y", "--save", lab["s"], "--token-file", lab["tenant"]];

        (await lab.RunAsync(delete)).FailedWith(1, "right view");
        Assert.Empty(Directory.GetFileSystemEntries(lab["s"]));
        await lab.JsonAsync("role", "grant", "tenant", "view", "--token-file", lab["admin"]);
        Assert.Matches("right write.*can undo this delete", (await lab.RunAsync(delete)).Succeeded().Error);
    }

    [Fact]
    [Long]
    public async Task DeleteRangeWithSave_IsUndoneByThePrintedCommand_WhichTouchesOnlyThatRange()
    {
        await using BackupLab lab = await BackupLab.StartAsync();
        await lab.PutAsync("t/1=1", "t/2=2", "t/3=3", "t/4=4");
        string[] delete = ["delete-range", "--start", "t/2", "--end", "t/4", "--yes", "--save", lab["it's saved"]];

        JsonElement deleted = await lab.JsonAsync([.. delete, "--seeds", lab.Cluster.Seeds[0]]);

        Assert.Equal("t/1=1 t/4=4", await lab.ScanAsync("t/"));
        Assert.EndsWith($"--missing --seeds {lab.Cluster.Seeds[0]}", deleted.GetProperty("undo").GetString());
        await ScheduledBackupTests.BashAsync(lab.Cluster, lab[""], deleted.GetProperty("undo").GetString()!);
        Assert.Equal("t/1=1 t/2=2 t/3=3 t/4=4", await lab.ScanAsync("t/"));
        (await lab.RunAsync(delete)).FailedWith(1, "finished backup already");
        (await lab.RunAsync([.. delete, "--dry-run"])).FailedWith(1, "finished backup already");
        await lab.PutAsync("t/25=new");
        await lab.JsonAsync("restore", lab["it's saved"], "--prefix", "t/", "--replace", "--yes");
        Assert.Equal("t/1=1 t/2=2 t/3=3 t/4=4", await lab.ScanAsync("t/"));
    }

    [Fact]
    [Long]
    public async Task Replace_ThatIsKilledAndRepeated_RestoresItsTenant_AndDisturbsNoOther()
    {
        var random = new DeterministicRandom(TestVariables.Seed());
        await using BackupLab lab = await BackupLab.StartAsync();
        await lab.PutAsync([.. Enumerable.Range(0, 30_000).Select(static i => $"t/{i:d5}=old")]);
        string saved = await lab.ScanAsync("t/");
        await lab.JsonAsync("backup", lab["b"]);
        await lab.PutAsync([.. Enumerable.Range(10_000, 30_000).Select(static i => $"t/{i:d5}=bad")]);
        await lab.Client.DeleteRangeAsync("t/0", "t/1", Token);
        await using KvLock held = await lab.Client.LockAsync("t/lock", TimeSpan.FromMinutes(10), Token);
        string[] restore = ["restore", lab["b"], "--prefix", "t/", "--replace", "--yes"];

        long allocated = 0;
        for (int kill = 0; kill < 3; kill++)
        {
            // The restore writes in key order, so this key shows how far it is.
            string reached = $"t/{(kill * 10_000) + random.Next(5_000):d5}";
            using Process process = KvctlProcess.Start(lab.Cluster.Seeds, restore);
            while (await lab.Client.GetTextAsync(reached, null, Token) != "old")
            {
                await lab.Client.PutAsync("u/other", $"{++allocated}", Token);
                await lab.Client.NextSequenceAsync("t/ids", 1, Token);
            }

            process.Kill();
            await KvctlProcess.WaitAsync(process);
        }

        await lab.JsonAsync(restore);

        Assert.Equal(saved, await lab.ScanAsync("t/0") + " " + await lab.ScanAsync("t/1") + " "
            + await lab.ScanAsync("t/2") + await lab.ScanAsync("t/3"));
        Assert.Equal($"u/other={allocated}", await lab.ScanAsync("u/"));
        Assert.Equal(allocated, await lab.Client.GetSequenceAsync("t/ids", Token));
        Assert.Equal(held.Token, (await lab.Client.GetWithRevisionAsync("t/lock", null, Token))!.Value.Revision);
    }

    /// <summary>Keys to add, change and delete, sequences to raise, and keys with a lease.</summary>
    private static string Counts(JsonElement report) => string.Join(
        ' ', ((string[])["add", "change", "delete", "sequences", "leased"]).Select(name => report.GetProperty(name)));
}
