using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using Kv.Ctl.Playground;

namespace Kv.Cluster.Tests.Files;

/// <summary>
/// <c>kvctl debug</c>: what it says of a store's folder, whole and damaged, and that it changes nothing.
/// </summary>
public sealed class DebugCommandTests(StoppedStore store) : IClassFixture<StoppedStore>, IDisposable
{
    private const int Damaged = 6;

    private readonly TemporaryFolder _folder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task WholeFolder_IsShownAndFoundWhole_AndNotOneByteOfItChanges()
    {
        string before = Fingerprint(store.Folder);

        JsonElement shown = await RunAsync("store", store.Folder);
        JsonElement checkup = await RunAsync("verify", store.Folder);

        Assert.Equal(before, Fingerprint(store.Folder));
        Assert.Equal(1, shown.GetProperty("store_id").GetInt32());
        Assert.Equal(2, shown.GetProperty("incarnation").GetInt32());
        Assert.Equal(0, shown.GetProperty("unknown_rows").GetInt32());
        Assert.True(shown.GetProperty("data_bytes").GetInt64() > 100_000);
        JsonElement[] regions = [.. shown.GetProperty("regions").EnumerateArray()];
        Assert.Equal(5, regions.Length);
        Assert.All(regions, static region =>
        {
            Assert.Equal("live", region.GetProperty("life").GetString());
            Assert.Equal([1UL], region.GetProperty("store_ids").EnumerateArray().Select(static id => id.GetUInt64()));
            Assert.Equal(JsonValueKind.Null, region.GetProperty("doubt").ValueKind);
            Assert.InRange(
                region.GetProperty("applied").GetUInt64(),
                region.GetProperty("log_first").GetUInt64() - 1,
                region.GetProperty("log_last").GetUInt64());
        });
        Assert.True(checkup.GetProperty("whole").GetBoolean());
        Assert.Equal(5, checkup.GetProperty("region_count").GetInt32());
        Assert.True(checkup.GetProperty("table_count").GetInt32() > 0);
        Assert.True(checkup.GetProperty("engine_log_count").GetInt32() > 0);
        Assert.Empty(checkup.GetProperty("damage").EnumerateArray());
    }

    [Fact]
    public async Task RunningStore_IsRefusedByNameOfItsProcess()
    {
        string copy = store.CopyTo(_folder["data"]);
        LocalStoreAddresses addresses = KvServerRun.FreeAddresses();
        await using KvServerRun run = KvServerRun.Start(KvServerRun.Arguments(copy, addresses));
        await run.SaysAsync(": serving");

        foreach (string command in (string[])["store", "verify"])
        {
            (await Kvctl.RunAsync([], "debug", command, copy))
                .FailedWith(1, $"in use by process {run.ProcessId}", "stop that store first");
        }
    }

    [Fact]
    public async Task DamagedTable_IsNamedWithTheRegionWhoseKeysItHolds()
    {
        string copy = store.CopyTo(_folder["data"]);
        FileInfo table = new DirectoryInfo(Path.Combine(copy, "engine")).GetFiles("*.sst").MaxBy(
            static file => file.Length)!;
        Flip(table.FullName, table.Length / 10);
        JsonElement digits = (await RunAsync("store", store.Folder)).GetProperty("regions").EnumerateArray().First(
            static region => region.GetProperty("start_key").GetString() is "text:" or "");

        JsonElement damage = await DamageAsync(copy);

        JsonElement found = Assert.Single(damage.EnumerateArray());
        Assert.Equal("engine/" + table.Name, found.GetProperty("part").GetString());
        Assert.Contains("checksum", found.GetProperty("reason").GetString(), StringComparison.Ordinal);
        Assert.Equal(
            [digits.GetProperty("id").GetUInt64()],
            found.GetProperty("regions").EnumerateArray().Select(static id => id.GetUInt64()));
    }

    [Fact]
    public async Task DamagedRaftLog_IsNamed()
    {
        string copy = store.CopyTo(_folder["data"]);
        string segment = Directory.GetFiles(Path.Combine(copy, "log"), "*.log").Order(StringComparer.Ordinal).Last();
        long frame = (await File.ReadAllBytesAsync(segment, TestContext.Current.CancellationToken))
            .AsSpan().IndexOf("KVFR"u8);
        Flip(segment, frame + 70);

        JsonElement damage = await DamageAsync(copy);

        Assert.Contains(damage.EnumerateArray(), found =>
            found.GetProperty("part").GetString() == "log/" + Path.GetFileName(segment));
    }

    [Fact]
    public async Task DamagedWriteAheadLog_IsNamed_AndATornTailIsNone()
    {
        string copy = store.CopyTo(_folder["data"]);
        FileInfo log = new DirectoryInfo(Path.Combine(copy, "engine")).GetFiles("*.log").MaxBy(
            static file => file.Length)!;
        using (FileStream file = log.OpenWrite())
        {
            // As a power cut leaves it: the last record is not whole.
            file.SetLength(file.Length - 3);
        }

        Assert.True((await RunAsync("verify", copy)).GetProperty("whole").GetBoolean());
        Flip(log.FullName, 20);

        JsonElement damage = await DamageAsync(copy);

        Assert.Contains(
            damage.EnumerateArray(), found => found.GetProperty("part").GetString() == "engine/" + log.Name);
    }

    [Fact]
    public async Task EngineThatLostItsNewestFiles_IsFoundOlderThanTheRaftLog()
    {
        string copy = store.CopyTo(_folder["data"]);
        foreach (string log in Directory.GetFiles(Path.Combine(copy, "engine"), "*.log"))
        {
            File.Delete(log);
        }

        JsonElement damage = await DamageAsync(copy);

        Assert.Contains(damage.EnumerateArray(), static found =>
            found.GetProperty("reason").GetString()!.Contains("older than the raft log", StringComparison.Ordinal));
    }

    [Fact]
    public async Task RaftLogThatIsGone_IsDamage()
    {
        string copy = store.CopyTo(_folder["data"]);
        Directory.Delete(Path.Combine(copy, "log"), recursive: true);

        Assert.Contains((await DamageAsync(copy)).EnumerateArray(), static found =>
            found.GetProperty("part").GetString() == "log/"
            && found.GetProperty("regions").ValueKind == JsonValueKind.Null);
    }

    [Fact]
    public async Task DamagedTablesOfTheStoresOwnRecords_TouchAllRegions()
    {
        string copy = store.CopyTo(_folder["data"]);
        foreach (string table in Directory.GetFiles(Path.Combine(copy, "engine"), "*.sst"))
        {
            Flip(table, 30);
        }

        Assert.Contains((await DamageAsync(copy)).EnumerateArray(), static found =>
            found.GetProperty("part").GetString()!.EndsWith(".sst", StringComparison.Ordinal)
            && found.GetProperty("regions").ValueKind == JsonValueKind.Null);
    }

    [Fact]
    public async Task FolderWithoutEngine_AndForeignFolders_AreToldByName()
    {
        string copy = store.CopyTo(_folder["data"]);
        File.Delete(Path.Combine(copy, "engine", "CURRENT"));
        Assert.Equal("engine/CURRENT", Assert.Single((await DamageAsync(copy)).EnumerateArray())
            .GetProperty("part").GetString());
        (await Kvctl.RunAsync([], "debug", "store", copy)).FailedWith(1, "CURRENT", "debug verify");
        (await Kvctl.RunAsync([], "debug", "store", _folder.Path)).FailedWith(1, "holds no FORMAT");
        (await Kvctl.RunAsync([], "debug", "verify", _folder["none"])).FailedWith(1, "is not a directory");
    }

    private static async Task<JsonElement> RunAsync(string command, string folder) => JsonDocument.Parse(
        (await Kvctl.RunAsync([], "debug", command, folder, "-o", "json")).Succeeded().Output).RootElement;

    private static async Task<JsonElement> DamageAsync(string folder)
    {
        KvctlResult result = await Kvctl.RunAsync([], "debug", "verify", folder, "-o", "json");
        result.FailedWith(Damaged, "is corrupt");
        JsonElement root = JsonDocument.Parse(result.Output).RootElement;
        Assert.False(root.GetProperty("whole").GetBoolean());
        return root.GetProperty("damage");
    }

    private static void Flip(string path, long offset)
    {
        using FileStream file = File.Open(path, FileMode.Open);
        file.Position = offset;
        int read = file.ReadByte();
        file.Position = offset;
        file.WriteByte((byte)(read ^ 0x10));
    }

    /// <summary>Names, times, modes and bytes of everything in a folder.</summary>
    private static string Fingerprint(string folder)
    {
        var all = new StringBuilder();
        foreach (FileSystemInfo entry in new DirectoryInfo(folder).GetFileSystemInfos("*", SearchOption.AllDirectories)
            .OrderBy(static entry => entry.FullName, StringComparer.Ordinal))
        {
            all.Append(entry.FullName).Append(' ').Append(entry.LastWriteTimeUtc.Ticks).Append(' ')
                .Append(entry.UnixFileMode).Append(' ');
            if (entry is FileInfo)
            {
                using FileStream file = File.OpenRead(entry.FullName);
                all.Append(Convert.ToHexString(SHA256.HashData(file)));
            }

            all.Append('\n');
        }

        return all.ToString();
    }
}
